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

	// SignalWaits counts all waits for signals by name, because each can have lost its signal.
	SignalWaits map[string]uint64 `json:"signal_waits,omitempty"`
}

// OverdueWait is a wait for a signal or for children whose deadline has passed.
type OverdueWait struct {
	Job  string `json:"job"`
	Key  string `json:"key"`
	Name string `json:"name"`
}

func (v *View) overdueWaits(q *fsmpb.Queue, untilMS int64) Overdue {
	o := Overdue{SignalWaits: map[string]uint64{}}
	lower, upper := store.Timeline(q.Id, byte(delayed))
	v.scan(lower, upper, func(key, _ []byte) bool {
		m := v.messageState(q.Id, store.Number(key))
		if m.waitsOn == onSignalOrTime || m.waitsOn == onSignal {
			o.SignalWaits[m.waitName]++
		}
		if store.TimelineTime(key) <= untilMS && (m.waitsOn == onSignalOrTime || m.deadlineMS != 0) {
			o.Timeouts = append(o.Timeouts, OverdueWait{MessageID(m.number), v.Message(q.Id, m.number).GetKey(), m.waitName})
		}
		return q.Steps.GetWaiting() > 0
	})
	return o
}

// RehearseOverdue is Rehearse, and also returns the queues that lose something, by name. After an
// error, the numbers are those up to that point.
func (f *FSM) RehearseOverdue(ctx context.Context, fromMS, untilMS int64) (all []Overdue, nowMS int64, err error) {
	before, waits, v := map[string]*fsmpb.Queue{}, map[string]Overdue{}, f.View()
	for name, q := range f.state.queues { // the order does not change the copy
		before[name], waits[name] = proto.CloneOf(q.rec), v.overdueWaits(q.rec, untilMS)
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
