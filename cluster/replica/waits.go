package replica

import (
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// Wait is a query that the leader holds until its job or set has ended (see fsm/wait.go). Followers could not do that in time, because
// they learn of a commit only with the next entry.
type Wait struct {
	Query   *fsmpb.Query
	Respond func(*fsmpb.QueryResult, *errcode.Error) // is called once, and must not block

	// The mutex of waits guards these fields.
	timer   *time.Timer // nil: it is not held
	place   int         // its index in its subject's list in bySubject
	isWoken bool
	isOver  bool // its time has ended, or its caller has left
}

// waits are the queries that a leader holds.
type waits struct {
	mu        sync.Mutex
	bySubject map[fsm.Subject][]*Wait
	count     int
	closed    bool

	// One write can wake thousands of followers, each of which then reads up to 256 KiB of output.
	// So they have a line of their own, and results do not wait for them.
	followers, others wokenLine
}

// wokenLine has the waits at which one goroutine must look. Queues take turns, so that the callers of
// one queue delay those of another by a single look. The mutex of waits guards it.
type wokenLine struct {
	byQueue map[string][]*Wait // waits for sets count as one queue
	turns   []string           // the keys of byQueue, beginning with the next one
	signal  chan struct{}      // gets a token with each new wait
}

func (all *waits) init() {
	all.bySubject = map[fsm.Subject][]*Wait{}
	for _, line := range []*wokenLine{&all.followers, &all.others} {
		line.byQueue, line.signal = map[string][]*Wait{}, make(chan struct{}, 1)
	}
}

func (w *Wait) followsOutput() bool { return query.ReadsOutput(w.Query) }

// Wait responds to a query when its wait is over. It begins to wait before it looks at the state, so it misses no change.
func (l *Leadership) Wait(w *Wait) {
	l.reads.join(func(err *errcode.Error) {
		held := false
		if err == nil {
			held, err = l.waits.add(w, func() { l.EndWait(w) })
		}
		if err != nil {
			w.Respond(nil, err)
		} else if !held {
			l.answer(w.Query, w.Respond)
		}
	})
}

// EndWait responds to a query with the current state.
func (l *Leadership) EndWait(w *Wait) {
	if l.waits.remove(w) {
		l.Read(w.Query, w.Respond)
	}
}

// Waits returns the number of queries that the leader holds.
func (l *Leadership) Waits() int {
	l.waits.mu.Lock()
	defer l.waits.mu.Unlock()
	return l.waits.count
}

// look responds to a query if its wait is over. The state is newer than the quorum check of the query, so it needs no other one.
func (l *Leadership) look(w *Wait) {
	result, isOver := l.r.fsm.Look(w.Query)
	if isOver && l.ctx.Err() == nil && l.waits.remove(w) { // after the term, the state may be closed
		w.Respond(result, nil)
	}
}

// lookWhenWoken runs the queries of a line, until the term ends.
func (l *Leadership) lookWhenWoken(line *wokenLine) {
	for {
		select {
		case <-line.signal:
		case <-l.ctx.Done():
			return
		}
		for w := l.waits.next(line); w != nil; w = l.waits.next(line) {
			l.look(w)
		}
	}
}

// add holds a query, wakes it for its first look, and calls end after its time. It returns false if the wait is over already.
func (all *waits) add(w *Wait, end func()) (bool, *errcode.Error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	switch {
	case all.closed:
		return false, NotLeader("the leader changed")
	case w.isOver:
		return false, nil
	case all.count >= limits.MaxWaits:
		return false, &errcode.Error{Code: errcode.TooManyWaits, Count: uint64(all.count), Limit: limits.MaxWaits}
	}
	subject := fsm.SubjectOf(w.Query)
	w.place = len(all.bySubject[subject])
	all.bySubject[subject] = append(all.bySubject[subject], w)
	all.count++
	w.timer = time.AfterFunc(time.Duration(min(w.Query.WaitMs, limits.MaxWait.Milliseconds()))*time.Millisecond, end)
	all.mark(w)
	return true, nil
}

// remove ends a wait. It returns true if the query was held, so that the caller must respond.
func (all *waits) remove(w *Wait) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if w.isOver = true; w.timer == nil {
		return false
	}
	w.timer.Stop()
	w.timer = nil
	all.count--
	subject := fsm.SubjectOf(w.Query)
	others := all.bySubject[subject]
	if len(others) == 1 {
		delete(all.bySubject, subject)
		return true
	}
	last := len(others) - 1
	others[last].place = w.place
	others[w.place], others[last] = others[last], nil
	all.bySubject[subject] = others[:last]
	return true
}

// wake marks the queries whose subjects a batch has changed. It runs on Raft's FSM goroutine.
func (all *waits) wake(c fsm.Changes) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.count == 0 {
		return
	}
	for _, subject := range c.Subjects {
		all.mark(all.bySubject[subject]...)
	}
	for _, number := range c.Outputs {
		for _, w := range all.bySubject[fsm.Subject{Number: number}] {
			if w.followsOutput() { // the others would read the whole job each time
				all.mark(w)
			}
		}
	}
	if c.All {
		for _, some := range all.bySubject {
			all.mark(some...)
		}
	}
}

// mark adds waits to their lines, unless they are there already.
func (all *waits) mark(some ...*Wait) {
	for _, w := range some {
		if w.isWoken {
			continue
		}
		w.isWoken = true
		line, queue := &all.others, w.Query.GetPeekMessages().GetQueue()
		if w.followsOutput() {
			line = &all.followers
		}
		if len(line.byQueue[queue]) == 0 {
			line.turns = append(line.turns, queue)
		}
		line.byQueue[queue] = append(line.byQueue[queue], w)
		select {
		case line.signal <- struct{}{}:
		default: // lookWhenWoken has not taken the last token yet
		}
	}
}

// next takes the next wait from a line, or returns nil. It skips those that have ended.
func (all *waits) next(line *wokenLine) *Wait {
	all.mu.Lock()
	defer all.mu.Unlock()
	for len(line.turns) > 0 {
		queue := line.turns[0]
		woken := line.byQueue[queue]
		w := woken[0]
		woken[0], line.turns = nil, line.turns[1:]
		if len(woken) == 1 {
			delete(line.byQueue, queue)
		} else {
			line.byQueue[queue], line.turns = woken[1:], append(line.turns, queue)
		}
		w.isWoken = false
		if !w.isOver {
			return w
		}
	}
	return nil
}

// close rejects all queries, whose nodes then ask the next leader.
func (all *waits) close() {
	all.mu.Lock()
	all.closed = true
	var held []*Wait
	for _, some := range all.bySubject {
		held = append(held, some...)
	}
	all.mu.Unlock()
	for _, w := range held {
		if all.remove(w) {
			w.Respond(nil, NotLeader("the leader changed"))
		}
	}
}
