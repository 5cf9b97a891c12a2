package stream

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/coder/websocket"
)

// ErrClosedByNode marks the errors of operations that a node has not taken, because it was closing the stream.
var ErrClosedByNode = errors.New("the node has closed the stream")

// CodeMove is the code with which a node asks the client to connect again.
const CodeMove = "move"

// Problem is the JSON of an error, in a result and in an HTTP response.
type Problem struct {
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	Right     string `json:"right"`
	RequestID string `json:"request_id"`
	Outcome   string `json:"outcome"`
}

// The values of Problem.Outcome.
const (
	notApplied = "not_applied"
	unknown    = "unknown"
)

// Error is the rejection of an operation, or the end of its link.
type Error struct {
	Problem
	Status            int   `json:"status"` // 0: the node has not responded
	RetryAfterSeconds int   `json:"retry_after"`
	Cause             error `json:"-"`
}

// Error returns the explanation.
func (e *Error) Error() string { return e.Detail }

// mayHaveEffect follows the outcome. Without one, only an error of the server leaves doubt.
func (e *Error) mayHaveEffect() bool {
	return e.Outcome == unknown || e.Outcome != notApplied && e.Status >= http.StatusInternalServerError
}

// isOverload reports whether requests to other nodes would add to the load.
func (e *Error) isOverload() bool { return e.Code == "overloaded" }

// needsOtherNode reports whether another node may process the operation.
func (e *Error) needsOtherNode() bool {
	return e.Status >= http.StatusBadGateway && e.Status <= http.StatusGatewayTimeout && !e.isOverload()
}

// endedBefore is the error of an operation that has found its link closing.
func endedBefore(what string) *Error {
	return &Error{Problem: Problem{Detail: "the stream has ended before " + what, Outcome: notApplied}, Cause: ErrClosedByNode}
}

// errorOf explains the end of a link.
func (l *Link) errorOf(cause error) *Error {
	if closed, ok := errors.AsType[websocket.CloseError](cause); ok && closed.Code > closeCodeBase {
		code, detail, _ := strings.Cut(closed.Reason, ": ")
		problem := Problem{Code: code, Detail: detail, Outcome: notApplied, RequestID: l.id}
		return &Error{Problem: problem, Status: int(closed.Code) - closeCodeBase, Cause: ErrClosedByNode}
	}
	node := strings.TrimSuffix(l.s.Bases[l.node], "/v1")
	detail := fmt.Sprintf("no response from %s: the stream has ended: %v", node, cause)
	if errors.Is(cause, os.ErrDeadlineExceeded) {
		detail = fmt.Sprintf("no response from %s in time", node)
	}
	return &Error{Problem: Problem{Detail: detail, Outcome: unknown, RequestID: l.id}, Cause: cause}
}
