package httpd

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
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
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/traffic"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// maxRequestIDBytes limits the X-Request-Id of a client.
const maxRequestIDBytes = 128

// request is an HTTP request and what its handler adds to the response.
type request struct {
	http      *http.Request
	ctx       context.Context     // ends when the client disconnects; carries the request ID to other nodes
	writer    http.ResponseWriter // only for deadlines; respond.go writes the response
	id        string
	params    gin.Params       // still escaped: see param
	queue     string           // {name} in the path
	body      []byte           // valid until the handler returns
	held      quota.HeldMemory // memory for the response; reply releases it
	caller    auth.Caller      // who sent it
	cookieErr error            // why the login cookie of the console gave no caller
	action    string           // of a message request or an SQS request

	signature *auth.Signature // of an SQS request; nil: none, or it need not be checked

	connection quota.Holding // taken by beginPoll, until the handler returns

	replayed bool   // this is the stored response to an earlier request
	ignored  string // header Ignored-Fields; empty: none
	warning  string // field of the response about ignored fields or contradicting settings; empty: none

	// For the counts of the caller:
	isCounted       bool
	bodyBytes       int64 // including discarded ones
	hasRejectedSend bool
	isAbandoned     bool // the client left before the response, as one that stops a long poll does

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
	measure := s.metrics.OfRoute(rt.path, s.actionsOf(rt))
	ofAPI := strings.HasPrefix(rt.path, "/v1/")
	return func(c *gin.Context) {
		started := time.Now()
		s.metrics.InFlight.Inc()
		defer s.metrics.InFlight.Dec()
		r := &request{http: c.Request, writer: c.Writer, params: c.Params, id: requestID(c.Request.Header), caller: s.auth.Anonymous()}
		r.ctx, r.queue = cluster.WithRequestID(c.Request.Context(), r.id), r.param("name")
		c.Writer.Header()["X-Request-Id"] = []string{r.id}
		if ofAPI { // responses can contain secrets, and reads must be current
			c.Writer.Header()["Cache-Control"] = []string{"no-store"}
		}
		value, err := s.run(rt, r)
		r.isAbandoned = r.ctx.Err() != nil
		if err != nil {
			discardBody(r)
		}
		a, err := s.reply(c.Writer, rt, r, value, err)
		measure.Observe(r.http.Method, r.action, a.status, time.Since(started))
		s.countResponse(r, err, a)
		s.countOutcome(r, a.status)
		s.logRequest(r, a.status, err, started)
		r.body, r.received = nil, nil // the runtime keeps stopped timers for a while, and their contexts point to r
	}
}

// run checks a request and calls its handler. A panic ends only the request.
func (s *Server) run(rt *route, r *request) (value any, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &fsm.Error{Code: auth.CodeInternal, Unknown: true, Cause: fmt.Errorf("panic: %v\n%s", p, debug.Stack())}
		}
	}()
	defer r.connection.Release()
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
			return nil, &fsm.Error{Code: apierror.CodeForeignPage, Cause: err}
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
	r.isCounted = r.caller.Method != auth.ByNothing
	s.metrics.CountCaller(&r.caller, traffic.Counts{Requests: 1})
	if err != nil {
		return nil, err
	}
	if rt.kind == read && r.caller.ID != 0 {
		place, err := s.beginRead(r)
		if err != nil {
			return nil, err
		}
		defer place.Release()
	}
	if rt.kind == write {
		b := s.buffers.Get()
		defer s.buffers.Put(b)
		held, err := s.readBody(rt, r, b)
		defer held.Release()
		r.bodyBytes = int64(b.Len())
		if err != nil {
			return nil, err
		}
	}
	if rt.access == signed {
		if err := r.signature.Check(r.http, r.body, s.realTime()); err != nil {
			return nil, err
		}
	} else {
		r.body = bytes.TrimPrefix(r.body, []byte(input.ByteOrderMark))
	}
	ctx, cancel := context.WithTimeout(r.ctx, wire.RequestTime)
	defer cancel()
	return rt.handler(s, ctx, r)
}

// requestID returns the client's X-Request-Id if it is safe in logs, or a new ID.
func requestID(h http.Header) string {
	if id := h.Get("X-Request-Id"); id != "" && len(id) <= maxRequestIDBytes && decode.IsWord(id, "-_.") {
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
	args := []any{"method", r.http.Method, "path", decode.Clip(r.http.URL.Path), "status", status, "request_id", r.id,
		"duration", time.Since(started)}
	if r.isCounted {
		args = append(args, "caller", s.metrics.Callers.Name(r.caller.ID))
	}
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

// maxBodyOf returns the limit for the body of a request.
func maxBodyOf(rt *route, r *request) int64 {
	switch {
	case r.caller.ID == 0:
		return wire.MaxPublicBodyBytes
	case rt.path == messagePath, rt.path == sqsPath, rt.path == deploymentsPath, rt.access == browser:
		return wire.MaxBodyBytes
	}
	return wire.MaxSmallBodyBytes
}

// readBody reads the body into b. The caller must release held when it no longer uses the body,
// even after an error.
func (s *Server) readBody(rt *route, r *request, b *bytes.Buffer) (held *quota.Holding, err error) {
	held = &quota.Holding{Quota: s.bodies, User: r.caller.ID}
	if e := r.http.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return held, &fsm.Error{Code: apierror.CodeUnsupportedEncoding, Detail: "The body must not be compressed: send it without Content-Encoding."}
	}
	limit := maxBodyOf(rt, r)
	if err := wire.ReadInto(b, r.http.Body, r.http.ContentLength, limit, held); err != nil {
		return held, wire.BodyError(err, limit, s.bodies)
	}
	r.body = b.Bytes()
	if len(r.body) <= wire.FreeBodyBytes {
		return held, nil
	}
	fields := wire.CountFields(r.body)
	if fields > wire.MaxBodyFields {
		return held, &fsm.Error{Code: fsm.CodeInvalid, Detail: fmt.Sprintf("The body must have at most %d fields, those of inner objects included.", wire.MaxBodyFields)}
	}
	if !held.Grow(held.N + int64(fields)*wire.FieldBytes) {
		return held, wire.BodyError(wire.ErrBodiesFull, limit, s.bodies)
	}
	return held, nil
}

// discardBody reads the rest of a rejected request, because many clients send everything before
// they read the response. Otherwise they would only see a broken connection.
func discardBody(r *request) {
	if r.http.Header.Get("Expect") != "" || r.http.ContentLength > wire.MaxDiscardBytes {
		return // the connection closes after the response
	}
	// The response will get the same error from the connection.
	n, _ := io.CopyN(io.Discard, r.http.Body, wire.MaxDiscardBytes)
	r.bodyBytes += n
}

// countResponse counts the errors and the credential of a request. verify counts passwords.
func (s *Server) countResponse(r *request, err error, a response) {
	if r.caller.Method != auth.ByNothing && a.status != http.StatusServiceUnavailable {
		s.metrics.Attempted(r.caller.Method, a.status != http.StatusUnauthorized && !(r.caller.Method == auth.ByLocalSecret && a.status == http.StatusForbidden))
	}
	if err == nil {
		return
	}
	if body, ok := a.value.(apierror.Body); ok && body.Outcome == apierror.OutcomeUnknown {
		s.metrics.Unknown.Inc()
	}
	if e, ok := errors.AsType[*fsm.Error](err); ok {
		s.metrics.CountRejection(r.caller.Method, e)
	}
}

// checkConnection rejects requests of other machines that are not encrypted, or that lack a client
// certificate if the node wants one.
func (s *Server) checkConnection(rt *route, r *request) error {
	encrypted := r.http.TLS != nil
	switch {
	case rt.path == "/livez", rt.path == "/readyz", rt.path == "/metrics" && s.metricsOpen:
	case !encrypted && s.plainHTTP:
	case encrypted && (!s.certificate.wantsClientCertificates() || len(r.http.TLS.PeerCertificates) > 0):
	case auth.IsLocal(r.http):
	case encrypted:
		return &fsm.Error{Code: apierror.CodeCertificateRequired}
	case s.certificate == nil:
		return &fsm.Error{Code: apierror.CodeHTTPSRequired, Detail: "This node has no certificate, so it serves only its own machine, under localhost. " +
			"Start it with --tls-cert and --tls-key, or with --plain-http if a load balancer encrypts."}
	default:
		return &fsm.Error{Code: apierror.CodeHTTPSRequired}
	}
	return nil
}

// checkQueueInPath returns queue_not_found for an invalid name in the path.
func checkQueueInPath(r *request) error {
	if !decode.IsQueueName(r.queue) {
		return &fsm.Error{Code: fsm.CodeQueueNotFound}
	}
	return nil
}
