package harness

import (
	"os/exec"
	"strings"
	"testing"
)

// SpringClasspath returns the class path of an application with the starter, which it compiles
// unless the cache of the checks has it.
func SpringClasspath(t *testing.T) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command("../../sdk/java/check.sh", "classpath")
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("the starter does not compile: %v\n%s", err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}
