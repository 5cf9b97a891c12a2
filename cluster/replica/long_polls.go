package replica

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Receive is a receive request on the leader. It may wait for messages as a long poll.
type Receive struct {
	Queue     string
	Max       int64  // maximum number of messages
	Command   []byte // encoded
	Principal *fsmpb.Principal
	Certain   bool                                // always propose it: it has deletes, or an earlier attempt may have been applied
	Until     time.Time                           // end of the long poll
	Deadline  time.Time                           // zero: none
	Respond   func(*fsmpb.Result, *errcode.Error) // called once

	taking  int64       // expected number of messages while it is proposed
	early   bool        // it was proposed for messages that were not stored yet
	missed  bool        // it was early and no messages came, so it now waits for ready messages
	age     uint64      // lower for older long polls
	ended   atomic.Bool // it must not wait any longer
	timer   *time.Timer
	element *list.Element // in the list of its queue, or nil
}

// longPolls holds the waiting receives of one term, oldest first for each queue. It offers each
// message to one receive only, and counts the messages that proposed sends bring and proposed receives take. Call wake
// after you change a count or finish a receive, because readers may see an old number of ready
// messages.
type longPolls struct {
	ready   func(queue string) int64 // number of ready messages after the last batch
	propose func(*Receive)           // must call finished with the result
	limit   int                      // long polls of all nodes

	mu     sync.Mutex
	queues map[string]*pollQueue
	parked int
	ages   uint64 // the latest Receive.age
	closed bool
}

type pollQueue struct {
	parked  list.List
	taking  int64 // messages that proposed receives may take
	coming  int64 // messages of proposed sends
	surplus int64 // messages that receives have taken beyond their share, and later ones will lack
}

func newLongPolls(ready func(string) int64, propose func(*Receive)) *longPolls {
	return &longPolls{ready: ready, propose: propose, limit: limits.MaxLongPolls, queues: map[string]*pollQueue{}}
}

func (w *longPolls) queue(name string) *pollQueue {
	q := w.queues[name]
	if q == nil {
		q = &pollQueue{}
		w.queues[name] = q
	}
	return q
}

// tidy deletes a queue without receives.
func (w *longPolls) tidy(name string, q *pollQueue) {
	if q.taking == 0 && q.coming == 0 && q.parked.Len() == 0 {
		delete(w.queues, name)
	}
}

// reserve counts messages for a receive, and returns false if none is free. Messages of proposed sends count, because the receive
// follows them in the log.
func (w *longPolls) reserve(q *pollQueue, x *Receive) bool {
	free := w.ready(x.Queue) - q.taking
	if x.early = free <= 0; !x.missed {
		free += q.coming
	}
	if free <= 0 {
		return false
	}
	x.taking = min(x.Max, free)
	q.taking += x.taking
	return true
}

// expect counts the messages of proposed sends. It returns up to most long polls that the caller must propose after them, and
// stops when they take that many leases.
func (w *longPolls) expect(arrivals map[string]int64, most int, leases int64) (woken []*Receive) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, n := range arrivals {
		w.queue(name).coming += n
		for len(woken) < most && leases > 0 {
			x := w.next(name)
			if x == nil {
				break
			}
			woken, leases = append(woken, x), leases-x.taking
		}
	}
	return woken
}

// arrived records that a send has its result.
func (w *longPolls) arrived(arrivals map[string]int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, n := range arrivals {
		q := w.queues[name]
		q.coming -= n
		w.tidy(name, q)
	}
}

// take proposes the receive if a message is ready for it and no long poll is older.
func (w *longPolls) take(x *Receive) bool {
	w.mu.Lock()
	q := w.queue(x.Queue)
	ok := !w.closed && q.parked.Len() == 0 && w.reserve(q, x)
	w.tidy(x.Queue, q)
	w.mu.Unlock()
	if ok {
		w.propose(x)
	}
	return ok
}

// force proposes the receive even if no message seems to be ready.
func (w *longPolls) force(x *Receive) {
	w.mu.Lock()
	x.taking = x.Max
	w.queue(x.Queue).taking += x.taking
	w.mu.Unlock()
	w.propose(x)
}

// park makes the receive a long poll. If no message becomes ready in time, it calls expire.
func (w *longPolls) park(x *Receive, expire func(*Receive)) *errcode.Error {
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return NotLeader("the leader changed")
	}
	if x.ended.Load() { // Cancel finds it parked from now on
		w.mu.Unlock()
		return NotLeader("its wait was ended")
	}
	if w.parked >= w.limit {
		parked := w.parked
		w.mu.Unlock()
		return &errcode.Error{Code: errcode.TooManyLongPolls, Count: uint64(parked), Limit: uint64(w.limit)}
	}
	if x.age == 0 {
		w.ages++
		x.age = w.ages
	}
	x.element = insertByAge(&w.queue(x.Queue).parked, x, x.age == w.ages)
	w.parked++
	x.timer = time.AfterFunc(time.Until(x.Until), func() {
		if w.remove(x) {
			expire(x)
		}
	})
	w.mu.Unlock()
	w.wake(x.Queue)
	return nil
}

// insertByAge adds a long poll. One that got no message keeps its place, which is near the front.
func insertByAge(parked *list.List, x *Receive, isNewest bool) *list.Element {
	for e := parked.Front(); e != nil && !isNewest; e = e.Next() {
		if e.Value.(*Receive).age > x.age {
			return parked.InsertBefore(x, e)
		}
	}
	return parked.PushBack(x)
}

// any reports whether there are long polls. A receive that parks at the same moment checks for
// ready messages itself.
func (w *longPolls) any() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.parked > 0
}

// remove removes a long poll. It returns false if another goroutine has removed it.
func (w *longPolls) remove(x *Receive) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unpark(x)
}

func (w *longPolls) unpark(x *Receive) bool {
	if x.element == nil {
		return false
	}
	q := w.queues[x.Queue]
	q.parked.Remove(x.element)
	x.element = nil
	x.timer.Stop()
	w.parked--
	w.tidy(x.Queue, q)
	return true
}

// wake proposes the oldest long polls while messages are ready for them.
func (w *longPolls) wake(name string) {
	for {
		w.mu.Lock()
		x := w.next(name)
		w.mu.Unlock()
		if x == nil {
			return
		}
		w.propose(x)
	}
}

// next removes the oldest long poll if a message is free for it. The caller holds the mutex.
func (w *longPolls) next(name string) *Receive {
	q := w.queues[name]
	if q == nil || q.parked.Len() == 0 {
		return nil
	}
	x := q.parked.Front().Value.(*Receive)
	if !w.reserve(q, x) { // before unpark, which deletes unused queues
		return nil
	}
	w.unpark(x)
	return x
}

// noteResult records how many messages a proposed receive has got. Call it before finished.
//
// An early receive gets nothing if the messages are delayed or rejected, and then stops following
// sends. But it also gets nothing if a receive before it has taken more than expected. If it stopped
// then, the next jobs would need a second commit, in which it would take the messages of the next
// early receive, and so on.
func (w *longPolls) noteResult(x *Receive, messages int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := w.queues[x.Queue]
	if x.early && messages == 0 && q.surplus == 0 {
		x.missed = true
	}
	q.surplus = max(0, q.surplus+messages-x.taking)
}

// finished records that a proposed receive has its result. After an error, it waits before it wakes
// the next long poll, which would probably fail too.
func (w *longPolls) finished(name string, taking int64, applied bool) {
	w.mu.Lock()
	q := w.queues[name]
	q.taking -= taking
	if q.taking == 0 { // no receive is left that could lack messages
		q.surplus = 0
	}
	w.tidy(name, q)
	w.mu.Unlock()
	if applied {
		w.wake(name)
	} else {
		time.AfterFunc(retryPause, func() { w.wake(name) })
	}
}

// close ends all long polls with the term. Their nodes ask the next leader.
func (w *longPolls) close() {
	w.mu.Lock()
	w.closed = true
	var all []*Receive
	for _, q := range w.queues {
		for e := q.parked.Front(); e != nil; e = e.Next() {
			all = append(all, e.Value.(*Receive))
		}
	}
	w.mu.Unlock()
	for _, x := range all {
		if w.remove(x) {
			x.Respond(nil, NotLeader("the leader changed"))
		}
	}
}

// count returns the number of long polls of a queue.
func (w *longPolls) count(name string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if q := w.queues[name]; q != nil {
		return q.parked.Len()
	}
	return 0
}

// counts returns the number of long polls of each queue.
func (w *longPolls) counts() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	counts := make(map[string]int, len(w.queues))
	for name, q := range w.queues {
		if n := q.parked.Len(); n > 0 {
			counts[name] = n
		}
	}
	return counts
}
