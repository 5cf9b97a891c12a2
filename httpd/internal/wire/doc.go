// Package wire has the JSON of messages, which requests and streams share. It validates that JSON,
// turns it into commands and queries, and builds responses from their results.
//
//	message_*.go   one file for each operation, and for attributes, batches, filters and names
//	follow_up.go   jobs that a delete sends
//	step.go        saved steps and signals
//	step_wait.go   waits for a time, a signal or children
//	search.go      parameters, cursors and counts of searches
//	body.go        size limits and buffers for bodies and frames
//	value.go       times and the field Action
package wire
