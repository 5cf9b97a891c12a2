// Package asroot marks the tests that need root. It imports nothing of FastQueue, so that the tests
// of any package can use it.
package asroot

import (
	"os"
	"testing"
)

// Require skips a test unless it runs as root. If the environment variable CI is set, the test
// fails instead, because nobody would notice that it never runs.
func Require(t testing.TB, purpose string) {
	t.Helper()
	require(t, os.Geteuid(), purpose)
}

func require(t testing.TB, userID int, purpose string) {
	t.Helper()
	switch {
	case userID == 0:
	case os.Getenv("CI") == "":
		t.Skipf("this test needs root %s", purpose)
	default:
		t.Fatalf("this test needs root %s: run it as root, or unset CI to skip it", purpose)
	}
}
