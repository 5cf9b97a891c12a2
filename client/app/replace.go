package app

import (
	"runtime"
	"strings"
	"testing"
)

// canReplaceHandler reports whether the caller is a test that has not declared the job type itself.
// Two handlers in the code that declares a job type would panic in production, so they panic in
// its tests, too.
func (q *queue) canReplaceHandler() bool { return q.declaredIn != currentTest() }

// currentTest tells tests apart by their goroutines. Outside "go test", it is always empty.
func currentTest() string {
	if !testing.Testing() {
		return ""
	}
	stack := make([]byte, 64) // begins like "goroutine 7 [running]:"
	stack = stack[:runtime.Stack(stack, false)]
	return strings.Fields(string(stack))[1]
}
