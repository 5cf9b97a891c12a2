package httpd

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/console"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	clusterapi "github.com/fastqueue/fastqueue/httpd/internal/api/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/api/job"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/stream"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/sqs"
)

// ignoredHeader names the fields of a request that had no effect, as a JSON array in ASCII.
const ignoredHeader = "Ignored-Fields"

// page is a response that is not JSON.
type page struct {
	contentType string
	encoding    string // Content-Encoding; empty: none
	policy      string // Content-Security-Policy; empty: none
	caching     string // Cache-Control; empty: none
	body        []byte
	own         bool // created for this response, so it needs memory
}

// response is a response that has not been written yet.
type response struct {
	status     int
	retryAfter time.Duration // 0: no header
	next       string        // URL of the next page; empty: none
	replayed   bool          // this is the stored response to an earlier request
	ignored    string        // header Ignored-Fields; empty: none
	value      any           // nil: no body
}

// responseTo builds the response for the results of a handler.
func responseTo(value any, err error, rt *route, requestID string) response {
	if err != nil {
		status, retryAfter, body := apierror.Response(err, requestID, rt.kind == write)
		return response{status: status, retryAfter: retryAfter, value: body}
	}
	if r, ok := value.(clusterapi.Readiness); ok && !r.Ready() {
		return response{status: http.StatusServiceUnavailable, value: value}
	}
	if list, ok := value.(api.ListResponse); ok {
		return response{status: rt.success, value: list.Value, next: list.Next}
	}
	if rt.success == http.StatusNoContent {
		value = nil
	}
	return response{status: statusOf(rt, value), value: value}
}

// reply writes the response for the results of a handler. It returns the error of the handler, or
// the one that replaced its response.
func (s *Server) reply(w http.ResponseWriter, rt *route, r *api.Request, value any, err error) (response, error) {
	defer r.Held.Release()
	if d, ok := value.(clusterapi.Download); ok {
		if err := d.Send(w, r.HTTP.Method == http.MethodHead, s.limits.Download); err != nil {
			s.logger.Warn("download ended early", "request_id", r.ID, "error", err)
		}
		return response{status: rt.success}, nil
	}
	if u, ok := value.(stream.Upgrade); ok {
		return response{status: s.streams.Accept(w, r.HTTP, r.Caller, r.ID, u)}, nil
	}
	if rt.path == sqsPath && value == nil {
		value = sqs.Fail(s.sqsRequest(r), err)
	}
	if foreign, ok := value.(sqs.Response); ok {
		return s.replySQS(w, r, foreign)
	}
	if out, ok := value.(*console.Response); ok && err == nil {
		return s.replyConsole(w, r, out)
	}
	b := s.buffers.Get()
	defer s.buffers.Put(b)
	a := responseTo(value, err, rt, r.ID)
	a.replayed, a.ignored = r.Replayed && err == nil, r.Ignored
	text, encodeErr := s.encode(b, rt, r, a)
	if encodeErr != nil {
		b.Reset()
		err = encodeErr
		a = responseTo(nil, err, rt, r.ID)
		text, _ = s.encode(b, rt, r, a) // encoding an error cannot fail
	}
	if r.EndLongList != nil {
		r.EndLongList()
	}
	s.written(r, s.respond(w, a, text))
	return a, err
}

// written returns the messages of a response that the client did not get.
func (s *Server) written(r *api.Request, err error) {
	if err == nil {
		return
	}
	s.jobs.ReturnUndelivered(r.Ctx, r.ID, r.Received)
	s.logger.Debug("response not written", "request_id", r.ID, "error", err)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		s.metrics.SlowClients.Inc()
	}
}

// encode returns the body of a response, in b unless it is a page. It reserves memory if the
// handler has not. Only reads can fail here: other requests have already taken effect, and their
// responses are short.
func (s *Server) encode(b *bytes.Buffer, rt *route, r *api.Request, a response) ([]byte, error) {
	text, own := []byte(nil), true
	switch v := a.value.(type) {
	case nil:
		return nil, nil
	case page:
		text, own = v.body, v.own
	default:
		b.Grow(int(r.Held.Text))
		err := json.MarshalWrite(b, v)
		if err == nil && r.Warning != "" {
			err = addWarning(b, r.Warning)
		}
		if err != nil {
			return nil, &errcode.Error{Code: auth.CodeInternal, Unknown: true, Cause: fmt.Errorf("encode response: %w", err)}
		}
		b.WriteByte('\n') // for terminals
		text = b.Bytes()
	}
	if own && rt.kind == read && r.Held.N == 0 {
		return text, s.holdReadResponse(r, int64(cap(text)))
	}
	return text, nil
}

// respond writes a response. After an error, the client did not get it.
func (s *Server) respond(w http.ResponseWriter, a response, body []byte) error {
	h := w.Header()
	if s.node.Draining() {
		h["Connection"] = []string{"close"}
	}
	if a.retryAfter > 0 {
		h["Retry-After"] = []string{strconv.FormatInt(int64((a.retryAfter+time.Second-1)/time.Second), 10)}
	}
	if a.next != "" {
		h["Link"] = []string{"<" + a.next + `>; rel="next"`}
	}
	if a.replayed {
		h[wire.ReplayedHeader] = []string{"true"}
	}
	if a.ignored != "" {
		h[ignoredHeader] = []string{a.ignored}
	}
	if a.status == http.StatusUnauthorized {
		h["Www-Authenticate"] = []string{"Bearer"}
	}
	if a.value == nil {
		w.WriteHeader(a.status)
		return nil
	}
	h["Content-Type"] = []string{"application/json"}
	h["Content-Length"] = []string{strconv.Itoa(len(body))}
	if p, ok := a.value.(page); ok {
		p.describe(h)
	}
	err := s.timeToWrite(w, len(body))
	w.WriteHeader(a.status)
	_, writeErr := w.Write(body)
	return errors.Join(err, writeErr, flush(w))
}

// flush sends what net/http has buffered, so that the handler learns whether the client is still there.
func flush(w http.ResponseWriter) error {
	if wrapped, ok := w.(interface{ Unwrap() http.ResponseWriter }); ok {
		w = wrapped.Unwrap() // gin's Flush hides the error
	}
	if err := http.NewResponseController(w).Flush(); !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	return nil
}

// timeToWrite sets a deadline, because a client that reads slowly holds the memory of its response.
func (s *Server) timeToWrite(w http.ResponseWriter, size int) error {
	d := s.limits.Response
	d += time.Duration(int64(d/10) * int64(size) >> 20)
	err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d))
	if err != nil && !errors.Is(err, http.ErrNotSupported) {
		return fmt.Errorf("connection deadline: %w", err)
	}
	return nil
}

// describe sets the headers of a page.
func (p page) describe(h http.Header) {
	h["Content-Type"] = []string{p.contentType}
	if p.encoding != "" {
		h["Content-Encoding"] = []string{p.encoding}
	}
	if p.policy != "" {
		h["Content-Security-Policy"] = []string{p.policy}
	}
	if p.caching != "" {
		h["Cache-Control"] = []string{p.caching}
	}
}

// addWarning adds the field warning to the JSON object in b, which is not empty.
func addWarning(b *bytes.Buffer, warning string) error {
	b.Truncate(b.Len() - len("}"))
	b.WriteString(`,"warning":`)
	err := json.MarshalWrite(b, warning)
	b.WriteByte('}')
	return err
}

// statusOf returns the status of a successful response.
func statusOf(rt *route, value any) int {
	if _, ok := value.(job.StartedTask); ok {
		return http.StatusAccepted
	}
	return rt.success
}
