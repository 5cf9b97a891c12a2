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
	"runtime/debug"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/traffic"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// maxRequestIDBytes limits the X-Request-Id of a client.
const maxRequestIDBytes = 128

// serve returns the handler of a route. It measures and logs each request.
func (s *Server) serve(rt *route) gin.HandlerFunc {
	measure := s.metrics.OfRoute(rt.path, s.actionsOf(rt))
	ofAPI := strings.HasPrefix(rt.path, "/v1/")
	return func(c *gin.Context) {
		started := time.Now()
		s.metrics.InFlight.Inc()
		defer s.metrics.InFlight.Dec()
		r := &api.Request{HTTP: c.Request, Writer: c.Writer, Params: c.Params, ID: requestID(c.Request.Header), Caller: s.auth.Anonymous()}
		r.Ctx, r.Queue = cluster.WithRequestID(c.Request.Context(), r.ID), r.Param("name")
		c.Writer.Header()["X-Request-Id"] = []string{r.ID}
		if ofAPI { // responses can contain secrets, and reads must be current
			c.Writer.Header()["Cache-Control"] = []string{"no-store"}
		}
		value, err := s.run(rt, r)
		r.IsAbandoned = r.Ctx.Err() != nil
		if err != nil {
			discardBody(r)
		}
		a, err := s.reply(c.Writer, rt, r, value, err)
		measure.Observe(r.HTTP.Method, r.Action, a.status, time.Since(started))
		s.countResponse(r, err, a)
		s.countOutcome(r, a.status)
		s.logRequest(r, a.status, err, started)
		r.Body, r.Received = nil, nil // the runtime keeps stopped timers for a while, and their contexts point to r
	}
}

// run checks a request and calls its handler. A panic ends only the request.
func (s *Server) run(rt *route, r *api.Request) (value any, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &errcode.Error{Code: auth.CodeInternal, Unknown: true, Cause: fmt.Errorf("panic: %v\n%s", p, debug.Stack())}
		}
	}()
	defer r.Connection.Release()
	if err := s.checkConnection(rt, r); err != nil {
		return nil, err
	}
	if s.standby && !worksOnStandby(rt) {
		return nil, &errcode.Error{Code: cluster.CodeStandby}
	}
	if rt.kind == write {
		checked := r.HTTP
		if rt.access == signed { // SQS clients can also write with GET
			post := *r.HTTP
			post.Method = http.MethodPost
			checked = &post
		}
		if err := s.crossOrigin.Check(checked); err != nil {
			return nil, &errcode.Error{Code: apierror.CodeForeignPage, Cause: err}
		}
	}
	switch {
	case rt.access == public, rt.access == adminOrLocal && auth.HasLocalSecret(r.HTTP):
	case rt.access == signed:
		var by auth.Caller
		by, r.Signature, err = s.auth.IdentifySigned(r.Ctx, r.HTTP)
		err = r.Identified(by, err)
	case rt.access == browser:
		s.identifyBrowser(r)
	case rt.access == userHere:
		err = r.Identified(s.auth.IdentifyWithoutLeader(r.Ctx, r.HTTP, nil))
	default:
		err = r.Identified(s.auth.Identify(r.Ctx, r.HTTP))
	}
	r.IsCounted = r.Caller.Method != auth.ByNothing
	s.metrics.CountCaller(&r.Caller, traffic.Counts{Requests: 1})
	if err != nil {
		return nil, err
	}
	if rt.kind == read && r.Caller.ID != 0 {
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
		r.BodyBytes = int64(b.Len())
		if err != nil {
			return nil, err
		}
	}
	if rt.access == signed {
		if err := r.Signature.Check(r.HTTP, r.Body, s.realTime()); err != nil {
			return nil, err
		}
	} else {
		r.Body = bytes.TrimPrefix(r.Body, []byte(input.ByteOrderMark))
	}
	ctx, cancel := context.WithTimeout(r.Ctx, wire.RequestTime)
	defer cancel()
	return rt.handler(ctx, r)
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
func (s *Server) logRequest(r *api.Request, status int, err error, started time.Time) {
	if err == nil && !s.logger.IsDebug() {
		return
	}
	args := []any{"method", r.HTTP.Method, "path", decode.Clip(r.HTTP.URL.Path), "status", status, "request_id", r.ID,
		"duration", time.Since(started)}
	if r.IsCounted {
		args = append(args, "caller", s.metrics.Callers.Name(r.Caller.ID))
	}
	if err != nil {
		args = append(args, "error", err)
	}
	clientGone := r.Ctx.Err() != nil
	logged := errcode.Has(err, auth.CodeIssuerUnavailable) // by auth, with a lower limit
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
func maxBodyOf(rt *route, r *api.Request) int64 {
	switch {
	case r.Caller.ID == 0:
		return wire.MaxPublicBodyBytes
	case rt.path == messagePath, rt.path == sqsPath, rt.path == deploymentsPath, rt.access == browser:
		return wire.MaxBodyBytes
	}
	return wire.MaxSmallBodyBytes
}

// readBody reads the body into b. The caller must release held when it no longer uses the body,
// even after an error.
func (s *Server) readBody(rt *route, r *api.Request, b *bytes.Buffer) (held *quota.Holding, err error) {
	held = &quota.Holding{Quota: s.bodies, User: r.Caller.ID}
	if e := r.HTTP.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return held, &errcode.Error{Code: apierror.CodeUnsupportedEncoding, Detail: "The body must not be compressed: send it without Content-Encoding."}
	}
	limit := maxBodyOf(rt, r)
	if err := wire.ReadInto(b, r.HTTP.Body, r.HTTP.ContentLength, limit, held); err != nil {
		return held, wire.BodyError(err, limit, s.bodies)
	}
	r.Body = b.Bytes()
	if len(r.Body) <= wire.FreeBodyBytes {
		return held, nil
	}
	fields := wire.CountFields(r.Body)
	if fields > wire.MaxBodyFields {
		return held, &errcode.Error{Code: errcode.Invalid, Detail: fmt.Sprintf("The body must have at most %d fields, those of inner objects included.", wire.MaxBodyFields)}
	}
	if !held.Grow(held.N + int64(fields)*wire.FieldBytes) {
		return held, wire.BodyError(wire.ErrBodiesFull, limit, s.bodies)
	}
	return held, nil
}

// discardBody reads the rest of a rejected request, because many clients send everything before
// they read the response. Otherwise they would only see a broken connection.
func discardBody(r *api.Request) {
	if r.HTTP.Header.Get("Expect") != "" || r.HTTP.ContentLength > wire.MaxDiscardBytes {
		return // the connection closes after the response
	}
	// The response will get the same error from the connection.
	n, _ := io.CopyN(io.Discard, r.HTTP.Body, wire.MaxDiscardBytes)
	r.BodyBytes += n
}

// countResponse counts the errors and the credential of a request. Package access counts passwords.
func (s *Server) countResponse(r *api.Request, err error, a response) {
	if r.Caller.Method != auth.ByNothing && a.status != http.StatusServiceUnavailable {
		s.metrics.Attempted(r.Caller.Method, a.status != http.StatusUnauthorized && !(r.Caller.Method == auth.ByLocalSecret && a.status == http.StatusForbidden))
	}
	if err == nil {
		return
	}
	if body, ok := a.value.(apierror.Body); ok && body.Outcome == apierror.OutcomeUnknown {
		s.metrics.Unknown.Inc()
	}
	if e, ok := errors.AsType[*errcode.Error](err); ok {
		s.metrics.CountRejection(r.Caller.Method, e)
	}
}

// checkConnection rejects requests of other machines that are not encrypted, or that lack a client
// certificate if the node wants one.
func (s *Server) checkConnection(rt *route, r *api.Request) error {
	encrypted := r.HTTP.TLS != nil
	switch {
	case rt.path == "/livez", rt.path == "/readyz", rt.path == "/metrics" && s.metricsOpen:
	case !encrypted && s.plainHTTP:
	case encrypted && (!s.certificate.wantsClientCertificates() || len(r.HTTP.TLS.PeerCertificates) > 0):
	case auth.IsLocal(r.HTTP):
	case encrypted:
		return &errcode.Error{Code: apierror.CodeCertificateRequired}
	case s.certificate == nil:
		return &errcode.Error{Code: apierror.CodeHTTPSRequired, Detail: "This node has no certificate, so it serves only its own machine, under localhost. " +
			"Start it with --tls-cert and --tls-key, or with --plain-http if a load balancer encrypts."}
	default:
		return &errcode.Error{Code: apierror.CodeHTTPSRequired}
	}
	return nil
}

// countOutcome counts the body and the error of a request for its caller. The request itself has
// counted at its start, so that the caller of a long poll is known while the poll waits.
func (s *Server) countOutcome(r *api.Request, status int) {
	if !r.IsCounted {
		return
	}
	more := traffic.Counts{Bytes: r.BodyBytes}
	if r.HasRejectedSend || status >= http.StatusBadRequest && !r.IsAbandoned {
		more.Rejections = 1
	}
	s.metrics.CountCaller(&r.Caller, more)
}
