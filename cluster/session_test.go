package cluster

import (
	"context"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// The registration of a session may have an unknown outcome. A command that waits for it was
// certainly not sent.
func TestCommandWithoutSessionIsNotApplied(t *testing.T) {
	s := newSession(func(context.Context) (uint64, *errcode.Error) {
		return 0, replica.OutcomeUnknown("the leader did not respond")
	})
	if _, err := s.begin(t.Context()); err == nil || err.Unknown || err.Code != codeNotLeader {
		t.Errorf("a command whose session is not known to be registered: %+v", err)
	}
}

func TestFullForwardingQueueIsOverload(t *testing.T) {
	n := &Node{log: hclog.NewNullLogger()}
	err := n.callFailed(&transport.CallError{Target: "n1", Err: transport.ErrOverloaded})
	if err.Code != CodeOverloaded || err.Unknown || !final(err) {
		t.Errorf("%+v, want overloaded, to be told at once", err)
	}
}
