//go:build system

package libraries

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// TestSystemLibrariesWithOldCluster uses a release without the stream and without kept jobs.
func TestSystemLibrariesWithOldCluster(t *testing.T) {
	t.Parallel()
	app := application(t)
	for language, line := range map[string][]string{"python": {python, "old_cluster.py"}, "typescript": {"node", "old_cluster.mjs"}} {
		t.Run(language, func(t *testing.T) {
			c := startCluster(t, release.Program(t, release.Level1), 1, "orders")
			ids := strings.Fields(finish(t, c.start(t, app, append(line, "send")...)))

			for _, action := range []string{"keep", "work"} {
				got := finish(t, c.start(t, app, append(line, action)...))
				if !regexp.MustCompile(`(?m)^UpgradeError: .*(?i:upgrade) `).MatchString(got) {
					t.Errorf("%s printed %q, want an UpgradeError that asks for an upgrade", action, got)
				}
				t.Log(got)
			}

			// The rejected send has stored nothing, and the worker has received nothing.
			stored := c.messages(t, "orders", client.Filter{})
			if len(stored) != 3 || len(ids) != 3 {
				t.Fatalf("the producer printed %q, and the queue has %+v", ids, stored)
			}
			for i, body := range []string{`"first"`, `"second"`, `"third"`} {
				if m := stored[i]; m.MessageID != ids[i] || m.Body != body || m.Attempts != 0 {
					t.Errorf("stored %+v, want message %s with the body %s and no attempt", m, ids[i], body)
				}
			}
			if m := stored[0]; m.Priority != 5 || m.Key != "order-1" || m.Attributes["shop"].StringValue != "north" {
				t.Errorf("the first message has lost an option: %+v", m)
			}
		})
	}
}
