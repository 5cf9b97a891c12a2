package errcode

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// Error is why a request failed. httpd adds the status, and the sentence for the code and its values.
type Error struct {
	Code       string
	Count      uint64        // how many there are
	Limit      uint64        // how many are allowed
	FollowUp   int           // position of the follow-up job or child that could not be sent, from 1 on; 0: it is not about one
	Names      []string      // members: first the one of the request. Or the other queue or message, or the missing right
	Quota      string        // prefix of the quota that Count and Limit belong to. The Limit 0 then means "full"
	Detail     string        // replaces the sentence of the code
	Unknown    bool          // a write may have taken effect, or still may
	RetryAfter time.Duration // 0: a retry does not help by itself
	Cause      error         // for the log, and part of a few sentences
}

// Error implements error.
func (e *Error) Error() string {
	text := e.Code
	if len(e.Names) > 0 {
		text += " " + strings.Join(e.Names, ", ")
	}
	if e.Quota != "" {
		text += " in the quota " + e.Quota
	}
	if e.Limit > 0 {
		text += fmt.Sprintf(" (%d, limit %d)", e.Count, e.Limit)
	}
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// PublicCode returns the code that clients see.
func (e *Error) PublicCode() string {
	code, _, _ := strings.Cut(e.Code, ".")
	return code
}

// Has reports whether err is an *Error with one of these public codes.
func Has(err error, codes ...string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, e.PublicCode())
}

// Of returns the rejection that a result contains as a Go error. It returns nil if there is none.
func Of(e *fsmpb.Error) error {
	if e.GetCode() == "" {
		return nil
	}
	known := &Error{Code: e.Code, Count: e.Count, Limit: e.Limit, FollowUp: int(e.FollowUp), Quota: e.Quota}
	if e.Missing != nil {
		known.Names = []string{rights.Text(e.Missing)}
	}
	if e.Queue != "" {
		known.Names = []string{e.Queue}
	}
	if e.Holder != 0 {
		known.Names = append([]string{jobid.Format(e.Holder)}, known.Names...)
	}
	return known
}

// Reject rejects a command or a part of it.
func Reject(code string) *fsmpb.Error { return &fsmpb.Error{Code: code} }

// Rejected is the result of a command that was rejected as a whole.
func Rejected(code string) *fsmpb.Result { return &fsmpb.Result{Error: Reject(code)} }

// RejectedAtLimit rejects a command that would exceed a limit.
func RejectedAtLimit(code string, count, limit int) *fsmpb.Result {
	return &fsmpb.Result{Error: &fsmpb.Error{Code: code, Count: uint64(count), Limit: uint64(limit)}}
}
