package stream

import (
	"context"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// vigil is the state with which a link leaves a silent node in time for the leases of its workers (sdk/stream.md#a-silent-node).
type vigil struct {
	probed    bool               // since the latest frame
	endSearch context.CancelFunc // nil: no search for another node is under way

	// A link that has replaced another one waits longer at first, in case its own writes have caused the silence.
	slack      time.Duration
	slackUntil time.Time
}

// ReactWithin makes all links react to silence in steps of at most this time.
func (s *Session) ReactWithin(step time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.step == 0 || step < s.step {
		s.step = step
	}
}

// Step returns the shortest time that ReactWithin has got, or 0.
func (s *Session) Step() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.step
}

// hear records that the node is not silent. The caller holds the mutex.
func (l *Link) hear() {
	if l.silent, l.probed = 0, false; l.endSearch != nil {
		l.endSearch()
		l.endSearch = nil
	}
}

// checkSilence first asks for a response that needs neither a disk nor the leader, and then looks for another node. The caller holds
// the mutex.
func (l *Link) checkSilence() {
	step := l.s.step
	if step == 0 || l.silent < step || !l.owesResult() {
		return
	}
	if !l.probed && !l.retired {
		l.probed = true
		l.probe()
	}
	limit := 2 * step
	if time.Now().Before(l.slackUntil) {
		limit = l.slack
	}
	if l.silent >= limit && l.endSearch == nil {
		var ctx context.Context
		ctx, l.endSearch = context.WithCancel(context.Background())
		l.leaveNode()
		go l.replace(ctx, step, 2*limit)
	}
}

// probe asks the node for a frame. The caller holds the mutex.
func (l *Link) probe() {
	l.add(&Request{Action: heartbeat, number: l.s.nextNumber(false), Done: func(*Request) {}})
}

// replace ends l as soon as another connection is open, unless ctx ends first.
func (l *Link) replace(ctx context.Context, step, slack time.Duration) {
	s := l.s
	next, err := s.Dial(ctx, s, "")
	for ; err != nil; next, err = s.Dial(ctx, s, "") {
		if !retry.Sleep(ctx, step) {
			return
		}
	}
	s.mu.Lock()
	isSilent := ctx.Err() == nil
	if isSilent {
		l.retire()
	}
	if isSilent && s.link == nil && s.dialing == nil {
		s.link, next.slack, next.slackUntil = next, slack, time.Now().Add(3*slack)
		next.start()
	} else {
		go next.Discard()
	}
	s.mu.Unlock()
	if isSilent {
		l.end(os.ErrDeadlineExceeded)
	}
}

// frameReader notes that a part of a frame has arrived. A large frame on a slow network is no silence.
type frameReader struct {
	io.Reader
	arrived atomic.Bool
}

func (r *frameReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b[:min(len(b), 32<<10)]) // the library fills all of b
	r.arrived.Store(err == nil)
	return n, err
}

// A call that ends before its result may have met a frozen node, so the next calls use HTTP at the next address. The link stays, because
// workers and other waits share it. Its next frame brings the calls back, and without one, the watchdog ends it.

// suspect records that a call has ended before its result. The caller holds the mutex.
func (l *Link) suspect() {
	l.abandoned = true
	if l.leaveNode(); l.s.Forced && len(l.s.Bases) > 1 && len(l.subscriptions) == 0 {
		l.retire()
	}
}

// hasDetour reports whether calls can use HTTP at another address.
func (s *Session) hasDetour() bool { return !s.Forced && len(s.Bases) > 1 }

// avoids reports whether a write should use HTTP. Those of a worker stay with its subscription. The caller holds the mutex.
func (r *Request) avoids(l *Link) bool {
	return l.abandoned && l.s.hasDetour() && !r.Doubt && (r.Action == sendMessage || len(l.subscriptions) == 0)
}

// IsSuspect reports whether a wait should use HTTP.
func (s *Session) IsSuspect() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasDetour() && (s.link != nil && s.link.abandoned || s.dialing != nil && s.dialing.abandoned)
}
