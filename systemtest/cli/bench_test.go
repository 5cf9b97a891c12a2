//go:build long || system

package cli

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestBenchMeasuresTheProtocolThatItsFlagsName(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, "--metrics-open")
	for flags, usesStream := range map[string]bool{"--stream auto": true, "--stream always": true, "--stream never": false, "--http": false} {
		before := c.Members[0].Metric("fastqueue_stream_operations_total")
		out := c.MustRun(strings.Fields("bench --mode loop --callers 2 --duration 200ms " + flags)...)
		operations := c.Members[0].Metric("fastqueue_stream_operations_total") - before
		if operations > 0 != usesStream || !strings.Contains(out, "failed operations 0") {
			t.Errorf("%s: %d operations on streams\n%s", flags, operations, out)
		}
	}
	if _, stderr, code := c.Run("", "bench", "--http", "--stream", "always"); code != harness.ExitUsage || !strings.Contains(stderr, "leave one of them out") {
		t.Errorf("flags that contradict each other: exit code %d, %s", code, stderr)
	}
}
