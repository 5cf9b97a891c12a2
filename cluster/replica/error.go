package replica

import (
	"errors"
	"reflect"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Codes of the errors of a replica.
const (
	CodeOverloaded      = "overloaded"
	CodeTimeout         = "timeout"
	CodeOutcomeUnknown  = "timeout.unknown"
	CodeExpired         = "timeout.expired" // a command waited for the leader until its deadline
	CodeNotTransferred  = "timeout.not_transferred"
	CodeTransferUnknown = "timeout.transfer_unknown"
	CodeNotLeader       = "not_leader" // between members only
)

func NotLeader(why string) *errcode.Error {
	return &errcode.Error{Code: CodeNotLeader, Cause: errors.New(why)}
}

func OutcomeUnknown(why string) *errcode.Error {
	return &errcode.Error{Code: CodeOutcomeUnknown, Unknown: true, Cause: errors.New(why)}
}

// translate maps the errors of Raft. Only the listed errors prove that a command was not proposed.
// Raft returns the others for committed entries too.
func translate(err error) *errcode.Error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return NotLeader(err.Error())
	case strings.HasPrefix(err.Error(), "configuration changed since"): // Raft exports no error for it
		return NotLeader(err.Error())
	default: // usually ErrLeadershipLost
		return OutcomeUnknown("the leader was lost before the entry was known to be committed")
	}
}

// endingWith makes a future of Raft fail with ErrRaftShutdown when stopped closes. Otherwise it never ends if its entry is still
// in one of Raft's buffers at the shutdown. Raft has a field for this, but sets it only for other futures.
func endingWith[F raft.Future](stopped chan struct{}, future F) F {
	if v := reflect.ValueOf(future); v.Kind() == reflect.Pointer { // others have failed already
		v.Elem().FieldByName("ShutdownCh").Set(reflect.ValueOf(stopped))
	}
	return future
}
