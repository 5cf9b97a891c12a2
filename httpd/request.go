package httpd

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/internal/input"
)

const (
	// requestTime limits how long the cluster may take for a request. The wait of a long poll comes
	// on top.
	requestTime = 4 * time.Second
	// maxRequestIDBytes limits the X-Request-Id of a client.
	maxRequestIDBytes = 128
)

// request is an HTTP request and what its handler adds to the response.
type request struct {
	http   *http.Request
	ctx    context.Context     // ends when the client disconnects; carries the request ID to other nodes
	writer http.ResponseWriter // only for deadlines; respond.go writes the response
	id     string
	params gin.Params  // still escaped: see param
	queue  string      // {name} in the path
	body   []byte      // valid until the handler returns
	held   heldMemory  // memory for the response; reply releases it
	caller auth.Caller // who sent it
	action string      // of a message request or an SQS request

	signature *auth.Signature // of an SQS request; nil: none, or it need not be checked

	replayed bool   // this is the stored response to an earlier request
	ignored  string // header Ignored-Fields; empty: none
	warning  string // field of the response about ignored fields or contradicting settings; empty: none

	tooNew []string // fields that were removed from the body, because the cluster is not upgraded yet

	endLongList func() // lets the next long list start; nil: this is not one

	received *fsmpb.ReceiveResult // the messages of the response
	lease    cluster.Lease        // of these messages
}

// param returns a parameter of the path, or an empty string if its escapes are invalid. It can
// contain any bytes.
func (r *request) param(name string) string {
	value, err := url.PathUnescape(r.params.ByName(name))
	if err != nil {
		return ""
	}
	return value
}

// identified sets who sent the request, and returns err.
func (r *request) identified(by auth.Caller, err error) error {
	r.caller = by
	r.caller.Request, r.caller.RequestID = r.http, r.id
	return err
}

// serve returns the handler of a route. It measures and logs each request.
func (s *Server) serve(rt *route) gin.HandlerFunc {
	measure := s.metrics.ofRoute(rt.path, s.actionsOf(rt))
	ofAPI := strings.HasPrefix(rt.path, "/v1/")
	return func(c *gin.Context) {
		started := time.Now()
		s.metrics.inFlight.Inc()
		defer s.metrics.inFlight.Dec()
		r := &request{http: c.Request, writer: c.Writer, params: c.Params, id: requestID(c.Request.Header), caller: s.auth.Anonymous()}
		r.ctx, r.queue = cluster.WithRequestID(c.Request.Context(), r.id), r.param("name")
		c.Writer.Header()["X-Request-Id"] = []string{r.id}
		if ofAPI { // responses can contain secrets, and reads must be current
			c.Writer.Header()["Cache-Control"] = []string{"no-store"}
		}
		value, err := s.run(rt, r)
		if err != nil {
			discardBody(r)
		}
		a, err := s.reply(c.Writer, rt, r, value, err)
		measure.observe(r.http.Method, r.action, a.status, time.Since(started))
		s.metrics.responded(r, err, a)
		s.logRequest(r, a.status, err, started)
	}
}

// run checks a request and calls its handler. A panic ends only the request.
func (s *Server) run(rt *route, r *request) (value any, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &fsm.Error{Code: codeInternal, Unknown: true, Cause: fmt.Errorf("panic: %v\n%s", p, debug.Stack())}
		}
	}()
	if err := s.checkConnection(rt, r); err != nil {
		return nil, err
	}
	if s.standby && !worksOnStandby(rt) {
		return nil, &fsm.Error{Code: cluster.CodeStandby}
	}
	if rt.kind == write {
		checked := r.http
		if rt.access == signed { // SQS clients can also write with GET
			post := *r.http
			post.Method = http.MethodPost
			checked = &post
		}
		if err := s.crossOrigin.Check(checked); err != nil {
			return nil, &fsm.Error{Code: codeForeignPage, Cause: err}
		}
	}
	switch {
	case rt.access == public, rt.access == adminOrLocal && auth.HasLocalSecret(r.http):
	case rt.access == signed:
		var by auth.Caller
		by, r.signature, err = s.auth.IdentifySigned(r.ctx, r.http)
		err = r.identified(by, err)
	case rt.access == browser:
		s.identifyBrowser(r)
	case rt.access == userHere:
		err = r.identified(s.auth.IdentifyWithoutLeader(r.ctx, r.http, nil))
	default:
		err = r.identified(s.auth.Identify(r.ctx, r.http))
	}
	if err != nil {
		return nil, err
	}
	if rt.kind == read && r.caller.ID != 0 {
		if err := s.beginPoll(r); err != nil {
			return nil, err
		}
		defer s.polls.release(r.caller.ID, 1)
	}
	if rt.kind == write {
		b := s.buffers.get()
		defer s.buffers.put(b)
		held, err := s.readBody(rt, r, b)
		defer held.release()
		if err != nil {
			return nil, err
		}
	}
	if rt.access == signed {
		if err := r.signature.Check(r.http, r.body, s.node.Now()); err != nil {
			return nil, err
		}
	} else {
		r.body = bytes.TrimPrefix(r.body, []byte(input.ByteOrderMark))
	}
	ctx, cancel := context.WithTimeout(r.ctx, requestTime)
	defer cancel()
	return rt.handler(s, ctx, r)
}

// requestID returns the client's X-Request-Id if it is safe in logs, or a new ID.
func requestID(h http.Header) string {
	if id := h.Get("X-Request-Id"); id != "" && len(id) <= maxRequestIDBytes && isWord(id, "-_.") {
		return id
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], rand.Uint64())
	binary.BigEndian.PutUint64(b[8:], rand.Uint64())
	return hex.EncodeToString(b[:])
}

// logRequest logs errors of the cluster and of this node. Their number is limited, because clients
// can cause some of them. Other requests appear only at debug level.
func (s *Server) logRequest(r *request, status int, err error, started time.Time) {
	if err == nil && !s.logger.IsDebug() {
		return
	}
	args := []any{"method", r.http.Method, "path", clip(r.http.URL.Path), "status", status, "request_id", r.id,
		"duration", time.Since(started)}
	if err != nil {
		args = append(args, "error", err)
	}
	clientGone := r.ctx.Err() != nil
	logged := fsm.HasCode(err, auth.CodeIssuerUnavailable) // by auth, with a lower limit
	if err != nil && status >= http.StatusInternalServerError && !clientGone && !logged {
		limit := &s.rejections
		if status == http.StatusInternalServerError {
			limit = &s.faults
		}
		ok, skipped := limit.Pass(time.Now())
		if skipped > 0 {
			args = append(args, "omitted_messages", skipped)
		}
		if ok {
			s.logger.Error("request failed", args...)
		}
		return
	}
	s.logger.Debug("request", args...)
}
