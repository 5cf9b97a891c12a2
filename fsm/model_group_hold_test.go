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

// rootOf returns the topmost job that waits for x through its children, or x itself.
func (m *model) rootOf(x *modelMessage) *modelMessage {
	if x.isAwaited() {
		if _, parent := m.locate(x.parent.number); parent != nil {
			return m.rootOf(parent)
		}
	}
	return x
}

// mustPassHold reports whether a child in a group works for a compensation that could otherwise wait forever.
func (m *model) mustPassHold(c modelCall, group string) bool {
	root := m.rootOf(c.parent)
	for number := range (modelGroup{c.to, group}).holders() {
		in, x := m.locate(number)
		if root.holds.queue != nil && x != nil && (x == root || x.open > 0 || in.settings.Fifo != 0 && !x.hasDied()) {
			return true
		}
	}
	return false
}

// costOfCycles returns what breakCycles counts for the budget of timers.
func (m *model) costOfCycles(g modelGroup) int {
	mayWait, read, search := false, 0, 0
	for number := range g.holders() {
		in, x := m.locate(number)
		mayWait = mayWait || x != nil && (x.open > 0 || in.settings.Fifo != 0 && !x.hasDied())
	}
	for _, x := range g.queue.messages {
		if mayWait && x.group == g.name && x.place == "ready" {
			if read++; x.priority != 2 && (x.isAwaited() || x.kept) {
				search = m.budget.duePerTurn
			}
		}
	}
	return min(read, 1000) + search
}

// breakCycles follows what the holders of a group wait for, and lets the ready jobs pass that it finds in this group.
func (m *model) breakCycles(g modelGroup) {
	var awaited []*modelMessage
	for number := range g.holders() {
		if _, x := m.locate(number); x != nil && !(x.hasDied() && x.open == 0) {
			awaited = append(awaited, x)
		}
	}
	for i := 0; i < len(awaited); i++ {
		for _, o := range m.jobs() {
			if !slices.Contains(awaited, o) && m.waitsOn(awaited[i], o) {
				awaited = append(awaited, o)
			}
		}
	}
	for _, x := range g.queue.messages {
		if x.group == g.name && x.place == "ready" && x.priority != 2 && slices.Contains(awaited, x) {
			x.priority = 2
			m.put(g.queue, x, "ready", 0)
		}
	}
}

// WaitsOn reports whether o is a child of x, or blocks or holds the FIFO group in which x is ready.
func (m *model) waitsOn(x, o *modelMessage) bool {
	q, _ := m.locate(x.number)
	isHead := q.settings.Fifo != 0 && q.find(o.number) != nil && o.group == x.group && q.holds(o)
	return o.isAwaited() && o.parent.number == x.number || x.place == "ready" && (isHead || o.holds == modelGroup{q, x.group})
}

// groupToHold returns the group that the next new job holds, which is the compensation n of x.
func (m *model) groupToHold(q, to *modelQueue, x *modelMessage, n *fsmpb.NewMessage) modelGroup {
	own, target := modelGroup{q, x.group}, modelGroup{to, n.Group}
	switch {
	case q.settings.Fifo == 0, target != own && len(target.holders()) > 0:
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
	if g.queue.settings.Fifo == 0 || m.queues[m.nameOf(g.queue)] != g.queue {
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
