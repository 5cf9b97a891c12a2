// Package verify checks the whole stored state, for tests and for "fastqueue restore --check".
//
// All follows each record to those that belong to it, and reports damage, contradictions and leftovers
// (verify.go). It reads a query.View, and compares it with the State that a node would load. A new table
// needs a line in verify.go, and a check:
//
//   - queue.go, limiter.go and quota.go check a queue's counters, groups, rates and bytes.
//   - message.go checks each job with its keys, labels and output, and step.go its steps and children.
//   - records.go checks what is not part of a queue, such as sets, users and stored results.
//   - timer.go checks that everything that waits has a timer.
//
// Its tests are in fsm/verify_test.go, because they need a state that commands have built.
package verify
