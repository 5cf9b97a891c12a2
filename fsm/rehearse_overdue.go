package fsm

import (
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Overdue is what the timers of a restored cluster do to a queue before a worker can act.
type Overdue struct {
	Queue    string `json:"queue"`
	Expired  uint64 `json:"expired"`  // messages at the end of their retention
	Died     uint64 `json:"died"`     // messages whose last lease expires
	Woken    uint64 `json:"woken"`    // jobs whose sleep or wait ends
	Finished uint64 `json:"finished"` // kept jobs that are removed with their results

	Timeouts []OverdueWait `json:"timeouts,omitempty"`
}

// OverdueWait is a wait for a signal or for children whose deadline has passed.
type OverdueWait struct {
	Job  string `json:"job"`
	Key  string `json:"key"`
	Name string `json:"name"`
}

func (v *View) overdueWaits(queue uint64, untilMS int64) (all []OverdueWait) {
	lower, upper := store.Timeline(queue, byte(delayed))
	v.scan(lower, upper, func(key, _ []byte) bool {
		if store.TimelineTime(key) > untilMS {
			return false
		}
		if m := v.messageState(queue, store.Number(key)); m.waitsOn == onSignalOrTime || m.deadlineMS != 0 {
			all = append(all, OverdueWait{MessageID(m.number), v.Message(queue, m.number).GetKey(), m.waitName})
		}
		return true
	})
	return all
}

// RehearseOverdue is Rehearse, and also returns the queues that lose something, by name. After an
// error, the numbers are those up to that point.
func (f *FSM) RehearseOverdue(ctx context.Context, fromMS, untilMS int64) (all []Overdue, nowMS int64, err error) {
	before, timeouts, v := map[string]*fsmpb.Queue{}, map[string][]OverdueWait{}, f.View()
	for name, q := range f.state.queues { // the order does not change the copy
		before[name], timeouts[name] = proto.CloneOf(q.rec), v.overdueWaits(q.rec.Id, untilMS)
	}
	v.Close()
	deaths := map[string]uint64{}
	f.onActivity = func(q *queue) { deaths[q.rec.Name] += uint64(q.activity.Died) }
	defer func() { f.onActivity = nil }()
	nowMS, err = f.Rehearse(ctx, fromMS, untilMS)
	fewer := func(was, is uint64) uint64 { return was - min(was, is) }
	for _, name := range slices.Sorted(maps.Keys(f.state.queues)) {
		was, is := before[name], f.state.queues[name].rec
		o := Overdue{
			Queue: name, Expired: is.Expired - was.GetExpired(), Died: deaths[name], Timeouts: timeouts[name],
			Woken:    fewer(was.GetSteps().GetWaiting(), is.Steps.GetWaiting()),
			Finished: fewer(was.GetFinished().GetCount(), is.Finished.GetCount()),
		}
		if o.Expired+o.Died+o.Woken+o.Finished > 0 || len(o.Timeouts) > 0 {
			all = append(all, o)
		}
	}
	return all, nowMS, err
}
