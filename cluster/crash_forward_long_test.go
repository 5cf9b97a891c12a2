//go:build long

package cluster

import (
	"testing"
)

// The leader crashes while it handles a forwarded request. The forwarding node must get a response
// from the next leader, and the request must have one effect.
func TestLeaderCrashWithForwardedRequest(t *testing.T) {
	t.Parallel()
	for what, step := range map[string]string{ // TestSystemLeaderCrashWithForwardedRequest tries all steps
		"send": "applied, not answered", "receive": "applied, not answered", "delete": "in the leader's log", "create queue": "in all logs, not committed",
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			forwardedRequests[what].loseLeader(t, "wal", step)
		})
	}
}

// The forwarding node crashes before it gets the response. The client retries through another node,
// and the request must have one effect.
func TestForwardingNodeCrash(t *testing.T) {
	t.Parallel()
	forwardingNodeDies(t, "applied, not answered")
}
