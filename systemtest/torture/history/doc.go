// Package history records the requests of clients and checks the responses against the guarantees of FastQueue.
//
// Workers record each request with the time before it and after its response. After all queues have been emptied, Findings
// returns the violations.
//
// Every finding is a real violation. The checks can miss violations, because they do not know exactly when a request was
// applied: between its start and its end, or at any later time if its outcome is unknown.
package history
