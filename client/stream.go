package client

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client/internal/dial"
	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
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

const streamProtocol = "fastqueue.v1"

func (c *Client) newStreamSession(isForced bool) *stream.Session {
	return stream.NewSession(stream.Config{
		Bases: c.bases, Current: &c.current, Timeout: c.timeout, Forced: isForced, Dial: c.dialStream, IsRefusal: isRefusal,
	})
}

// dialStream implements stream.Config.Dial.
func (c *Client) dialStream(ctx context.Context, s *stream.Session, token string) (*stream.Link, error) {
	if token != "" {
		return c.dialNodes(ctx, s, token)
	}
	l, err := c.dialAsUser(ctx, s)
	if e, ok := errors.AsType[*Error](err); ok {
		e.Outcome = NotApplied // also if that of a login is unknown
	}
	return l, err
}

// dialAsUser connects with the credentials of the session, and once more with a new token if the old one is rejected.
func (c *Client) dialAsUser(ctx context.Context, s *stream.Session) (*stream.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout*time.Duration(2*len(c.bases)))
	defer cancel()
	token, err := c.Token(ctx)
	if err != nil {
		return nil, err
	}
	l, err := c.dialNodes(ctx, s, token)
	if !isUnauthorized(err) || c.sessions.fixed {
		return l, err
	}
	if token, err = c.renewAfter(ctx, token, err); err != nil {
		return nil, err
	}
	return c.dialNodes(ctx, s, token)
}

// dialNodes tries each node, beginning with the one that responded last.
func (c *Client) dialNodes(ctx context.Context, s *stream.Session, token string) (*stream.Link, error) {
	type result struct {
		link *stream.Link
		node uint32
		err  *Error
	}
	first, nodes, step := c.current.Load(), len(c.bases), s.Step()
	attempts := retry.Overlap[result]{
		First: step, Step: step, Stagger: dial.Step, Least: nodes, Most: nodes + extraAttempts,
		Attempt: func(i int) result {
			node := uint32((int(first) + i) % nodes)
			l, err := c.dial(ctx, s, node, token)
			return result{l, node, err}
		},
		Decides: func(r result) bool { return r.err == nil || isUnauthorized(r.err) },
		Discard: func(r result) {
			if r.err == nil {
				r.link.Discard()
			}
		},
	}
	var failed []*Error
	for _, r := range attempts.Run() {
		if r.err == nil {
			c.current.CompareAndSwap(first, r.node)
			return r.link, nil
		}
		if attempts.Decides(r) {
			return nil, r.err
		}
		failed = append(failed, r.err)
	}
	return nil, mostUseful(failed)
}

// dial connects to a node and reads its first frame.
func (c *Client) dial(ctx context.Context, s *stream.Session, node uint32, token string) (*stream.Link, *Error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	id, asked, features := rand.Text(), time.Now(), c.features+", "+rawframe.Feature
	ws, response, err := websocket.Dial(ctx, c.bases[node]+"/stream?session="+s.ID, &websocket.DialOptions{
		HTTPClient: c.http, Subprotocols: []string{streamProtocol},
		HTTPHeader: http.Header{"Authorization": {bearer(token)}, "X-Request-Id": {id}, featuresHeader: {features}},
	})
	if err != nil && response == nil {
		return nil, networkError(err, id)
	}
	if err != nil {
		body, _ := io.ReadAll(response.Body) // a copy of its beginning
		if response.StatusCode < 300 {
			return nil, c.foreignError(response, "it does not upgrade to a WebSocket")
		}
		to, _ := url.Parse(c.bases[node]) // New has checked it
		return nil, c.failure(to, response, body)
	}
	c.noteNode()
	ws.SetReadLimit(maxResponseBytes)
	l, err := s.Open(ctx, ws, stream.Handshake{Node: node, RequestID: id, Token: token, Caller: callerOf(token), Began: asked})
	if err != nil {
		return nil, networkError(err, id)
	}
	return l, nil
}

// streamError turns an error of package stream into one that the caller can change. err can be nil.
func streamError(ctx context.Context, err error) error {
	if failed, ok := err.(*stream.Error); ok {
		e := responseError(failed.Status, nil, &failed.Problem)
		e.RetryAfter, e.Err = time.Duration(failed.RetryAfterSeconds)*time.Second, failed.Cause
		return e
	}
	if err != nil && err == ctx.Err() {
		return endedEarly(ctx)
	}
	return copyOf(err)
}
