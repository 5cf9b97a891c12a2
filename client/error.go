package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// Outcome tells whether a failed request had an effect.
type Outcome string

const (
	// NotApplied means that the request had no effect and will have none.
	NotApplied Outcome = "not_applied"
	// Unknown means that the request may have taken effect, or still may.
	Unknown Outcome = "unknown"
)

// Error is a request that did not succeed.
type Error struct {
	Status     int           // the HTTP status; 0 without a response
	Code       string        // the reason, such as "queue_full"; empty without a response
	Detail     string        // an explanation
	Right      string        // the missing right, such as "send jobs", if the code is CodeForbidden
	Outcome    Outcome       // whether the request may have had an effect
	RetryAfter time.Duration // how long to wait before a retry; 0 if unknown
	RequestID  string        // the ID of the request in the logs of the nodes
	Err        error         // the network error if there was no response
	Asked      int           // number of nodes that could not process the request; 0 if one of them has rejected it
	Unreached  int           // number of nodes without a response

	ofWait  bool // its text omits the outcome, which could be taken for that of the send
	foreign bool // the response does not come from a node
	outage  bool // it is foreign, and counts like no response
}

// Error returns the explanation with the status and code. It adds the request ID if the logs of the
// nodes may have more details.
func (e *Error) Error() string {
	switch {
	case e.Asked < 2 || e.Unreached == 0:
		return e.oneError()
	case e.Unreached == e.Asked:
		return fmt.Sprintf("%s; none of the %d nodes could be reached", e.oneError(), e.Asked)
	}
	return fmt.Sprintf("%s; %d of %d nodes could not be reached", e.oneError(), e.Unreached, e.Asked)
}

func (e *Error) oneError() string {
	switch {
	case e.Status == 0 && e.Outcome == NotApplied: // no node knows the request
		return e.Detail
	case e.Status == 0 && e.RequestID == "":
		return fmt.Sprintf("%s (outcome %s)", e.Detail, e.Outcome)
	case e.Status == 0:
		return fmt.Sprintf("%s (outcome %s, request %s)", e.Detail, e.Outcome, e.RequestID)
	case e.foreign && !e.ofWait:
		return fmt.Sprintf("%d %s: %s (outcome %s)", e.Status, e.Code, e.Detail, e.Outcome)
	case e.Status >= http.StatusInternalServerError && !e.foreign:
		return fmt.Sprintf("%d %s: %s (request %s)", e.Status, e.Code, e.Detail, e.RequestID)
	}
	if e.Outcome == Unknown {
		return fmt.Sprintf("%d %s: %s (outcome unknown: an earlier attempt may have had an effect; request %s)", e.Status, e.Code, e.Detail, e.RequestID)
	}
	return fmt.Sprintf("%d %s: %s", e.Status, e.Code, e.Detail)
}

// Unwrap returns the network error, so that errors.Is finds context.Canceled.
func (e *Error) Unwrap() error { return e.Err }

// Unavailable reports whether no node could process the request, so that it may succeed later.
// This includes an error page of a proxy, with any status, after the client has reached a node once.
func (e *Error) Unavailable() bool { return isUnavailable(e) }

// OutcomeOf returns the outcome of a call that returned err. Errors of other types mean that the
// request was never sent. The error of a wait says nothing about the send of its job.
func OutcomeOf(err error) Outcome {
	if errors.Is(err, errPartlySent) {
		return Unknown
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Outcome
	}
	return NotApplied
}

// responseError returns the Error for a response. Without an explicit outcome, only errors of the
// server (5xx) may have had an effect.
func responseError(status int, header http.Header, b *stream.Problem) *Error {
	e := &Error{Status: status, Code: b.Code, Detail: b.Detail, Right: b.Right, Outcome: Outcome(b.Outcome), RequestID: b.RequestID}
	if e.Outcome != NotApplied && e.Outcome != Unknown {
		e.Outcome = NotApplied
		if status >= http.StatusInternalServerError {
			e.Outcome = Unknown
		}
	}
	if e.Detail == "" {
		e.Detail = http.StatusText(status)
	}
	if seconds, err := time.ParseDuration(header.Get("Retry-After") + "s"); err == nil {
		e.RetryAfter = seconds
	}
	return e
}

// endedEarly is the error of a call whose context has ended before anything was sent.
func endedEarly(ctx context.Context) *Error {
	return &Error{Detail: "the call ended before its request began", Outcome: NotApplied, Err: ctx.Err()}
}

// endedDuringRequest is the error of a call whose context has ended before its result.
func endedDuringRequest(ctx context.Context) *Error {
	return &Error{Detail: "the call ended during its request", Outcome: Unknown, Err: ctx.Err()}
}
