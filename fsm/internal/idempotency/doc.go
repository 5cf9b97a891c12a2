// Package idempotency stores the results of commands, so that a retry gets the first result and is not
// applied again.
//
// A node numbers its commands in a session (session.go), and a client can give a request an idempotency
// key (scope.go), which an index in memory finds (key_index.go). Both keep their results in scopes.
// The sessions of clients on a stream are in fsm/client_session.go.
//
// Results is a part of the state of package fsm, and follows its rules of determinism. Only Raft's FSM
// goroutine uses it. Of the rest, it needs only its budgets and one function that sets timers.
package idempotency
