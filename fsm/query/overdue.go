package query

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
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

// OverdueWaits returns the waits for signals in a queue, and the waits that time out until untilMS.
func (v *View) OverdueWaits(q *fsmpb.Queue, untilMS int64) Overdue {
	o := Overdue{SignalWaits: map[string]uint64{}}
	lower, upper := store.Timeline(q.Id, byte(jobstate.Delayed))
	v.Scan(lower, upper, func(key, _ []byte) bool {
		m := v.messageState(q.Id, store.Number(key))
		if m.WaitsOn == jobstate.OnSignalOrTime || m.WaitsOn == jobstate.OnSignal {
			o.SignalWaits[m.WaitName]++
		}
		if store.TimelineTime(key) <= untilMS && (m.WaitsOn == jobstate.OnSignalOrTime || m.DeadlineMS != 0) {
			o.Timeouts = append(o.Timeouts, OverdueWait{jobid.Format(m.Number), v.Message(q.Id, m.Number).GetKey(), m.WaitName})
		}
		return q.Steps.GetWaiting() > 0
	})
	return o
}
