//go:build system

package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// manyQueues returns a file with n queues, in pairs of a queue and its dead-letter queue.
func manyQueues(prefix string, n int) string {
	file := []string{"queues:"}
	for i := range n / 2 {
		file = append(file, fmt.Sprintf("  - {name: %s%d, max_attempts: 5, dead_letter_queue: %[1]s%[2]d.dead}\n  - {name: %[1]s%[2]d.dead}", prefix, i))
	}
	return strings.Join(file, "\n")
}

func applierOf(c *harness.Cluster) *applier {
	a := &applier{harness.NewShell(c.T, c.Members[0]), c.Client(0)}
	a.Binary = harness.Program(c.T)
	return a.with("FASTQUEUE_TOKEN="+c.Token(), "FASTQUEUE_URL="+strings.Join(c.URLs(0), ","))
}

func TestSystemApplyFinishesAfterAKilledLeader(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	a, leader := applierOf(c), c.MustWaitLeader()
	began := time.Now()
	a.OK("apply", "-f", a.File("first.yaml", manyQueues("first", 1_000)))
	t.Logf("1,000 queues took %v", time.Since(began))

	const n = 3_000
	file := manyQueues("q", n)
	first := make(chan harness.CommandResult)
	go func() { first <- a.with("FASTQUEUE_URL="+leader.URL()).Run(file, "apply", "-f", "-") }()
	must(t, nodes.Until(t.Context(), nodes.Timeout, "apply has begun", func() error {
		_, err := a.api.Queue(t.Context(), "q0.dead")
		return err
	}))
	leader.MustKill()
	got := <-first
	t.Logf("exit code %d: %s", got.Code, got.Stderr)
	if got.Code != 0 && !strings.Contains(got.Stderr, "Run the command again") {
		t.Error("the error has no advice")
	}
	c.MustWaitLeader()
	a.OK("apply", "-f", a.File("second.yaml", file))
	a.apply(file, "--dry-run", "", "Nothing to change")
	count := 0
	for _, err := range a.api.EachQueue(t.Context(), client.QueueFilter{Prefix: "q"}) {
		must(t, err)
		count++
	}
	if count != n {
		t.Errorf("%d queues, want %d", count, n)
	}
}

// TestSystemApplyDuringAnUpgrade uses a node of the latest release, and then today's program before
// the level has risen. Helm runs apply at that time.
func TestSystemApplyDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	c := harness.StartClusterOf(t, release.Program(t, release.Latest), 1)
	a := applierOf(c)
	a.apply("queues: [{name: a}]", "", "create queue a")
	changes := func(attempts int64) {
		t.Helper()
		a.apply(a.OK("export"), "--prune", "", "Nothing to change")
		a.OK("apply", "-f", a.File("a.yaml", fmt.Sprintf("queues: [{name: a, max_attempts: %d}]", attempts)))
		var q struct {
			MaxAttempts int64 `json:"max_attempts"`
		}
		must(t, json.Unmarshal([]byte(a.OK("queue", "show", "a", "-o", "json")), &q))
		if q.MaxAttempts != attempts {
			t.Errorf("the queue has %+v, want %d attempts", q, attempts)
		}
	}
	changes(3)
	n := c.Members[0]
	n.MustKill()
	n.Binary = harness.Program(t)
	n.MustStart()
	n.MustWaitReady()
	changes(4)
}
