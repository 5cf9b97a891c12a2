//go:build system

package cluster

import (
	"os/exec"
	"strings"
	"testing"
)

// TestSystemFaultClockNeedsItsBuildTag: other builds must not let tests change the clock.
func TestSystemFaultClockNeedsItsBuildTag(t *testing.T) {
	t.Parallel()
	for tags, want := range map[string]bool{"": false, "system": false, "faultclock": true} {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-tags", tags, "../../cmd/fastqueue").Output()
		if err != nil {
			t.Fatalf("go list -tags %q: %v", tags, err)
		}
		if has := strings.Contains(string(out), "systemtest/torture/clock\n"); has != want {
			t.Errorf("built with the tags %q it has a fault clock: %v, want %v", tags, has, want)
		}
	}
}
