// Package schedule keeps the schedules that send a message at planned times, and applies their commands.
//
// Table is a part of the state of package fsm, and follows its rules of determinism. Only Raft's FSM
// goroutine uses it. Queues lists all that it needs of the writer of jobs (fsm/schedule.go). Customer
// schedules belong to their queue, and are in fsm/customer_schedule.go.
package schedule
