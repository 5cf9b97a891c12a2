// Package cluster makes this process a member of a replicated cluster. It applies commands to the state machine of
// package fsm on all members, and responds to queries.
//
// Package httpd is the API above it and knows nothing about leaders. Package replica below it runs the Raft log.
//
// # The path of a request
//
// Node.Propose, Receive and Read (propose.go) send a request to the leader, which may be this node. Node.Handle
// (handle.go) handles it there. If the response is lost with its leader, the next leader gets the request again with the
// same number (session.go), so that it has no second effect.
//
// # Joining and leaving
//
//	new node                     member                        leader
//	  |  proof of the join token   |                              |
//	  |--------------------------->|                              |
//	  |  proof of the join token   |  admit                       |
//	  |                            |----------------------------->|  adds a non-voter, records it
//	  |  members                   |  members                     |
//	  |<---------------------------|<-----------------------------|
//	  |                                                           |
//	  |  <------------------ snapshot and log ------------------  |
//	  |                                                           |  within 250 entries: removes a former
//	  |                                                           |  incarnation, then makes it a voter
//
// A standby joins in the same way, but never becomes a voter (standby.go).
//
// A node ID consists of the node name and the hash of the public key in its data directory. Members accept only connections of
// members, whose keys they check (access.go). A node without its directory has forgotten its votes, so it returns with a new key
// and ID. Members ask each other for their status every second (peers.go),
// which also distributes their addresses.
//
// # Files
//
//   - Writes: clients write only through Propose, Receive and Merge. merge*.go batches operations,
//     patient.go defers acknowledgements, lease.go requeues late deliveries, and copies.go proposes
//     the copies for topics that exceeded the budget of a log entry. internal/probe keeps the
//     contents of rejected sends out of the log.
//   - Members: bootstrap.go, join.go, members.go, remove_member.go with drain.go, discovery.go (new addresses)
//     and level.go and old_level.go (upgrades).
//   - Health: view.go, ready.go, tolerance.go, and worker*.go and caller_usage.go, which gather
//     their lists with ask_members.go. handover.go moves the leadership away from a node that limps,
//     write_health.go tells whether writes succeed, state_check.go looks for damaged files, and
//     twin.go and move.go stop the copy of a running node.
//   - Disk: reclaim.go and trim.go free space, and disk_pressure.go rejects writes when that fails.
//   - Restores: restore.go writes the data directory of a new cluster, and restore_rehearsal.go
//     tries its timers on a copy.
//   - Tests of users: test_node.go skips time.
//
// Package metrics has the node's metrics, backup writes backups, and archive stores them. Package
// cron computes planned times, and clusterpb has the protobuf messages between nodes.
//
// # Ownership
//
// The mutex of a Node protects its mutable fields. The replica is set once, when the node becomes a member.
// merger, leaseGuard, publishPace, workerLister and backup.Writer own their state. Like the collectors
// of metrics, they reach the node only through the functions that it passes to them.
package cluster
