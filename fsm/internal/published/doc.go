// Package published has the values that the writer hands to other goroutines without the store: those
// of the whole state (state.go), and those of each queue (queue.go).
//
// Raft's FSM goroutine writes them, and package query reads them. A few fields of a queue go the other
// way, and cache what a query has found. No result of a command depends on any of them.
package published
