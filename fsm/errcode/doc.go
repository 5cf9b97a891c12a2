// Package errcode has the codes with which the cluster explains itself: why it rejects a request
// (code.go), what it warns of (warning.go), and what keeps a job from being delivered (blocker.go).
//
// Results in the log contain only codes and values, because a sentence that changes between two versions
// would make replicas diverge. Package httpd adds the status and the sentence.
//
// The state machine rejects a command with Reject or Rejected. The layers above it turn such a result
// into an Error with Of, and test for a code with Has (error.go).
package errcode
