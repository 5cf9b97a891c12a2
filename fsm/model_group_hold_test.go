package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A FIFO group waits while one of its jobs can still be undone.

// modelGroup names a group of a queue. The zero value is none.
type modelGroup struct {
	queue *modelQueue
	name  string
}

// holders returns the queues of the jobs that hold a group, by their numbers.
func (g modelGroup) holders() map[uint64]*modelQueue {
	return cmp.Or(g.queue.groupRates[g.name], &modelGroupRate{}).holders
}

// isHeld reports whether a group has holders, and no ready job that passes them.
func (q *modelQueue) isHeld(group string) bool {
	passes := func(x *modelMessage) bool { return x.group == group && x.place == "ready" && x.rank() >= 2 }
	return len(modelGroup{q, group}.holders()) > 0 && !slices.ContainsFunc(q.messages, passes)
}

// mustPassHold reports whether a child in a group works for a compensation that could otherwise wait forever.
func (m *model) mustPassHold(c modelCall, group string) bool {
	root := c.parent
	for root.isAwaited() {
		_, parent := m.locate(root.parent.number)
		if parent == nil {
			break
		}
		root = parent
	}
	for number := range (modelGroup{c.to, group}).holders() {
		in, x := m.locate(number)
		if root.holds.queue != nil && x != nil && (x == root || x.open > 0 || in.settings.Fifo != 0 && !x.hasDied()) {
			return true
		}
	}
	return false
}

// groupToHold returns the group that the next new job holds, which is the compensation n of x.
func (m *model) groupToHold(q, to *modelQueue, x *modelMessage, n *fsmpb.NewMessage) modelGroup {
	own, target := modelGroup{q, x.group}, modelGroup{to, n.Group}
	switch {
	case q.settings.Fifo == 0 || m.level < keysLevel, target != own && len(target.holders()) > 0:
		return modelGroup{}
	case target == own:
		n.Priority = 1
	default:
		m.setHolder(own, m.sent+1, to)
	}
	return own
}

// reviewHolder runs when a job goes from q to the queue to, which is nil at its end.
func (m *model) reviewHolder(q, to *modelQueue, x *modelMessage, died bool) {
	g := cmp.Or(x.holds, modelGroup{q, x.group})
	if m.level < keysLevel || g.queue.settings.Fifo == 0 || m.queues[m.nameOf(g.queue)] != g.queue {
		return
	}
	canUndo := x.holds.queue != nil || died && (x.commits() || len(x.compensations()) > 0)
	if isInLine := (modelGroup{to, x.group}) == g && (!died || to != q); isInLine || !canUndo {
		to = nil
	}
	m.setHolder(g, x.number, to)
}

// setHolder lets a job in a queue hold a group. Without a queue, the job no longer holds it.
func (m *model) setHolder(g modelGroup, number uint64, in *modelQueue) {
	if in == nil && g.holders()[number] == nil {
		return
	}
	r := cmp.Or(g.queue.groupRates[g.name], &modelGroupRate{})
	if g.queue.groupRates[g.name] = r; r.holders == nil {
		r.holders = map[uint64]*modelQueue{}
	}
	if r.holders[number] = in; in == nil {
		delete(r.holders, number)
	}
	m.lookAtGroup(g.queue, g.name)
}

func (m *model) forgetPurgedHolders(g modelGroup) {
	before := len(g.holders())
	maps.DeleteFunc(g.holders(), func(number uint64, _ *modelQueue) bool {
		_, x := m.locate(number)
		return x == nil
	})
	if len(g.holders()) < before {
		m.lookAtGroup(g.queue, g.name)
	}
}
