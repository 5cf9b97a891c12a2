package fsm

import (
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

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
