//go:build long

package cluster

import (
	"testing"
)

// TestAcknowledgedSendsSurviveLeaderCrashes crashes the leader repeatedly while clients send
// through the other nodes. Every send must be acknowledged and stored once.
func TestAcknowledgedSendsSurviveLeaderCrashes(t *testing.T) {
	t.Parallel()
	killLeaders(t, 8)
}
