// Package schedule keeps the schedules that send a message at planned times, and applies their commands.
//
// Table has the schedules that are configuration (schedule.go). Customers has those that are data of
// a queue, which can have a million (customer.go).
//
// Both are parts of the state of package fsm, and follow its rules of determinism. Only Raft's FSM
// goroutine uses them. Queues and CustomerQueues list all that they need of the writer of jobs
// (fsm/schedule.go).
package schedule
