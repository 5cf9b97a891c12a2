package fsm

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// rehearsalStepMS is the time between two ticks of a rehearsal, unless timers are left over.
const rehearsalStepMS = 10_000

// Rehearse applies what a leader without clients would propose from fromMS to UntilMS: the next step of each task,
// the next message of each schedule, and ticks. It returns the time that it has reached, and the error of TryBatch or
// of ctx. It changes the state, so use a copy. Nothing else may use the state machine at the same time.
func (f *FSM) Rehearse(ctx context.Context, fromMS, untilMS int64) (nowMS int64, err error) {
	nowMS = fromMS
	apply := func(c *fsmpb.Command) {
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			p, entry := f.Position(), &fsmpb.Entry{NowMs: nowMS, Commands: [][]byte{f.state.Encode(c)}}
			_, err = f.TryBatch([]*raft.Log{{Index: p.Index + 1, Term: p.Term, Data: f.state.Encode(entry)}})
		}
	}
	if f.Paused() { // the timers run when the pause ends
		f.state.cluster.Paused, f.state.schedules.Changed = false, true
	}
	tick := &fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}}
	apply(tick)
	for _, t := range f.RunningTasks() {
		if err == nil {
			apply(&fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: f.nextStep(ctx, t)}})
		}
	}
	for err == nil {
		next := min(f.NextDue(), f.NextPlanned(), f.NextFiring())
		if next > untilMS {
			return untilMS, nil
		}
		if next > nowMS {
			nowMS = min(untilMS, max(next, nowMS+rehearsalStepMS))
		}
		apply(tick)
		for _, s := range f.PlannedUntil(nowMS) {
			fire := &fsmpb.FireSchedule{Name: s.Name, PlannedMs: s.NextMs, NextMs: untilMS + 1}
			apply(&fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}})
		}
		for _, queue := range slices.Sorted(slices.Values(f.DueQueues(nowMS))) {
			fire := &fsmpb.FireCustomerSchedules{Firings: f.Firings(queue, nowMS, maxDuePerEntry)}
			for _, one := range fire.Firings {
				one.PlannedMs, one.NextMs = one.DueMs, untilMS+1
			}
			apply(&fsmpb.Command{Op: &fsmpb.Command_FireCustomerSchedules{FireCustomerSchedules: fire}})
		}
	}
	return nowMS, err
}

// nextStep returns the step with which a new leader continues a task.
func (f *FSM) nextStep(ctx context.Context, t *fsmpb.Task) *fsmpb.StepTask {
	numbers, count := f.FindMessages(ctx, t)
	quota, _ := TaskQuota(t, f.Now())
	n := min(len(numbers), quota)
	return &fsmpb.StepTask{Id: t.Id, After: t.Position, Numbers: numbers[:n], Last: uint64(n) == count, Total: count}
}
