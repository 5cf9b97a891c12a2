// Package txn has what all parts of the state machine share while they apply log entries: the batch
// of the store, the clock and the sequence of IDs.
//
// The state of package fsm has one Txn, and each part embeds a pointer to it. Only Raft's FSM goroutine
// uses it.
package txn
