//go:build system

package manual

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// The mistake in docs/warnings.md must be an error, although this test does not ask for strict
// mode. That shows that the other examples run in strict mode, too.
func TestSystemExamplesRunInStrictMode(t *testing.T) {
	t.Parallel()
	code := map[string]string{"python": harness.BlocksOf(t, "docs/warnings.md")[0].Text}
	command := pythonPrograms(t, []snippet{{page: "warnings.md", code: code}})(0)
	r := harness.NewReader(t)

	got := r.Bash(command)
	if !strings.Contains(got, "[step_value_changes at ") || !strings.Contains(got, ".py:5]") {
		t.Errorf("the error is %q, want one with the code and the line", got)
	}
	if got := r.Bash("FASTQUEUE_STRICT= " + command); got != "None" {
		t.Errorf("without strict mode, the error is %q", got)
	}
	if got := r.Bash("FASTQUEUE_SILENCE=step_value_changes " + command + " 2>&1"); got != "None" {
		t.Errorf("with the code silenced, the output is %q", got)
	}
}
