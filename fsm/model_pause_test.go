package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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

// pause lets time pass and random commands arrive in a paused cluster. It then ends the pause, unless the admin has lost that right.
func (c *comparison) pause(t *rapid.T) {
	if c.model.level < StandbyLevel {
		t.Skip("the level has no pause")
	}
	s := c.speaker
	c.add(s.now, []*fsmpb.Command{pauseCluster(s.principal(t), true)})
	for range draw(t, "parts of the pause", 1, 2) {
		s.now += one(t, "pause", []int64{0, 2_000, 7_000, 70_000})
		c.append(t)
	}
	if rapid.Bool().Draw(t, "compare in the pause") {
		c.compare(t, c.any(t))
	}
	c.add(s.now, []*fsmpb.Command{pauseCluster(s.principal(t), false), pauseCluster(s.users[0], false)})
}
