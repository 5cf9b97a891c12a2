package fsm

import (
	"cmp"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// These are the rules for the records of a job that is retried or changes its queue.

func (x *modelMessage) hasDied() bool { return x.place == "dead" || x.source != "" }

// counts reports whether the handler in a job's present queue takes a record.
func counts(e *fsmpb.Step) bool { return e.VoidMs == 0 && e.HiddenMs == 0 }

// isSetback reports whether a record is a failure or a timeout that no retry has voided.
func isSetback(e *fsmpb.Step) bool { return (e.Error != "" || e.Kind == timeoutEntry) && e.VoidMs == 0 }

// lastTimeout returns the newest timeout with a name that is not void, or nil.
func (x *modelMessage) lastTimeout(name string) (last *fsmpb.Step) {
	for _, e := range x.entries {
		if e.Kind == timeoutEntry && e.Name == name && e.VoidMs == 0 {
			last = e
		}
	}
	return last
}

// canRedo lists the names that a redo accepts.
func (x *modelMessage) canRedo() (names []string) {
	if x.parent != nil {
		names = append(names, x.parent.call)
	}
	for _, e := range x.entries {
		if e.Kind == stepEntry || isSetback(e) || e.Kind == callEntry && e.VoidMs != 0 {
			names = append(names, e.Name)
		}
	}
	return names
}

func (m *model) cannotRedo(x *modelMessage, r *fsmpb.MessageReturn) (code string) {
	if len(r.Redo) > 0 && (!x.hasDied() || x.place == "leased" || x.wait != nil) {
		return errcode.NotDead
	}
	for _, name := range r.Redo {
		e, meansParent := x.lastNamed(name), x.parent != nil && x.parent.call == name
		isKnown := slices.Contains(x.canRedo(), name) || name != "" && name == m.diedOfSignal(x)
		hadEffect := e != nil && e.Kind == stepEntry && e.Error == "" && !meansParent
		if slices.Contains(r.RedoCalls, name) {
			isKnown, hadEffect = e.GetKind() == callEntry, true
		}
		if !isKnown || hadEffect && cmp.Or(x.newest(compensationEntry, name), x.newest(commitEntry, name)) != nil {
			return invalidStep
		}
	}
	return ""
}

// staysDeadLetter reports whether a retry repeats the handler of the dead-letter queue q.
func (m *model) staysDeadLetter(q *modelQueue, x *modelMessage, redo []string) bool {
	savedHere := func(name string) bool {
		return cmp.Or(x.lastNamed(name), x.lastTimeout(name)).GetSavedIn() == m.nameOf(q) || name == m.diedOfSignal(x)
	}
	return x.handled && (len(redo) == 0 && m.hasQueueOfJobs(x.source) || slices.ContainsFunc(redo, savedHere))
}

// cannotRetryChild returns an error code if only its parent can retry a job.
func (m *model) cannotRetryChild(x *modelMessage, r *fsmpb.MessageReturn, moves bool) string {
	continuesChild := x.hasDied() && (x.source == "" || moves)
	if x.parent == nil || !x.parent.knows || (len(r.Redo) > 0 || !continuesChild) {
		return ""
	}
	parent, tie := m.tieOf(x)
	released := parent != nil && parent.restarts > 0 && tie == nil
	if (parent == nil || released) && m.hasFailedCleanUp(x) {
		m.note("a failed clean-up is retried after the end of its parent", true)
		return ""
	}
	return errcode.HasParent
}

// retry voids what a job that has died repeats in the queue to, or else warns of its failures.
func (m *model) retry(q, to *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) {
	repeatsNothing := x.cause == nil && len(r.Redo) == 0
	cause := x.cause.GetName()
	if slices.Contains(r.Redo, m.diedOfSignal(x)) {
		x.cause.VoidMs, x.cause = m.now, nil
	}
	if x.cause.GetKind() == signalEntry && r.KeepSignals {
		m.note("a retry keeps a signal", true)
		x.cause = nil
	}
	m.voidCause(x)
	for i, name := range r.Redo {
		e := x.lastNamed(name)
		m.note("a redo of a call", e.GetKind() == callEntry)
		m.note("a redo of a child", x.parent != nil)
		switch meansParent := x.parent != nil && x.parent.call == name; {
		case slices.Index(r.Redo, name) < i, e == nil && (meansParent || name == cause):
		case e == nil:
			m.note("a redo of a timeout", true)
			m.moved += x.weight() - len(x.content)
			x.lastTimeout(name).VoidMs = m.now
		case e.Kind == callEntry:
			m.moved += x.weight() - len(x.content)
			isLate := slices.ContainsFunc(x.itemsOf(e), func(item *fsmpb.Step) bool { return item.LateValue != nil })
			m.voidCall(x, e)
			for _, item := range x.itemsOf(e) {
				if item.VoidMs == 0 && slices.Contains(r.RedoCalls, name) {
					item.Value, item.Error, item.VoidMs, e.VoidMs = "", "redone", m.now, m.now
				}
			}
			e.Redo = e.Redo || e.VoidMs != 0 || isLate
		case e.Error != "" || !meansParent:
			e.VoidMs = cmp.Or(e.VoidMs, m.now)
		}
	}
	m.note("a dead letter is retried in place", x.handled && to == q)
	for _, e := range x.entries {
		ofNextHandler := x.source == "" || (e.SavedIn == m.nameOf(q)) == (to == q)
		if repeatsNothing && isSetback(e) && ofNextHandler {
			m.warn(errcode.WarnFailureStays, e.Name)
		}
	}
}

// bringsSteps reports whether a move needs the permission to receive from its target.
func (m *model) bringsSteps(q *modelQueue, x *modelMessage, target string) bool {
	free := []string{"", m.nameOf(q), x.source}
	if !q.hidesSteps {
		free = append(free, q.settings.DeadLetterQueue)
	}
	return x.began && !slices.Contains(free, target)
}

// nameDeadLetterQueue sets dead_letter_queue. The same name again hides nothing that was shown.
func (m *model) nameDeadLetterQueue(by *modelCaller, q *modelQueue, name string) {
	if name != q.settings.DeadLetterQueue || q.hidesSteps {
		q.hidesSteps = name != "" && by.lacks(fsmpb.Verb_RECEIVE, name) != nil
	}
	q.settings.DeadLetterQueue = name
}

// moveRecords hides and shows the records of a job that is about to move.
func (m *model) moveRecords(from *modelQueue, to string, x *modelMessage, died bool) {
	switch first := cmp.Or(x.firstSource, x.source); {
	case first == to, !died && to != x.source:
		x.firstSource = ""
	case died:
		x.firstSource = first
	}
	for _, e := range x.entries {
		e.SavedIn = cmp.Or(e.SavedIn, x.source, m.nameOf(from))
		hides := died && (from.hidesSteps && e.SavedIn != to || e.ClosedTo == to)
		shows := !died && (to == e.ShownIn || to != x.source)
		m.note("a hidden record counts again", shows && e.HiddenMs != 0)
		if slices.Contains(e.VoidIn, m.nameOf(from)) && e.ShownIn == "" {
			e.HiddenMs = 0
		}
		if hides && e.HiddenMs == 0 {
			e.HiddenMs, e.ShownIn = m.now, m.nameOf(from)
		} else if shows {
			e.HiddenMs, e.ShownIn = 0, ""
		}
		m.hideInSource(e, to)
	}
}

func (m *model) hideInSource(e *fsmpb.Step, queue string) {
	if slices.Contains(e.VoidIn, queue) {
		e.HiddenMs = cmp.Or(e.HiddenMs, m.now)
	}
}

// closedSources lists the sources of a job on which a caller lacks a permission. Both can be nil.
func (m *model) closedSources(by *modelCaller, verb fsmpb.Verb, x *modelMessage) []string {
	if by == nil || x == nil {
		return nil
	}
	return slices.DeleteFunc([]string{x.firstSource, x.source}, func(name string) bool {
		return name == "" || by.lacks(verb, name) == nil
	})
}

func (m *model) lacksSource(by *modelCaller, verb fsmpb.Verb, x *modelMessage) *fsmpb.Result {
	if closed := m.closedSources(by, verb, x); len(closed) > 0 {
		return by.lacks(verb, closed[0])
	}
	return nil
}

func (m *model) isOfSource(q *modelQueue, x *modelMessage, e *fsmpb.Step) bool {
	savedIn := cmp.Or(e.GetSavedIn(), x.source)
	return savedIn != "" && savedIn != m.nameOf(q)
}

// redoesSource reports whether a valid redo names something that the handler of q has not saved.
func (m *model) redoesSource(q *modelQueue, x *modelMessage, r *fsmpb.MessageReturn) bool {
	return m.cannotRedo(x, r) == "" && slices.ContainsFunc(r.Redo, func(name string) bool {
		meansParent := x.parent != nil && x.parent.call == name
		return meansParent || m.isOfSource(q, x, cmp.Or(x.lastNamed(name), x.lastTimeout(name)))
	})
}
