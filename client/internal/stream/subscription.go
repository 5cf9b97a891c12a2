package stream

import (
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"
)

// Subscription gets the jobs of a queue on one link.
type Subscription struct {
	link    *Link
	number  uint64
	request *Request // Subscribe
	since   time.Time
	// Deliver gets jobs on the reading goroutine, and must not block. An error ends the link.
	Deliver func(jobs Jobs, leased time.Time) error
	// Credit returns the values for SetCredit. Its caller holds the mutex of the link.
	Credit  func() (credit, ahead int)
	changed atomic.Bool // Credit may return other values
	Ended   chan *Error // gets nil after Unsubscribe; has capacity 1
}

// Subscribe starts a subscription. It returns false if the link takes no more operations.
func (l *Link) Subscribe(u *Subscription, queue string, fields []byte) bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if l.retired {
		return false
	}
	u.link, u.number, u.Ended = l, l.s.nextNumber(false), make(chan *Error, 1)
	l.subscriptions[u.number], u.since = u, time.Now()
	credit, ahead := u.Credit()
	fields = fmt.Appendf(fields, `,"Credit":%d,"Ahead":%d`, credit, ahead)
	u.request = &Request{Queue: queue, Action: subscribe, Fields: fields, number: u.number}
	l.add(u.request)
	return true
}

// Unsubscribe asks the node to end the subscription.
func (u *Subscription) Unsubscribe() {
	l := u.link
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	if !l.ended {
		l.add(&Request{Action: unsubscribe, number: u.number})
	}
}

// Forget ends a subscription whose node does not respond. Its link gets no new operations.
func (u *Subscription) Forget() {
	l := u.link
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	delete(l.subscriptions, u.number)
	l.retire()
}

// CreditChanged makes the next frame tell the node the credit. u can be nil.
func (u *Subscription) CreditChanged() {
	if u != nil && !u.changed.Load() && !u.changed.Swap(true) {
		u.link.signal()
	}
}

// appendCredits appends the credits that have changed. The caller holds the mutex.
func (l *Link) appendCredits(b []byte) []byte {
	list := listOf{name: "SetCredit"}
	for _, u := range l.subscriptions {
		if list.count == maxFrameCredits {
			l.signal()
			break
		}
		if u.request.sent && u.changed.Swap(false) {
			credit, ahead := u.Credit()
			b = strconv.AppendInt(append(list.next(b, u.number), `,"Credit":`...), int64(credit), 10)
			b = append(strconv.AppendInt(append(b, `,"Ahead":`...), int64(ahead), 10), '}')
		}
	}
	return list.end(b)
}

// Heartbeat shows a node that the worker is alive, and asks which of its jobs must end. It also
// works after the subscription and its link have ended, as in a drain. If the session has no link,
// Heartbeat only begins to connect.
func (u *Subscription) Heartbeat(worker string, handles []string, done func(*Request)) {
	fields := []byte(`"ReceiptHandles":[`)
	for i, h := range handles {
		if i > 0 {
			fields = append(fields, ',')
		}
		fields = strconv.AppendQuote(fields, h) // handles are ASCII
	}
	fields = append(fields, ']')
	s := u.link.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.link == nil {
		s.connectSoon()
		return
	}
	if len(handles) > 0 {
		fields, _ = jsontext.AppendQuote(append(fields, `,"Worker":`...), worker) // it is UTF-8
	}
	s.link.add(&Request{Queue: u.request.Queue, Action: heartbeat, Fields: fields, number: s.nextNumber(false), Done: done})
}
