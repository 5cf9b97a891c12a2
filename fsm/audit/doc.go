// Package audit keeps the audit trail, which says who changed the cluster.
//
// Action decides which commands are recorded, and under which name (action.go), and change.go says what
// they change. Trail stores the records, merges repeats, and deletes old ones (trail.go). fsm/audit.go adds
// to a record what only the state knows. Package query lists the records, and Filter selects some (filter.go).
//
// Trail is a part of the state of package fsm, and follows its rules of determinism. Only Raft's FSM
// goroutine uses it.
package audit
