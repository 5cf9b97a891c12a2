// Package fsm is the state machine of FastQueue. It computes users, queues and messages from the entries
// of the Raft log. It knows nothing about HTTP, the network or other nodes.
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
// receive delivers (order.go).
//
// Each queue decides how long it keeps messages (retention.go), and how many of them it delivers (order.go, rate.go,
// rate_group.go). A job can pause its queue or group (pause_job.go). loss.go finds the work that a purge or a retention would delete.
//
// A limiter applies its limits to several queues together (limiter*.go). Its members take turns, and none of their jobs
// waits for room while it holds a slot.
//
// A message can move to another queue. If its queue has a dead-letter queue, it does so instead of being dead (move.go).
// Or it stays, and another queue gets a notice (on_dead.go).
//
// Each receive begins an attempt. The function settle decides what happens after an attempt that did not
// delete its message (attempt.go). A receipt belongs to one delivery, and the next delivery of the
// message makes it invalid. SQS has an exception (earlier_receipt.go). The last attempt of a pushed job
// counts only after its worker has confirmed it (pushed.go).
//
// Operators name a message by its ID. They can return it from every state, also from dead, and the
// function restart then gives it new attempts. They can also correct its body, or rerun a
// finished job (repair.go). To look at messages (peek.go) and learn why one waits (why.go), they need no log entry.
//
// A queue indexes its jobs by their labels (label_index.go, label_search.go), and the jobs that they send inherit these (label.go).
//
// A deduplication key prevents a job from being sent twice, and names the job until its end (key.go, key_index.go). A newer
// job with the same key can replace it (if_exists.go). A worker can claim the key of a job that has none (key_claim.go).
//
// All features learn in one place what becomes of a job, and where it is (life_cycle.go). Only room.go and quota_*.go decide
// whether a queue takes more jobs.
//
// The function finish ends a message. A job that is kept stays as a finished job with its result (finished.go), and callers can
// wait for that (wait.go). A set counts its members on every way out, and sends a message after the last one (set.go).
//
// A worker can append output to its job (output.go), which callers read and wait for (output_read.go).
//
// A job can have durable steps (step.go). It then waits as a delayed message (step_wait.go), for a time, a signal (step_signal.go)
// or child jobs (step_call.go, step_child.go). All its runs and children are one job (workflow.go).
//
// A topic stores nothing, and gives a copy of each message to its subscribers (topic.go, topic_subscriber.go). The leader has a
// temporary queue deleted when it has had no consumer for a while (queue_temporary.go).
//
// # Credentials
//
// The node checks the signature of an access token, or hashes an API key, and sends a principal with
// each command. The state machine then decides whether the credentials are still valid (caller.go).
//
//   - A login creates a family of refresh tokens. Each refresh creates the next generation and a new
//     access token. A logout or the reuse of an old generation revokes all of them (login.go).
//   - A new password revokes the logins of a user.
//   - API keys belong to nobody, and they cannot have the right admin.
//   - Users and API keys have lists of rights (right.go). Commands and queries reach a queue only through
//     queueFor, which checks them first (caller.go). Self-registered users share only their own queues (self_registered.go).
//
// # Determinism
//
// Every replica must compute the same state. This package therefore uses no clock, no randomness, no
// environment and no goroutines, and no result depends on the order of a map or the size of a cache.
// Entries contain the time, password hashes and keys, and the state counts the IDs. A rejected command
// has the same result on every replica, but a storage error ends the process.
//
// # Retries
//
// Nodes number their commands (session.go). Clients number the operations in merged commands (merged*.go,
// client_session.go), and can use idempotency keys (idempotency.go). The state stores the results of these
// commands. A retry gets the stored result and is not applied again.
//
// # Other files
//
//   - Commands: apply.go has a line for each, budget.go limits the work of a log entry, and
//     entry_error.go names the log entry of a panic. Only timer.go sets and removes timers.
//     A result can have warnings (warning.go).
//   - Upgrades: level.go has the levels, level_wire.go finds that of a command, and upgrade.go migrates the state.
//   - Messages: message_send.go, probe.go, message_receive.go, message.go (extend, delete), message_return.go,
//     follow_up.go, position.go (keys in the store), time.go (expiry), skip.go (test nodes)
//     and find.go (a job by its ID or key in all queues).
//   - Searches: search.go merges the queues, and search_source.go reads one. erasure.go removes a
//     group's jobs, and read_turn.go lets large queries take turns.
//   - Queues: setting.go, queue_need.go (what sends to a queue), task.go (bulk operations),
//     schedule.go, schedule_run.go, customer_schedule*.go (a schedule for each customer)
//     and topic_listener.go (subscribers that do not block).
//   - Quotas: bytes.go counts the bytes of each queue, bytes_count.go adds the jobs of earlier
//     releases, and quota.go sums them up by prefix. demand.go has the number for autoscalers.
//     quota_share.go and quota_stall.go let accepted work end, and blocked.go shows what it waits for.
//   - Monitoring: activity.go feeds the history, and trouble*.go finds hung and failing jobs.
//   - Results and sets: peek_one.go reads one job, and set_name.go separates sets with one name.
//   - Steps: step_suspension.go has the states of waits and stops, with a diagram, and
//     step_encoding.go stores them. step_state.go counts records, step_delete.go deletes long lists, step_retry.go
//     invalidates a failure, and step_successor.go passes signals to a follow-up job.
//     step_redo.go reruns what an operator names, step_try.go counts the tries of a step, and
//     step_move.go takes records to another queue. source_right.go checks writes to dead letters.
//     step_stop.go has stops and the timeouts of calls, and step_restart.go begins a job again.
//     step_signal_shared.go has the signals whose key names both a job and its replacement.
//   - Rollbacks: step_saga.go has their states, step_commit.go saves compensations and commits, and
//     step_rollback.go sends the compensations. step_advice.go has the warnings about stops, and advice.go
//     the one about the key of a retried job.
//     if_exists_unread.go counts or passes on the unread sends of a cancelled job.
//   - Children: step_link.go finds them, step_call_again.go revives them, and step_list.go tells
//     parents and children of a purge.
//   - Trusted issuers: issuer.go grants permissions to their tokens.
//   - Restores: backup.go makes a new cluster of a backup, and pause.go stops its deliveries,
//     schedules and timers until an admin resumes it.
//   - Checks: verify*.go checks the whole state for tests and "restore --check". A new table
//     needs a check there.
//
// Package fsmpb has the protobuf messages of commands and records, history keeps samples on which
// no result depends, memory divides the memory limit, and watchdog notices calls that hang.
//
// # Ownership
//
// Only Raft's FSM goroutine calls Apply, ApplyBatch, Snapshot and Restore, and only it uses the type
// state. Other goroutines read the store through View and Query, or the few values that ApplyBatch
// publishes after a commit. The file store/schema.go lists all records.
//
// # Glossary
//
// These words have a special meaning in this package and its store. The words that users see are
// in docs/job-lifecycle.md.
//
//   - A job runs "alone" (in isolation) if it is a suspected poison job. Its worker then runs no
//     other job, so that a crash shows which job is at fault (isolation.go, pushed.go).
//   - A job is "borrowed" if it was accepted beyond its quota, to let workers make progress. The
//     flag keeps follow-up jobs from growing the quota's usage without a bound (quota_share.go).
//   - A "budget" limits the work of one log entry or the size of a record. Unlike the size of a
//     cache, it changes results, so it must be the same on all replicas (budget.go).
//   - A "claim" is the one group that a limiter reserves for a member with a busy worker (limiter_reserve.go).
//     In key_claim.go, it is a worker's request for the deduplication key of a job.
//   - A "due" is a timer in the store, which fires when the time in the log reaches it (timer.go).
//   - An "entry" is usually a Raft log entry (fsm.go). In step*.go and message.entries, it is a
//     step record: the saved outcome of a step, wait or child job, or a signal (step.go).
//   - A "family" is the chain of refresh tokens of one login (login.go). For a parent job, it is
//     the record through which child jobs find the parent after a move (step_link.go).
//   - A "generation" is one Pebble directory, which a restored snapshot replaces
//     (store/generation.go). In login.go, it numbers the refresh tokens of a login.
//   - A "hold" is backpressure on workflows: a queue that is well over its quota delivers no new
//     jobs, so that those that have begun can finish (quota_hold.go).
//   - A "kept" job is retained with its result after it has finished (finished.go). The field
//     message.kept means something else: the queue's retention does not expire that message.
//   - A "key" is a deduplication key in key*.go, an idempotency key in state.keyIndex, an API key
//     in state.keyIDs, and a secret of the cluster in state.keys. Functions such as store.StateKey
//     return database keys (store/schema.go).
//   - A "line" is the waiting list of a limiter, with the oldest ticket first (limiter_line.go). In
//     finished.go, it is a timeline, and in merged.go, the sends that must keep their order.
//   - A "listener" is a subscriber of a topic that cannot block the publisher. It misses a message
//     instead (topic_listener.go).
//   - A "need" is a reference to a queue that marks it as in use, usually because the cluster
//     itself will send to that queue (queue_need.go).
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
//     that a schedule has sent (schedule_run.go).
//   - A "scope" is one list of stored results, from which retried commands get their answers
//     (idempotency.go, session.go).
//   - To "settle" a message is to decide its next state after an attempt that was not
//     acknowledged, such as a retry or its death. It never means an acknowledgement (attempt.go).
//   - A "share" is a quota's bytes divided by the number of its queues. Workers can always send to
//     a queue that is below its share, which prevents a deadlock (quota_share.go).
//   - A queue is "stalled" if its step records keep growing far beyond its quota. It then leases
//     at most one job at a time (quota_stall.go).
//   - A "successor" is a follow-up job with the same queue and deduplication key as its sender.
//     It continues a long loop, and inherits the unread signals (step_successor.go).
//   - A "ticket" is a queue's place in the waiting list of a limiter. The queue gets one when the
//     limiter refuses its receive, and free capacity goes to the oldest tickets (limiter_line.go).
//   - A "timeline" is an index of one queue that is sorted by time, such as that of its delayed or
//     its leased messages (position.go). A "moment" is one item of it.
//   - A "turn" is a group's place in the order of fair delivery (order.go), or the time for which
//     a limiter reserves capacity for a ticket (limiter_line.go). Neither is a workflow's turn.
//   - To "void" a step record is to invalidate it, so that workers skip the record and a retry
//     runs its step again (step_retry.go).
//   - A "window" is a cache of the first items of an ordered table, and its size never changes a
//     result (window.go). The deduplication window in key.go is a period of time instead.
package fsm
