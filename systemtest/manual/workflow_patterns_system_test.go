//go:build system

package manual

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemQuickWorkflowPatternsInPython runs each program of the page to its end, and compares
// what it prints with the block that follows it.
func TestSystemQuickWorkflowPatternsInPython(t *testing.T) {
	t.Parallel()
	const page = "workflow-patterns.md"
	all := snippetsOf(t, page)
	for i := range all {
		all[i].exits = true
	}
	if len(all) < 7 {
		t.Fatalf("%s has only %d programs", page, len(all))
	}
	runSnippets(harness.NewReader(t), all, pythonPrograms(t, all))
}
