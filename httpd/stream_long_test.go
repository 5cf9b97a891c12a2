//go:build long

package httpd

import (
	"testing"
)

// TestStream talks to a real node through raw WebSockets. Each subtest has its own server and queue.
func TestStream(t *testing.T) {
	t.Parallel()
	runOnRealNode(t, []rigTest{
		{"frames of the document", (*rig).documentedFrames}, // first, because it shows the ID of the first message
		{"handshakes", (*rig).handshakes},
		{"HTTPS", (*rig).https},
		{"revoked credentials", (*rig).revokedCredentials},
		{"lost rights", (*rig).lostRights},
		{"tokens of an issuer", (*rig).tokensOfAnIssuer},
		{"expired token", (*rig).expiredToken},
		{"invalid frames", (*rig).invalidFrames},
		{"raw bodies", (*rig).rawBodies},
		{"invalid raw bodies", (*rig).invalidRawBodies},
		{"unfinished frame", (*rig).unfinishedFrame},
		{"invalid operations", (*rig).invalidOperations},
		{"forged handles", (*rig).forgedHandles},
		{"repeats", (*rig).repeats},
		{"full queue", (*rig).fullQueue},
		{"full quota", (*rig).fullQuota},
		{"many follow-up jobs", (*rig).manyFollowUps},
		{"replaced job", (*rig).replacedJob},
		{"steps", (*rig).steps},
		{"rollbacks", (*rig).rollbacks},
		{"end before the commit", (*rig).endBeforeTheCommit},
		{"level and replay times", (*rig).levelAndReplayTimes},
		{"technical failure", (*rig).technicalFailure},
		{"stops that come too late", (*rig).stopsThatComeTooLate},
		{"pauses", (*rig).pauses},
		{"no push follows a pause", (*rig).noPushFollowsAPause},
		{"long polls in a pause", (*rig).longPollsInAPause},
		{"topics", (*rig).topics},
		{"large batch for a topic", (*rig).largeBatchForATopic},
		{"new fields during an upgrade", (*rig).newFieldsDuringAnUpgrade},
		{"processes", (*rig).processes},
		{"draining workers", (*rig).drainingWorkers},
		{"withheld credit", (*rig).withheldCredit},
		{"interruptions", (*rig).interruptions},
		{"metrics", (*rig).countedOperations},
		{"credit", (*rig).credit},
		{"lowered credit", (*rig).loweredCredit},
		{"lowered credit with a rate", (*rig).loweredCreditWithRate},
		{"expired Ahead", (*rig).expiredAhead},
		{"limited queue", (*rig).limitedQueue},
		{"last attempt", (*rig).lastAttempt},
		{"patient deletes", (*rig).patientDeletes},
		{"awaited deletes", (*rig).awaitedDeletes},
		{"awaited delete of a retry", (*rig).awaitedDeleteOfARetry},
		{"time of jobs", (*rig).timeOfJobs},
		{"late jobs", (*rig).lateJobs},
		{"deleted queue", (*rig).deletedQueue},
		{"heartbeats", (*rig).heartbeats},
		{"heartbeats without a leader", (*rig).heartbeatsWithoutLeader},
		{"number of streams", (*rig).numberOfStreams},
		{"number of subscriptions", (*rig).numberOfSubscriptions},
		{"open operations", (*rig).openOperations},
		{"memory for frames", (*rig).memoryForFrames},
		{"memory for heartbeats", (*rig).memoryForHeartbeats},
		{"unread results", (*rig).unreadResults},
		{"unread jobs", (*rig).unreadJobs},
		{"silence", (*rig).silence},
		{"ping", (*rig).ping},
		{"age", (*rig).age},
		{"draining", (*rig).draining},
		{"close", (*rig).closeWithOpenWrites},
		{"close without patience", (*rig).closeWithoutPatience},
		{"panic", (*rig).panics},
	})
}
