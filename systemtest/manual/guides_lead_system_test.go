//go:build system

package manual

import (
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemQuickLeadingAppSnippetsInPython runs the App version of each snippet that has one. It
// must print the same as the other versions, also when a reader runs it again.
func TestSystemQuickLeadingAppSnippetsInPython(t *testing.T) {
	t.Parallel()
	var all []snippet
	for _, s := range snippets(t) {
		if code := s.code["app"]; code != "" {
			s.code["python"] = code
			all = append(all, s)
		}
	}
	if len(all) < 4 {
		t.Fatalf("only %d snippets begin with App", len(all))
	}
	r, command := harness.NewReader(t), pythonPrograms(t, all)
	runSnippets(r, all, command)
	runSnippets(r, all, command)
}
