// Package query has all reads of the committed state. They need no log entry, and change nothing.
//
// A Reader sees only the store and the values that the writer publishes after a commit (reader.go).
// fsm.FSM embeds one, so callers usually reach it from there. Any goroutine may use a Reader.
// A View is one consistent copy of the store (view.go), and belongs to one goroutine.
//
// Reader.Query answers the queries of clients. query.go has a line for each kind, and lets large
// queries take turns. A query reaches a queue only through queueFor, which checks the caller's rights
// first (access.go, with the lists of users, API keys and audit records). version.go helps to add the
// versions that updates can carry.
//
//   - Jobs: peek.go lists them, peek_one.go finds one by its ID or key, peek_error.go matches their
//     errors, peek_text.go their bodies, and output.go reads their output. why.go says why a job waits.
//   - Searches: search.go merges the queues, and search_source.go reads one. erasure.go lists what
//     remains of a group, and task.go finds the jobs of a bulk operation.
//   - Queues: group.go, limiter.go and quota.go describe their limits, and demand.go has the number for
//     autoscalers. loss.go finds the work that a purge or a retention would delete.
//   - Monitoring: oldest_message.go finds the age of a queue, and trouble.go its hung and failing jobs.
//   - Schedules and sets: schedule.go, schedule_run.go and set.go.
//   - Restores: overdue.go finds the waits that would time out at once.
//
// Most tests of this package are in package fsm, because they need a state that commands have built.
package query
