package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// These rules say when another job, or another send, with the same key asks for the same work.

func (x *modelMessage) isRivalOf(dead *modelMessage) bool {
	return x.ifExists == fsmpb.IfExists_IGNORE || x.ifExists != jobstate.ByWindow && x.number > dead.number
}

// supersede lets the dead jobs with the key of x remember that it is done.
func (m *model) supersede(q *modelQueue, x *modelMessage) {
	if x.ifExists == jobstate.ByWindow || x.name == "" && q.hasWindow(x) {
		return
	}
	for _, in := range []*modelQueue{q, m.queues[q.settings.DeadLetterQueue]} {
		if in == nil {
			continue
		}
		all := slices.Concat(in.messages, in.finished)
		slices.SortFunc(all, func(a, b *modelMessage) int { return cmp.Compare(b.number, a.number) })
		isOver := map[bool]bool{} // for the open jobs, and for the ended ones
		for _, o := range all {
			diedHere := in.find(o.number) != nil && (in == q && o.place == "dead" || o.source == m.nameOf(q))
			switch {
			case o == x || o.name != in.inGroup(x.group, x.key) || isOver[o.countsAsOpen()]:
			case in == q && o.place == "done", diedHere && o.rival != 0:
				isOver[o.countsAsOpen()] = true
			case diedHere && x.isRivalOf(o):
				o.rival = x.number
			}
		}
	}
}

// hasRival reports whether a job that has died needs force to continue in the queue to.
func (m *model) hasRival(q, to *modelQueue, x *modelMessage) bool {
	if m.nameOf(to) != cmp.Or(x.source, m.nameOf(q)) || x.key == "" {
		return false
	}
	if x.rival != 0 || q.successorOf(x) != nil {
		return x.rival != 0
	}
	other := m.openWith(to, to.inGroup(x.group, x.key), x)
	return other != nil && other.ifExists != jobstate.ByWindow || m.hasDeadReplacement(to, x)
}

// hasDeadReplacement reports whether a newer payload for the key of x has died in q.
func (m *model) hasDeadReplacement(q *modelQueue, x *modelMessage) bool {
	replaces := func(o *modelMessage) bool { return isReplacement(&fsmpb.NewMessage{IfExists: o.ifExists}) }
	isAmong := func(in *modelQueue, open bool) bool {
		for below := uint64(math.MaxUint64); ; {
			o := in.job(in.newest(true, func(o *modelMessage) bool {
				diedHere := in.find(o.number) != nil && (in == q && o.place == "dead" || o.source == m.nameOf(q))
				isBetween := o.number > x.number && o.number < below
				return isBetween && o.name == in.inGroup(x.group, x.key) && o.countsAsOpen() == open && (diedHere || in == q && o.place == "done")
			}))
			switch {
			case o == nil || o.place == "done":
				return false
			case o.ifExists != jobstate.ByWindow && (replaces(o) || replaces(x)):
				return true
			case x.ifExists == jobstate.ByWindow:
				return false
			}
			below = o.number
		}
	}
	letters := m.queues[q.settings.DeadLetterQueue]
	return isAmong(q, false) || letters != nil && (isAmong(letters, true) || isAmong(letters, false))
}

// cancelByKey cancels all open jobs with a key.
func (m *model) cancelByKey(q *modelQueue, x *modelMessage, text string, how *fsmpb.Cancel, result string) (code string) {
	all := []*modelMessage{x}
	for _, o := range slices.Backward(q.messages) {
		if o == x || o.name != text || o.hasDied() {
			continue
		}
		if o.cannotFinish() && !how.GetForce() {
			if o.stop != nil {
				continue
			}
			return errcode.CompensationsHeld
		}
		all = append(all, o)
	}
	for _, o := range all {
		if q.find(o.number) != nil {
			m.cancel(q, o, how, result)
		}
	}
	if q.takenBy(m, text) != 0 && !x.once {
		m.freeKeys(q, func(k *modelKey) bool { return k.text == text && k.untilMS != 0 })
	}
	return ""
}

// continueSender lets the next run of a poller take over its key.
func (m *model) continueSender(q *modelQueue, x *modelMessage, jobs []*fsmpb.QueuedMessage, ends bool) {
	own := slices.DeleteFunc(slices.Clone(jobs), func(f *fsmpb.QueuedMessage) bool { return m.queues[f.Queue] != q })
	if len(own) != 1 {
		return
	}
	n := own[0].Message
	isDelayed := n.GetDelayS() > 0 || n.DelayS == nil && q.settings.DelayS > 0
	if !isDelayed || q.keyOf(n) == "" || n.IfExists != jobstate.ByWindow && n.IfExists != fsmpb.IfExists_IGNORE {
		return
	}
	named := q.find(q.takenBy(m, q.keyOf(n)))
	switch {
	case cmp.Or(named, q.find(q.newest(false, func(o *modelMessage) bool { return o.name == q.keyOf(n) }))) != x:
	case ends && !x.hasSteps():
		n.IfExists = fsmpb.IfExists_IGNORE
	case !ends && q.settings.Fifo == 0:
		n.IfExists = fsmpb.IfExists_REPLACE
	}
}
