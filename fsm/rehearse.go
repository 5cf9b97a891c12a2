package fsm

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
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

// RehearseOverdue is Rehearse, and also returns the queues that lose something, by name. After an
// error, the numbers are those up to that point.
func (f *FSM) RehearseOverdue(ctx context.Context, fromMS, untilMS int64) (all []query.Overdue, nowMS int64, err error) {
	before, waits, v := map[string]*fsmpb.Queue{}, map[string]query.Overdue{}, f.View()
	for name, q := range f.state.queues { // the order does not change the copy
		before[name], waits[name] = proto.CloneOf(q.Rec), v.OverdueWaits(q.Rec, untilMS)
	}
	v.Close()
	deaths := map[string]uint64{}
	f.onActivity = func(q *queue) { deaths[q.Rec.Name] += uint64(q.activity.Died) }
	defer func() { f.onActivity = nil }()
	nowMS, err = f.Rehearse(ctx, fromMS, untilMS)
	fewer := func(was, is uint64) uint64 { return was - min(was, is) }
	for _, name := range slices.Sorted(maps.Keys(f.state.queues)) {
		was, is := before[name], f.state.queues[name].Rec
		o := query.Overdue{
			Queue: name, Expired: is.Expired - was.GetExpired(), Died: deaths[name], Timeouts: waits[name].Timeouts, SignalWaits: waits[name].SignalWaits,
			Woken:    fewer(was.GetSteps().GetWaiting(), is.Steps.GetWaiting()),
			Finished: fewer(was.GetFinished().GetCount(), is.Finished.GetCount()),
		}
		if o.Expired+o.Died+o.Woken+o.Finished > 0 || len(o.Timeouts)+len(o.SignalWaits) > 0 {
			all = append(all, o)
		}
	}
	return all, nowMS, err
}
