// Package limits has the limits of messages and of the state, for every layer that checks or shows them.
//
// limits.go has those that docs/limits.md must list, and a test compares the two. sizes.go has other
// sizes that both the state machine and the API use. The limits of the work of one log entry are in
// fsm/budget.go.
package limits
