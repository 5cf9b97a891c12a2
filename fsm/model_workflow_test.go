package fsm

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// These are the rules for resuming jobs, warnings, tries, and postponed calls.

func (q *modelQueue) hasRate() bool {
	return q.settings.MaxPerSecond+q.settings.MaxPerPeriod+q.settings.MaxPerPeriodPerGroup > 0
}

// rank puts a job that resumes after a wait before all others.
func (x *modelMessage) rank() int32 {
	if x.resumes {
		return x.priority + 1_000
	}
	return x.priority
}

// warn adds a warning, or names to the one with this code.
func (m *model) warn(code string, names ...string) {
	switch i := slices.IndexFunc(m.warnings, func(w *fsmpb.Warning) bool { return w.Code == code }); {
	case i < 0:
		m.warnings = append(m.warnings, &fsmpb.Warning{Code: code, Names: names})
	default:
		m.warnings[i].Names = append(m.warnings[i].Names, without(names, m.warnings[i].Names)...)
	}
}

func (m *model) takeWarnings() (all []*fsmpb.Warning) {
	all, m.warnings = m.warnings, nil
	for _, w := range all {
		m.note(w.Code, true)
	}
	return all
}

// inheritGroup changes a child or a follow-up job of x. Its queue to can be nil.
func (m *model) inheritGroup(q *modelQueue, x *modelMessage, to *modelQueue, n *fsmpb.NewMessage) {
	if x.group == "" || n.Group != "" || to == nil || to.settings.Fifo+to.settings.Topic > 0 {
		return
	}
	n.Group = x.group
}

// advances notes that a job has saved a step or begins a wait.
func (m *model) advances(q *modelQueue, x *modelMessage) {
	m.begins(q, x)
	x.progress = x.deliveries
}

// begins notes that a job may have had an effect.
func (m *model) begins(q *modelQueue, x *modelMessage) {
	if q.stalledAbove != 0 {
		q.draining = cmp.Or(q.draining, x)
	}
	x.began, x.handled = true, x.source != ""
	if _, tie := m.tieOf(x); tie != nil && x.source == "" {
		tie.began = true
	}
}

// stopsRunning forgets what lasts only until a job ends, dies or moves.
func (x *modelMessage) stopsRunning() {
	x.tries, x.resumes, x.overdue, x.givenUp, x.postponed = nil, false, false, false, 0
}

// postpone delays a job whose children have no room. Only the first of its runs counts for a rate.
func (m *model) postpone(q *modelQueue, x *modelMessage, target string) {
	delay := min(30, uint32(1)<<min(x.postponed, 5))
	x.began = x.began || !x.isReplaced()
	x.live.continues = true
	if r := (&fsmpb.MessageReturn{DelayS: &delay, NotBegun: x.postponed > 0}); q.hasInterrupted(x) {
		m.endAttempt(q, x, r, true)
	} else {
		m.applyReturn(q, q, x, r, false)
	}
	m.warnings = nil
	if x.place == "delayed" {
		x.postponed++
		x.receivedMS, x.resumes = 0, m.resumesFirst(q)
		x.output = "waits for room for its children in " + target
		m.warn(errcode.WarnPostponed, target)
	}
}

// setTry stores the counter of a step, or returns an error code.
func (m *model) setTry(x *modelMessage, c *fsmpb.Try) string {
	i := slices.IndexFunc(x.tries, func(t *fsmpb.Try) bool { return t.Name == c.Name })
	switch {
	case c.Name == "":
		return errcode.Invalid
	case i < 0 && len(x.tries) == m.budget.steps:
		return invalidStep
	case i < 0:
		i, x.tries = len(x.tries), append(x.tries, &fsmpb.Try{})
	}
	next := proto.CloneOf(c)
	next.ReplayMs = 0 // only the records of its options keep it
	next.Attempts = cmp.Or(c.Attempts, x.tries[i].Attempts)
	if before := x.tries[i]; c.Error == "" && c.Count > before.Count {
		next.RaisedIn = x.deliveries
	} else if c.Error == "" && c.Count == before.Count {
		next.RaisedIn = before.RaisedIn
	}
	x.tries[i], x.handled = next, x.source != ""
	x.dropTries("")
	return ""
}

// dropTries removes the counter with a name, and those that are empty.
func (x *modelMessage) dropTries(name string) {
	x.tries = slices.DeleteFunc(x.tries, func(t *fsmpb.Try) bool {
		return t.Name == name || t.Count == 0 && t.Error == ""
	})
}

func (m *model) takeBackTries(x *modelMessage) {
	for _, t := range x.tries {
		m.note("a try is taken back", t.RaisedIn == x.deliveries)
		if t.RaisedIn == x.deliveries {
			t.Count, t.RaisedIn = t.Count-1, 0
		}
	}
	x.dropTries("")
}

// keepOrder lets only the oldest ready job of each FIFO group resume.
func (q *modelQueue) keepOrder() {
	for _, x := range q.messages {
		isBefore := func(o *modelMessage) bool { return o.place == "ready" && o.group == x.group && o.inLine() < x.inLine() }
		if q.settings.Fifo != 0 && x.resumes && x.place == "ready" && slices.ContainsFunc(q.messages, isBefore) {
			x.resumes = false
		}
	}
}
