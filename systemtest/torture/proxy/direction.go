package proxy

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// direction handles the requests or the responses of all connections.
type direction struct {
	flow flow

	mu        sync.Mutex
	rule      Rule
	changed   chan struct{} // closed when rule changes
	busyUntil time.Time     // when the limited link is free again
	random    *rand.Rand
}

func newDirection(seed, stream uint64) *direction {
	return &direction{changed: make(chan struct{}), random: rand.New(rand.NewPCG(seed, stream))}
}

func (l *direction) set(r Rule) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r == l.rule { // keep the reserved times of waiting chunks
		return
	}
	l.rule, l.busyUntil = r, time.Time{}
	close(l.changed)
	l.changed = make(chan struct{})
}

// current returns the rule and a channel that is closed when it changes.
func (l *direction) current() (Rule, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rule, l.changed
}

// chunk is the result of one read: some bytes, or the end of the stream.
type chunk struct {
	bytes          []byte
	end            ending
	arrived        time.Time
	jitterFraction float64 // share of the maximum Jitter
}

// ending describes how a stream ended.
type ending int

const (
	goesOn   ending = iota
	finished        // closed normally
	broken          // connection reset
)

func (l *direction) newChunk(b []byte, end ending) chunk {
	l.mu.Lock()
	defer l.mu.Unlock()
	return chunk{bytes: b, end: end, arrived: time.Now(), jitterFraction: l.random.Float64()}
}

// fate is what happens to a chunk.
type fate int

const (
	deliver fate = iota
	swallow
	forget // the connection is closed
)

// decide waits as long as the current rules demand and returns what to do with c.
func (l *direction) decide(c chunk, done <-chan struct{}) fate {
	var delayed, held, paced bool
	var free time.Time
	for {
		rule, changed := l.current()
		var until time.Time // zero waits for the next rule
		switch due := c.arrived.Add(rule.Delay + time.Duration(c.jitterFraction*float64(rule.Jitter))); {
		case rule.Drop:
			return swallow
		case rule.Hold:
			held = count(&l.flow.held, len(c.bytes), held)
		case time.Now().Before(due):
			until = due
			delayed = count(&l.flow.delayed, len(c.bytes), delayed)
		case rule.BytesPerSecond > 0:
			if !paced {
				free, paced = l.reserve(len(c.bytes), rule.BytesPerSecond), true
			}
			if !time.Now().Before(free) {
				return deliver
			}
			until = free
			delayed = count(&l.flow.delayed, len(c.bytes), delayed)
		default:
			return deliver
		}
		switch wait(until, changed, done) {
		case endDone:
			return forget
		case endChanged:
			paced = false
		}
	}
}

// reserve reserves the limited link for n bytes and returns when they arrive.
func (l *direction) reserve(n, bytesPerSecond int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.busyUntil.Before(now) {
		l.busyUntil = now
	}
	l.busyUntil = l.busyUntil.Add(time.Duration(float64(n) / float64(bytesPerSecond) * float64(time.Second)))
	return l.busyUntil
}

// opens waits until the rule allows data. It returns false if the connection is closed.
func (l *direction) opens(done <-chan struct{}) bool {
	for {
		rule, changed := l.current()
		if !rule.stops() {
			return true
		}
		if wait(time.Time{}, changed, done) == endDone {
			return false
		}
	}
}

// count adds n to c unless before is true. It always returns true.
func count(c *atomic.Uint64, n int, before bool) bool {
	if !before {
		c.Add(uint64(n))
	}
	return true
}

// waitEnd is the reason why a wait ended.
type waitEnd int

const (
	endTime waitEnd = iota
	endChanged
	endDone
)

// wait waits until the given time, a new rule, or the end of the connection. A zero time never
// comes.
func wait(until time.Time, changed, done <-chan struct{}) waitEnd {
	var due <-chan time.Time
	if !until.IsZero() {
		t := time.NewTimer(time.Until(until))
		defer t.Stop()
		due = t.C
	}
	select {
	case <-due:
		return endTime
	case <-changed:
		return endChanged
	case <-done:
		return endDone
	}
}
