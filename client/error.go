package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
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

// networkError returns the Error for a request without a response. The request had no effect only
// if the client could not connect.
func networkError(err error, requestID string) *Error {
	outcome := Unknown
	op, isOp := errors.AsType[*net.OpError](err)
	if isOp && op.Op == "dial" || tlsDetail(err) != "" {
		outcome = NotApplied
	}
	return &Error{Detail: networkDetail(err), Outcome: outcome, RequestID: requestID, Err: err}
}

// networkDetail explains why there was no response, and names the node.
func networkDetail(err error) string {
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return "the response is incomplete: " + err.Error()
	}
	node := request.URL
	if u, parseErr := url.Parse(request.URL); parseErr == nil {
		node = u.Scheme + "://" + u.Host
	}
	unknown, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Sprintf("the request to %s was canceled", node)
	case isDNS && unknown.IsNotFound:
		return fmt.Sprintf("no response from %s: the host name %s does not exist", node, unknown.Name)
	case tlsDetail(err) != "":
		return fmt.Sprintf("no response from %s: %s", node, tlsDetail(err))
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Sprintf("no response from %s: connection refused", node)
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no response from %s in time", node)
	case errors.Is(err, io.EOF):
		return fmt.Sprintf("no response from %s: it closed the connection", node)
	}
	return fmt.Sprintf("no response from %s: %v", node, request.Err)
}

// tlsDetail explains why HTTPS did not work, or returns nothing. The node then never saw the request.
func tlsDetail(err error) string {
	if errors.Is(err, http.ErrSchemeMismatch) {
		return "it speaks only HTTP and not HTTPS"
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "its certificate comes from an authority that this machine does not trust"
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return "its certificate does not have this name or address: " + e.Error()
	}
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "its certificate is not valid: " + e.Err.Error()
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && strings.Contains(op.Err.Error(), "certificate") { // a TLS alert, whose type is private
		return "it rejects the certificate of this client: " + op.Err.Error()
	}
	return ""
}

// Codes of errors that programs may want to handle. An Error can also have another code.
// docs/errors.md lists all of them.
const (
	CodeInvalid            = "invalid" // a field is missing or has an invalid value
	CodeQueueNotFound      = "queue_not_found"
	CodeQueueExists        = "queue_exists"
	CodeQueueNotEmpty      = "queue_not_empty"        // DeleteQueueIfEmpty and DeleteQueueIfUnused only
	CodeQueueInUse         = "queue_in_use"           // DeleteQueueIfUnused only
	CodeQueueFull          = "queue_full"             // the queue has max_length messages, or its quota is reached
	CodeKeyReused          = "idempotency_key_reused" // send only: another send had this key
	CodeMessageNotFound    = "message_not_found"      // it is deleted, or in another queue
	CodeReceiptSuperseded  = "receipt_superseded"     // another consumer has received the message since
	CodeMessageNotLeased   = "message_not_leased"     // the message was returned or is dead, so its lease cannot be renewed
	CodeKeyTaken           = "key_taken"              // another job has the Key, too
	CodeInvalidStep        = "invalid_step"           // a step, wait or call breaks a limit or repeats a name
	CodeJobWaits           = "job_waits"              // the job waits for children, so it cannot be returned
	CodeHasParent          = "has_parent"             // retry the parent of this dead child instead
	CodeWrongState         = "wrong_state"            // Edit takes no job that runs or waits, Rerun only finished ones, and OnlyFailed only failures
	CodeJobChanged         = "job_changed"            // IfVersion only: the job has moved on
	CodeSettingsChanged    = "settings_changed"       // an update with IfVersion only: read the settings again
	CodeJobNotDead         = "job_not_dead"           // Redo takes only dead jobs and dead letters
	CodeConfirmationNeeded = "confirmation_needed"    // see QueueUpdate.DeleteUpTo and PurgeQueue
	CodeCompensationsHeld  = "compensations_held"     // Stop the job, or cancel it with Force
	CodeStopTooLate        = "stop_too_late"          // BeforeCommit only: the commit has begun or succeeded
	CodeErasureIncomplete  = "erasure_incomplete"     // Erase only: see Erased.Kept
	CodeTaskRunning        = "task_running"           // the queue has another task that has not ended
	CodeTaskNotFound       = "task_not_found"
	CodeTaskEnded          = "task_ended"
	CodeScheduleExists     = "schedule_exists"
	CodeScheduleNotFound   = "schedule_not_found"
	CodeSetExists          = "set_exists"
	CodeSetNotFound        = "set_not_found"
	CodeSetSealed          = "set_sealed"  // only follow-up jobs and children of its members can join
	CodeSetExpired         = "set_expired" // it got neither a member nor its seal for a day
	CodeUserExists         = "user_exists"
	CodeUserNotFound       = "user_not_found"
	CodeUserChanged        = "user_changed" // by another request during the password check
	CodeLastAdmin          = "last_admin"   // the last admin must stay an admin
	CodeAPIKeyNotFound     = "api_key_not_found"
	CodeIssuerNotFound     = "issuer_not_found"
	CodeQuotaNotFound      = "quota_not_found"
	CodeMemberNotFound     = "member_not_found"
	CodeUnauthenticated    = "unauthenticated"     // no credentials, or they have expired
	CodeInvalidCredentials = "invalid_credentials" // wrong user name or password
	CodeForbidden          = "forbidden"           // the user or the API key lacks a right
	CodeRegistrationClosed = "registration_closed" // only admins can create users
	CodeMajorityAtRisk     = "majority_at_risk"    // the cluster could lose its quorum
	CodeNoTestClock        = "no_test_clock"       // Advance needs a single node with --test-clock
	CodeAdvanceTimeout     = "advance_timeout"     // the workers have not finished in time
	CodeLimitReached       = "limit_reached"
	CodeUpgradeUnfinished  = "upgrade_unfinished" // the feature starts when all nodes are upgraded
	CodeNoLeader           = "no_leader"          // during an election, or without a quorum
	CodeBusy               = "busy"               // too many password checks, so try again
	CodeTooManyAttempts    = "too_many_attempts"  // too many wrong passwords, so wait for RetryAfter
	CodeOverloaded         = "overloaded"         // wait for RetryAfter
	CodeTimeout            = "timeout"
	CodeDiskLow            = "disk_low"     // writes that need space, until a majority has free disk space
	CodeBadResponse        = "bad_response" // it comes from a proxy or another program, and not from a node
)

func hasCode(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}
