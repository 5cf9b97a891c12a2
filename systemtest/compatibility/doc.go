// Package compatibility compares the working tree with the releases. It has only tests, with the build tag "system".
//
// They guard two guarantees. Programs that were written for a release keep working: client_test.go, library_test.go,
// app_test.go, api_test.go, command_test.go, metrics_test.go, alerts_test.go, values_test.go and chart_test.go. Data of a release opens
// whole: directory_test.go, crashed_test.go, standby_test.go, upgrade_test.go, workflow_retry_test.go and protobuf_test.go.
//
// A run builds one release from the history, and gives it all tests (releases_test.go). That is the
// latest release, unless CHECK_RELEASE names another one. For every release, testdata/recorded has
// data, names, flags, routes and metrics, which need no history (recorded_test.go, recorded_*_test.go).
// A recording never changes, so only a list of exceptions can make the tests accept a change. Each
// exception needs its remedy in docs/upgrading.md.
//
// The files released_*_test.go run the released tests of the four libraries, without the repeats. left_out_test.go lists those
// that do not run, and expected_test.go the known breaks. breaking_test.go shows those that the upgrade guide admits.
//
// Tests whose names begin with TestSystemQuick run with every change.
// "scripts/check.sh compatibility alone kubernetes" runs the others.
package compatibility
