// Package quota keeps the quotas of prefixes, applies their commands, and counts what their queues use.
//
//   - table.go has the commands, and gives each queue and its usage to the quota with the longest prefix.
//   - hold.go begins and ends the holds and stalls of queues that are far beyond their quota.
//   - trim.go removes finished jobs to make room for open ones.
//
// Table is a part of the state of package fsm, and follows its rules of determinism. Only Raft's FSM
// goroutine uses it. Queues lists all that it needs of the writer of jobs (fsm/quota.go), and no job
// of a queue without a quota causes a call of it.
//
// Whether a quota has room for a certain job depends on keys, topics and steps, so the writer decides
// that (fsm/quota_limit.go and fsm/quota_share.go). The rules that readers share are in package queuestate.
package quota
