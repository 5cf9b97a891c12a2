// Package compatibility compares the working tree with each released commit. It has only tests, with the build tag "system".
//
// They guard two guarantees. Programs that were written for a release keep working: client_test.go, library_test.go,
// api_test.go, command_test.go, metrics_test.go, alerts_test.go, values_test.go and chart_test.go. Data of a release opens
// whole: directory_test.go, crashed_test.go, standby_test.go, upgrade_test.go and protobuf_test.go.
//
// The tests record nothing. They build each release from the history (package release) and ask its program, so only a list of
// exceptions can make them accept a change. Each exception needs its remedy in docs/upgrading.md.
//
// Tests whose names begin with TestSystemQuick run with every change, and the others at night. They need protoc, and the
// tools of "sdk/python/check.sh install" and "sdk/typescript/check.sh install".
package compatibility
