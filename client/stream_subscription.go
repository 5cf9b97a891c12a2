package client

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// pushedJob is a message that a node pushes.
type pushedJob struct {
	Delivery
	Confirm bool `json:"Confirm"` // a last attempt, which begins after its lease is renewed
	Alone   bool `json:"Alone"`   // no other job may run in the process

	Range rawframe.Range `json:"BodyRange"` // It says where the body is in a binary frame.

	Tries     []stepTry `json:"Tries"`
	Uncounted bool      `json:"Uncounted"` // an attempt has failed in a worker that counts no tries
	level     int       // the level of the cluster, or 0 while that is too old for steps
	skippedMs int64     // how far the clock of a test node is ahead

	Restarts int64 `json:"Restarts"` // missing with Config.WithoutRollbacks
}

// subscription gets the jobs of a queue on one link.
type subscription struct {
	link    *link
	number  uint64
	request *request // Subscribe
	since   time.Time
	// deliver gets jobs on the reading goroutine. It must not block or keep the slice.
	deliver func(u *subscription, jobs []pushedJob, leased time.Time)
	// credit returns the values for SetCredit. Its caller holds the mutex of the link.
	credit  func(*subscription) (credit, ahead int)
	changed atomic.Bool // credit may return other values
	ended   chan *Error // gets nil after Unsubscribe; has capacity 1

	got int // jobs so far; the worker's mutex guards it
}

// subscribe starts a subscription. It returns false if the link takes no more operations.
func (l *link) subscribe(u *subscription, queue string, fields entry) bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if l.retired {
		return false
	}
	u.link, u.number, u.ended = l, l.s.nextNumber(false), make(chan *Error, 1)
	l.subscriptions[u.number], u.since = u, time.Now()
	credit, ahead := u.credit(u)
	fields = fields.withNumber("Credit", int64(credit)).withNumber("Ahead", int64(ahead))
	u.request = &request{operation: operation{queue: queue, action: subscribe}, fields: fields, number: u.number}
	l.add(u.request)
	return true
}

// unsubscribe asks the node to end the subscription.
func (u *subscription) unsubscribe() {
	l := u.link
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if !l.ended {
		l.add(&request{operation: operation{action: unsubscribe}, number: u.number})
	}
}

// forget ends a subscription whose node does not respond. Its link gets no new operations.
func (u *subscription) forget() {
	l := u.link
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	delete(l.subscriptions, u.number)
	l.retire()
}

// creditChanged makes the next frame tell the node the credit. u can be nil.
func (u *subscription) creditChanged() {
	if u != nil && !u.changed.Load() && !u.changed.Swap(true) {
		u.link.signal()
	}
}

// appendCredits appends the credits that have changed. The caller holds the mutex.
func (l *link) appendCredits(b []byte) []byte {
	list := listOf{name: "SetCredit"}
	for _, u := range l.subscriptions {
		if list.count == MaxBatch-maxFrameOperations {
			l.signal()
			break
		}
		if u.request.sent && u.changed.Swap(false) {
			credit, ahead := u.credit(u)
			b = strconv.AppendInt(append(list.next(b, u.number), `,"Credit":`...), int64(credit), 10)
			b = append(strconv.AppendInt(append(b, `,"Ahead":`...), int64(ahead), 10), '}')
		}
	}
	return list.end(b)
}

// heartbeat shows the node that the worker is alive. done gets the positions of the handles whose leases are lost.
func (u *subscription) heartbeat(handles []string, done func(lost []int, err *Error)) {
	fields := entry(`"ReceiptHandles":[`)
	for i, h := range handles {
		if i > 0 {
			fields = append(fields, ',')
		}
		fields = strconv.AppendQuote(fields, h) // handles are ASCII
	}
	l := u.link
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if !l.retired {
		l.add(&request{
			operation: operation{queue: u.request.queue, action: heartbeat}, fields: append(fields, ']'), number: l.s.nextNumber(false),
			done: func(r *request) { done(r.result.Lost, r.err) },
		})
	}
}
