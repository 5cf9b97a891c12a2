// Package relay sends the rows of an outbox table in PostgreSQL to their queues. It is an ordinary client of the cluster.
//
// The relay visits the queues that have rows in turn, so a queue that is full does not delay the others. Each visit is one
// transaction: it locks a batch of rows, sends them with their IDs as deduplication keys, deletes the confirmed ones and commits.
// After a crash, the rows are still there, and the queue recognizes those that it has. The relay keeps no cursor, because
// transactions do not commit in the order of their row numbers.
//
// A row has one of three results:
//
//	confirmed  the queue has the job; the row is deleted
//	rejected   the row can never be sent as it is; it stays with its error until an operator clears that
//	neither    a temporary error or an unknown outcome; the row stays unchanged and is sent again
//
// relay.go has the loop, batch.go decides the results, table.go has all SQL, and report.go has the log and the metrics.
// options.go has the rows of job types, which can have keys of their own, and sends them concurrently.
// action.go has the rows that signal, stop or cancel a job. embedded.go runs a relay inside "fastqueue dev" and test nodes.
// Apart from the concurrent requests, one goroutine owns the connection and all state. Only the metrics are read by others.
package relay
