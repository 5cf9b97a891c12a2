// Package jobstate has the stored form of a job, and the rules that need nothing but one job. The
// writer, the queries and the checks share it. It never writes to the store.
//
// Message is the part of a job that changes. Its bytes, like all encodings here, are permanent: every
// later release must read them.
//
//   - message.go has Message and its encoding, and rules.go its version, attempts and failures.
//   - ready.go and finished.go have the items by which a queue lists its jobs, and group.go the first
//     ready jobs of a group.
//   - key.go has deduplication keys and replacements, output.go the output of a job, and bytes.go
//     what a job counts for quotas.
//   - step.go has the counters and the index of a job's steps. step_suspension.go has the states of
//     waits and stops, and step_saga.go those of a rollback, each with a diagram. step_encoding.go
//     stores them.
//
// A value belongs to the goroutine that has decoded it.
package jobstate
