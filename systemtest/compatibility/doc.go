// Package compatibility compares the working tree with the releases. It has only tests, with the build tag "system".
//
// Data of every release opens whole. testdata/recorded has a data directory and a backup of each
// release for each log store, and data_test.go opens them by each documented way. The type stock
// (stock*_test.go) has stored that data, and continues to use it. A recording never changes.
// systemtest/migration tests the directories of 0.1, and protobuf_test.go the numbers on disk.
//
// Programs of the latest release keep working:
//
//   - manual*_test.go run the examples of its manual, with its libraries and with today's.
//   - api_test.go, command_test.go, metrics_test.go, alerts_test.go, values_test.go and
//     chart_test.go compare today's program with what testdata/recorded has of that release.
//   - upgrade*_test.go upgrade a cluster under load, with the workers and senders of worker_test.go
//     and workflow_test.go. app_test.go upgrades an App.
//
// deploy*_test.go deploy one App from all four languages, also beside programs of the latest
// release, and require the same queues and schedules.
//
// breaks_test.go has the only list of exceptions.
//
// Tests whose names begin with TestSystemQuick run with every change, and build no release.
// "scripts/check.sh compatibility kubernetes" runs the others.
package compatibility
