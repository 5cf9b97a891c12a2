package fsm

import (
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Overdue is what the timers of a restored cluster do to a queue before a worker can act.
type Overdue struct {
	Queue    string `json:"queue"`
	Expired  uint64 `json:"expired"`  // messages at the end of their retention
	Died     uint64 `json:"died"`     // messages whose last lease expires
	Woken    uint64 `json:"woken"`    // jobs whose sleep or wait ends
	Finished uint64 `json:"finished"` // kept jobs that are removed with their results
}

// RehearseOverdue is Rehearse, and also returns the queues that lose something, by name. After an
// error, the numbers are those up to that point.
func (f *FSM) RehearseOverdue(ctx context.Context, fromMS, untilMS int64) (all []Overdue, nowMS int64, err error) {
	before := map[string]*fsmpb.Queue{}
	for name, q := range f.state.queues { // the order does not change the copy
		before[name] = proto.CloneOf(q.rec)
	}
	deaths := map[string]uint64{}
	f.onActivity = func(q *queue) { deaths[q.rec.Name] += uint64(q.activity.Died) }
	defer func() { f.onActivity = nil }()
	nowMS, err = f.Rehearse(ctx, fromMS, untilMS)
	fewer := func(was, is uint64) uint64 { return was - min(was, is) }
	for _, name := range slices.Sorted(maps.Keys(f.state.queues)) {
		was, is := before[name], f.state.queues[name].rec
		o := Overdue{
			Queue: name, Expired: is.Expired - was.GetExpired(), Died: deaths[name],
			Woken:    fewer(was.GetSteps().GetWaiting(), is.Steps.GetWaiting()),
			Finished: fewer(was.GetFinished().GetCount(), is.Finished.GetCount()),
		}
		if o != (Overdue{Queue: name}) {
			all = append(all, o)
		}
	}
	return all, nowMS, err
}
