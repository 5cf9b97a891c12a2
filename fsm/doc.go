// Package fsm is the state machine of FastQueue. It computes users, queues and messages from the entries
// of the Raft log. It knows nothing about HTTP, the network or other nodes.
//
// This package is the one writer of queues, jobs, keys and steps. The packages below it cannot name its state:
//
//	limits, errcode, rights, jobid, setting   what the layers above share with it
//	query                                     all reads
//	access, audit                             users, API keys and logins; the audit trail
//	internal/idempotency                      stored results for retries
//	internal/schedule, internal/quota         schedules and customer schedules; quotas and their usage
//	internal/jobstate, internal/queuestate    the stored form of a job; the rules of a queue's record
//	internal/published, internal/txn          what the writer shares with readers, and with its parts
//	internal/verify                           the checks of the whole state
//	store, fsmpb, internal/codec              the records, listed in store/schema.go, and their encodings
//	history, memory, watchdog                 samples for charts; the memory limit; calls that hang
//
// # Life cycle of a message
//
//	         send                       send with a delay
//	          |                                |
//	          v           delay expires        v
//	     +---------+ <-------------------- +---------+
//	     |  ready  |                       | delayed |
//	     +---------+                       +---------+
//	       |     ^                              ^
//	receive|     | lease expires, or returned   | returned with a delay
//	       v     |                              |
//	     +---------+ ---------------------------+
//	     | leased  | ---- last attempt failed ----> +------+
//	     +---------+                                | dead |
//	          | delete                              +------+
//	          v
//	       deleted, or kept as done. From every state: cancelled or expired
//
// Messages are numbered for the whole cluster. The number is the ID and the position of a message, so a
// message that becomes ready again returns to its position. The function next picks the message that a
// receive delivers. Each receive begins an attempt, and the function settle decides what happens after one
// that did not delete its message. The function finish ends a message. All features learn in one place
// what becomes of a job (life_cycle.go).
//
// # Files
//
//   - Commands: apply.go has a line for each, and caller.go checks the rights on a queue. budget.go limits
//     the work of a log entry, time.go handles timers, and timer.go sets and removes them.
//   - Messages: message*.go has their commands, and position.go their keys in the store. attempt.go and
//     pushed.go decide about failures, and move.go and on_dead.go about dead jobs. finished.go and
//     retention.go keep and remove them. See also follow_up.go, output.go, label.go and wait.go.
//   - Deliveries: order.go, group*.go, rate*.go, pause_job.go, and limiter*.go for limits that queues share.
//   - Queues: queue*.go and topic*.go. room.go and quota_*.go have the rules for taking more jobs,
//     and bytes.go counts for them. schedule.go and quota.go serve the packages of these names.
//   - Deduplication: key*.go, and if_exists*.go for a newer job with the same key.
//   - Steps: step.go saves them. A job then waits (step_wait.go) for a time, a signal (step_signal.go) or
//     children (step_call*.go, step_child.go, step_link.go). It can be stopped (step_stop.go), rolled back
//     (step_commit.go, step_rollback.go) and repeated (step_retry.go, step_redo.go, step_restart.go).
//   - Sets: set*.go counts jobs on every way out, and sends a message after the last one.
//   - Retries of requests: idempotency.go, and merged.go and client_session.go for streams.
//   - Operators: repair.go, task.go (bulk operations), erasure.go and audit.go.
//   - Upgrades and restores: level*.go, upgrade.go, backup.go, pause.go, rehearse.go and rewind.go.
//
// # Determinism
//
// Every replica must compute the same state. This package and its parts therefore use no clock, no
// randomness, no environment and no goroutines, and no result depends on the order of a map or the size of
// a cache. Entries contain the time, password hashes and keys, and the state counts the IDs. A rejected
// command has the same result on every replica, but a storage error ends the process.
//
// # Ownership
//
// Only Raft's FSM goroutine calls Apply, ApplyBatch, Snapshot and Restore, and only it uses the live
// state. Other goroutines use the query.Reader that FSM embeds. It reads the store, and the few values
// that ApplyBatch publishes after a commit. Verify and Check load a state of their own, and Rehearse
// needs a state machine that Raft does not use.
//
// # Glossary
//
// These words have a special meaning in this package and its store. The words that users see are
// in docs/job-lifecycle.md.
//
//   - A job runs "alone" (in isolation) if it is a suspected poison job. Its worker then runs no
//     other job, so that a crash shows which job is at fault (pushed.go).
//   - A job is "borrowed" if it was accepted beyond its quota, to let workers make progress. The
//     flag keeps follow-up jobs from growing the quota's usage without a bound (quota_share.go).
//   - A "budget" limits the work of one log entry or the size of a record. Unlike the size of a
//     cache, it changes results, so it must be the same on all replicas (budget.go).
//   - A "claim" is the one group that a limiter reserves for a member with a busy worker (limiter.go).
//     In key_claim.go, it is a worker's request for the deduplication key of a job.
//   - A "due" is a timer in the store, which fires when the time in the log reaches it (timer.go).
//   - An "entry" is usually a Raft log entry (fsm.go). In step*.go and Message.Entries, it is a
//     step record: the saved outcome of a step, wait or child job, or a signal (step.go).
//   - A "family" is the chain of refresh tokens of one login (access/login.go). For a parent job, it is
//     the record through which child jobs find the parent after a move (step_link.go).
//   - A "generation" is one Pebble directory, which a restored snapshot replaces
//     (store/generation.go). In access/login.go, it numbers the refresh tokens of a login.
//   - A "hold" is backpressure on workflows: a queue that is well over its quota delivers no new
//     jobs, so that those that have begun can finish (internal/quota/hold.go).
//   - A "kept" job is retained with its result after it has finished (finished.go). The field
//     Message.Kept means something else: the queue's retention does not expire that message.
//   - A "key" is a deduplication key in key*.go, an idempotency key in idempotency.go, and an API key
//     or a secret of the cluster in package access. Functions such as store.StateKey
//     return database keys (store/schema.go).
//   - A "line" is the waiting list of a limiter, with the oldest ticket first (internal/queuestate/limiter_line.go). In
//     finished.go, it is a timeline, and in merged.go, the sends that must keep their order.
//   - A "listener" is a subscriber of a topic that cannot block the publisher. It misses a message
//     instead (topic.go).
//   - A "need" is a reference to a queue that marks it as in use, usually because the cluster
//     itself will send to that queue (internal/queuestate/need.go).
//   - A "notice" is the job that the setting on_dead sends when another job dies. Unlike a dead
//     letter, it is a copy, and the dead job stays in its queue (on_dead.go).
//   - A "part" has the operations of one client in a merged command, which is a batch of
//     operations from many clients (merged.go).
//   - A "probe" is a send without the contents of its messages. A node proposes one if it expects
//     a rejection, so that the log does not carry contents that nobody stores (probe.go).
//   - A job "resumes" when it is delivered after a wait. Rate limits do not count that delivery as a
//     new job (workflow.go).
//   - "Room" is free capacity: for more jobs in a queue (room.go) or a quota, or for more
//     deliveries under a limiter (limiter.go).
//   - A "run" in the store packs up to 64 successive records into one or two records of Pebble
//     (store/run.go). Elsewhere, it is one execution of a job's handler (workflow.go), or a job
//     that a schedule has sent (query/schedule_run.go).
//   - A "scope" is one list of stored results, from which retried commands get their answers
//     (internal/idempotency).
//   - To "settle" a message is to decide its next state after an attempt that was not
//     acknowledged, such as a retry or its death. It never means an acknowledgement (attempt.go).
//   - A "share" is a quota's bytes divided by the number of its queues. Workers can always send to
//     a queue that is below its share, which prevents a deadlock (quota_share.go).
//   - A queue is "stalled" if its step records keep growing far beyond its quota. It then leases
//     at most one job at a time (internal/quota/hold.go).
//   - A "successor" is a follow-up job with the same queue and deduplication key as its sender.
//     It continues a long loop, and inherits the unread signals (step_successor.go).
//   - A "ticket" is a queue's place in the waiting list of a limiter. The queue gets one when the
//     limiter refuses its receive, and free capacity goes to the oldest tickets (internal/queuestate/limiter_line.go).
//   - A "timeline" is an index of one queue that is sorted by time, such as that of its delayed or
//     its leased messages (position.go). A "moment" is one item of it.
//   - A "turn" is a group's place in the order of fair delivery (order.go), or the time for which
//     a limiter reserves capacity for a ticket (internal/queuestate/limiter_line.go). Neither is a workflow's turn.
//   - To "void" a step record is to invalidate it, so that workers skip the record and a retry
//     runs its step again (step_retry.go).
//   - A "window" is a cache of the first items of an ordered table, and its size never changes a
//     result (window.go). The deduplication window in key.go is a period of time instead.
package fsm
