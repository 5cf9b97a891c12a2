package client

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// Protocol says how a Client sends, deletes and returns single messages, and waits for jobs. Work always gets its
// jobs over the stream. All other calls are HTTP requests.
type Protocol int

const (
	// Automatic uses the stream, and HTTP while there is none. With Config.Transport, it uses only HTTP.
	Automatic Protocol = iota
	// OnlyHTTP opens a stream only for the jobs of Work.
	OnlyHTTP
	// OnlyStream makes calls wait for the stream, and fail without one.
	OnlyStream
)

const (
	streamProtocol = "fastqueue.v1"
	// maxOpenNumbers is how far a number can be above the lowest open one.
	maxOpenNumbers = 16_384

	// After a failed attempt to connect, calls use HTTP for this long.
	afterFailure = time.Second
	afterRefusal = time.Minute // by a proxy
)

// streams keeps one WebSocket to the cluster (docs/stream.md), and the session that numbers the writes on it and on later ones.
type streams struct {
	c       *Client
	session string
	forced  bool

	// mu also guards the links and their operations. It comes before the mutex of a worker.
	mu        sync.Mutex
	link      *link    // for new operations; nil: none
	dialing   *dialing // nil: no attempt to connect is under way
	notBefore time.Time
	used      bool   // there has been a call
	lowest    uint64 // lowest open or unused number
	closed    []bool // whether lowest, lowest+1 and so on are closed

	// repeats has the sends of broken links that are not queued again yet, each with a function that ends its pause.
	repeats map[*request]context.CancelCauseFunc

	step    time.Duration // a part of the shortest lease of any worker so far; 0: there was none
	workers int
	more    *streams // for the workers beyond maxStreamWorkers; nil: none
}

// dialing is one attempt to connect to each node.
type dialing struct {
	done chan struct{}
	link *link
	err  error

	first     uint32 // index of the address with which it begins
	abandoned bool   // a call has ended while it waited for this
	unwanted  bool   // Close was called after the last call
}

func newStreams(c *Client, forced bool) *streams {
	return &streams{c: c, session: rand.Text(), forced: forced, lowest: 1}
}

// nextNumber returns a new number. That of a write is open until closeNumber. The caller holds mu.
func (s *streams) nextNumber(isWrite bool) uint64 {
	number := s.lowest + uint64(len(s.closed))
	if s.closed = append(s.closed, false); !isWrite {
		s.closeNumber(number)
	}
	return number
}

// closeNumber records that a write will not be sent again. The caller holds mu.
func (s *streams) closeNumber(number uint64) {
	s.closed[number-s.lowest] = true
	for len(s.closed) > 0 && s.closed[0] {
		s.closed = s.closed[1:]
		s.lowest++
	}
}

// connectSoon connects in the background, but not for the first call, which is the only one of many programs. The caller holds mu.
func (s *streams) connectSoon() {
	if s.used && s.dialing == nil && time.Now().After(s.notBefore) {
		s.beginDialing()
	}
	s.used = true
}

// connect returns the link, and connects if there is none.
func (s *streams) connect(ctx context.Context) (*link, error) {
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
		return d.link, copyOf(d.err)
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		d.abandoned = true
		s.c.current.CompareAndSwap(d.first, (d.first+1)%uint32(len(s.c.bases)))
		return nil, endedEarly(ctx)
	}
}

// endedEarly is the error of a call whose context has ended before anything was sent.
func endedEarly(ctx context.Context) *Error {
	return &Error{Detail: "the call ended before its request began", Outcome: NotApplied, Err: ctx.Err()}
}

// mayConnect reports whether the pause after a failed attempt is over.
func (s *streams) mayConnect() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forced || s.link != nil || time.Now().After(s.notBefore)
}

// beginDialing starts an attempt to connect. The caller holds mu.
func (s *streams) beginDialing() {
	d := &dialing{done: make(chan struct{}), first: s.c.current.Load()}
	s.dialing = d
	go func() {
		defer close(d.done)
		d.link, d.err = s.dialAsUser(context.Background())
		if e, ok := errors.AsType[*Error](d.err); ok {
			e.Outcome = NotApplied // also if that of a login is unknown
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		switch s.dialing, s.link = nil, d.link; {
		case d.err == nil:
			if d.link.start(); d.unwanted {
				d.link.retire()
			}
		case isRefusal(d.err):
			s.notBefore = time.Now().Add(afterRefusal)
		default:
			s.notBefore = time.Now().Add(afterFailure)
		}
	}()
}

// dialAsUser connects with the credentials of the session, and once more with a new token if the old one is rejected.
func (s *streams) dialAsUser(ctx context.Context) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, s.c.timeout*time.Duration(2*len(s.c.bases)))
	defer cancel()
	token, err := s.c.Token(ctx)
	if err != nil {
		return nil, err
	}
	l, err := s.dialNodes(ctx, token)
	if !isUnauthorized(err) || s.c.sessions.fixed {
		return l, err
	}
	if token, err = s.c.renewAfter(ctx, token, err); err != nil {
		return nil, err
	}
	return s.dialNodes(ctx, token)
}

// dialNodes tries each node, beginning with the one that responded last.
func (s *streams) dialNodes(ctx context.Context, token string) (*link, error) {
	type result struct {
		link *link
		err  *Error
	}
	s.mu.Lock()
	first, nodes, step := s.c.current.Load(), len(s.c.bases), s.step
	s.mu.Unlock()
	attempts := overlap[result]{
		first: step, step: step, least: nodes, most: nodes + extraAttempts,
		attempt: func(i int) result {
			l, err := s.dial(ctx, uint32((int(first)+i)%nodes), token)
			return result{l, err}
		},
		decides: func(r result) bool { return r.err == nil || isUnauthorized(r.err) },
		discard: func(r result) {
			if r.err == nil {
				_ = r.link.ws.CloseNow()
			}
		},
	}
	var failed []*Error
	for _, r := range attempts.run() {
		if r.err == nil {
			s.c.current.CompareAndSwap(first, r.link.node)
			return r.link, nil
		}
		if attempts.decides(r) {
			return nil, r.err
		}
		failed = append(failed, r.err)
	}
	return nil, mostUseful(failed)
}

// dial connects to a node and reads its first frame.
func (s *streams) dial(ctx context.Context, node uint32, token string) (*link, *Error) {
	ctx, cancel := context.WithTimeout(ctx, s.c.timeout)
	defer cancel()
	id, asked, features := rand.Text(), time.Now(), s.c.features+", "+rawframe.Feature
	ws, response, err := websocket.Dial(ctx, s.c.bases[node]+"/stream?session="+s.session, &websocket.DialOptions{
		HTTPClient: s.c.http, Subprotocols: []string{streamProtocol},
		HTTPHeader: http.Header{"Authorization": {bearer(token)}, "X-Request-Id": {id}, featuresHeader: {features}},
	})
	if err != nil && response == nil {
		return nil, networkError(err, id)
	}
	if err != nil {
		body, _ := io.ReadAll(response.Body) // a copy of its beginning
		if response.StatusCode < 300 {
			return nil, s.c.foreignError(response, "it does not upgrade to a WebSocket")
		}
		to, _ := url.Parse(s.c.bases[node]) // New has checked it
		return nil, s.c.failure(to, response, body)
	}
	s.c.noteNode()
	ws.SetReadLimit(maxResponseBytes)
	l := newLink(s, ws, node, id)
	l.as = &identity{token: token, caller: callerOf(token)}
	var hello nodeFrame
	if err := l.readFrame(ctx, &hello); err != nil {
		_ = ws.CloseNow()
		return nil, networkError(err, id)
	}
	l.time, l.clock = hello.Time, linkClock{asked, hello.Time}
	if hello.RawBodies {
		l.raw = &rawframe.Writer[string]{}
	}
	return l, nil
}

// closeIdle closes the connection if nothing is under way.
func (s *streams) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.link; l != nil && l.isIdle() {
		l.retire()
	}
	if s.dialing != nil {
		s.dialing.unwanted = true
	}
	if s.more != nil {
		s.more.closeIdle()
	}
}
