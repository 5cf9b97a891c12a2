package fsm

import (
	"cmp"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func pauseCluster(by *fsmpb.Principal, paused bool) *fsmpb.Command {
	return &fsmpb.Command{Principal: by, Op: &fsmpb.Command_PauseCluster{PauseCluster: &fsmpb.PauseCluster{Paused: paused}}}
}

func (m *model) pauseCluster(by *modelCaller, paused bool) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	was := m.paused
	m.paused = paused
	return &fsmpb.Result{Value: &fsmpb.Result_WasPaused{WasPaused: was}}
}

// cleanUp is all that time does in a pause: sessions end, and keys and finished jobs beyond their limits go.
func (m *model) cleanUp() {
	left := m.budget.duePerEntry
	timers := slices.SortedFunc(maps.Keys(m.due), func(a, b store.Due) int { return cmp.Compare(a.Owner, b.Owner) })
	for _, d := range timers {
		if d.Kind == store.DueClient && d.At <= m.now && left > 0 {
			delete(m.due, d)
			m.clientDue(d.Owner)
			left--
		}
	}
	for _, d := range timers {
		for l := m.list(d.Owner); d.Kind == store.DueResult && l.member == "" && l.dueMS <= m.now && left > 0; left-- {
			if len(slices.Concat(l.records...)) < m.budget.CallerKeys+m.budget.RecordKeys {
				break
			}
			d.At = l.dueMS
			delete(m.due, d)
			m.resultDue(d)
		}
	}
	for _, q := range slices.SortedFunc(maps.Values(m.queues), func(a, b *modelQueue) int { return cmp.Compare(a.id, b.id) }) {
		for ; len(q.finished) > 0 && q.mustTrim() && left > 0; left-- {
			m.trim(q)
		}
	}
}

// pause lets time pass and random commands arrive in a paused cluster. It then ends the pause, unless the admin has lost that right.
func (c *comparison) pause(t *rapid.T) {
	s := c.speaker
	c.add(s.now, []*fsmpb.Command{pauseCluster(s.principal(t), true)})
	for range draw(t, "parts of the pause", 1, 2) {
		s.now += one(t, "pause", []int64{0, 2_000, 7_000, 70_000})
		c.append(t)
	}
	if rapid.Bool().Draw(t, "compare in the pause") {
		c.check(t)
	}
	c.add(s.now, []*fsmpb.Command{pauseCluster(s.principal(t), false), pauseCluster(s.users[0], false)})
}
