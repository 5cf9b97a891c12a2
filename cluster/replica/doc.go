// Package replica runs one Raft log with its state machine, and does what only the leader does.
//
// Package cluster decides who belongs to the cluster and forwards requests to the leader. The state machine is package fsm.
//
// A Replica exists as long as its node is a member. A Leadership begins when the first entry of a term is applied, and ends
// with the term:
//
//	coalesce.go       commands of many clients become few log entries
//	long_polls.go     receives that wait for messages, with receive.go
//	waits.go          callers that wait for a job or a set
//	schedules.go      messages at planned times
//	tasks.go          bulk operations
//	idle_queues.go    temporary queues without a consumer
//	read_index.go     proof that this node still leads, shared by reads
//	clock.go          the timestamps of log entries, with clock_skip.go for test nodes
//	configuration.go  changes of the members
//
// The files raft_*.go correct or extend hashicorp/raft. Review them when its version changes.
//
// Open builds a Replica, and only watchLeadership replaces its Leadership. Raft's FSM goroutine calls wakePolls and
// wakeWaits, which never block.
package replica
