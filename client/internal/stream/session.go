package stream

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxOpenNumbers is how far a number can be above the lowest open one.
	maxOpenNumbers = 16_384

	// After a failed attempt to connect, calls use HTTP for this long.
	afterFailure = time.Second
	afterRefusal = time.Minute // by a proxy
)

// Config is what a Session needs from its client.
type Config struct {
	Bases   []string       // the addresses of the nodes, with /v1
	Current *atomic.Uint32 // the index of the address to try first, which HTTP requests share
	Timeout time.Duration  // how long a node may take to respond
	Forced  bool           // calls wait for a link, instead of using HTTP

	// Dial connects to any node, and calls Open. An empty token means the present credential.
	Dial func(ctx context.Context, s *Session, token string) (*Link, error)
	// IsRefusal reports whether an error of Dial means that the address offers no stream.
	IsRefusal func(error) bool
}

// Session keeps one link to the cluster, and numbers the writes on it and on later ones.
type Session struct {
	Config
	ID string

	// mu also guards the links and their operations. It comes before the mutex of a worker.
	mu        sync.Mutex
	link      *Link    // for new operations; nil: none
	dialing   *dialing // nil: no attempt to connect is under way
	notBefore time.Time
	used      bool   // there has been a call
	lowest    uint64 // lowest open or unused number
	closed    []bool // whether lowest, lowest+1 and so on are closed

	// repeats has the sends of broken links that are not queued again yet, each with a function that ends its pause.
	repeats map[*Request]context.CancelCauseFunc

	step    time.Duration // a part of the shortest lease of any worker so far; 0: there was none
	workers int
	more    *Session // for the workers beyond maxStreamWorkers; nil: none
}

// dialing is one attempt to connect to each node.
type dialing struct {
	done chan struct{}
	link *Link
	err  error

	first     uint32 // index of the address with which it begins
	abandoned bool   // a call has ended while it waited for this
	unwanted  bool   // Close was called after the last call
}

// NewSession returns a session. It does not connect.
func NewSession(c Config) *Session { return &Session{Config: c, ID: rand.Text(), lowest: 1} }

// nextNumber returns a new number. That of a write is open until closeNumber. The caller holds mu.
func (s *Session) nextNumber(isWrite bool) uint64 {
	number := s.lowest + uint64(len(s.closed))
	if s.closed = append(s.closed, false); !isWrite {
		s.closeNumber(number)
	}
	return number
}

// closeNumber records that a write will not be sent again. The caller holds mu.
func (s *Session) closeNumber(number uint64) {
	s.closed[number-s.lowest] = true
	for len(s.closed) > 0 && s.closed[0] {
		s.closed = s.closed[1:]
		s.lowest++
	}
}

// connectSoon connects in the background, but not for the first call, which is the only one of many programs. The caller holds mu.
func (s *Session) connectSoon() {
	if s.used && s.dialing == nil && time.Now().After(s.notBefore) {
		s.beginDialing()
	}
	s.used = true
}

// Connect returns the link, and connects if there is none. Concurrent callers share an error of Dial.
func (s *Session) Connect(ctx context.Context) (*Link, error) {
	s.mu.Lock()
	l := s.link
	if l == nil && s.dialing == nil {
		s.beginDialing()
	}
	d := s.dialing
	if d != nil {
		d.unwanted = false
	}
	s.mu.Unlock()
	if l != nil {
		return l, nil
	}
	select {
	case <-d.done:
		return d.link, d.err
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		d.abandoned = true
		s.Current.CompareAndSwap(d.first, (d.first+1)%uint32(len(s.Bases)))
		return nil, ctx.Err()
	}
}

// MayConnect reports whether the pause after a failed attempt is over.
func (s *Session) MayConnect() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Forced || s.link != nil || time.Now().After(s.notBefore)
}

// beginDialing starts an attempt to connect. The caller holds mu.
func (s *Session) beginDialing() {
	d := &dialing{done: make(chan struct{}), first: s.Current.Load()}
	s.dialing = d
	go func() {
		defer close(d.done)
		d.link, d.err = s.Dial(context.Background(), s, "")
		s.mu.Lock()
		defer s.mu.Unlock()
		switch s.dialing, s.link = nil, d.link; {
		case d.err == nil:
			if d.link.start(); d.unwanted {
				d.link.retire()
			}
		case s.IsRefusal(d.err):
			s.notBefore = time.Now().Add(afterRefusal)
		default:
			s.notBefore = time.Now().Add(afterFailure)
		}
	}()
}

// CloseIdle closes the connection if nothing is under way.
func (s *Session) CloseIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.link; l != nil && l.isIdle() {
		l.retire()
	}
	if s.dialing != nil {
		s.dialing.unwanted = true
	}
	if s.more != nil {
		s.more.CloseIdle()
	}
}

// maxStreamWorkers is how many workers subscribe on one connection. A node allows 1,000.
const maxStreamWorkers = 500

// Join returns the session for the subscriptions of a worker, which must call Leave. All writes use the first one.
func (s *Session) Join() *Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.workers < maxStreamWorkers {
		s.workers++
		return s
	}
	if s.more == nil {
		s.more = NewSession(s.Config)
	}
	return s.more.Join()
}

// Leave undoes Join.
func (s *Session) Leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workers--
}
