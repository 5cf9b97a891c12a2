//go:build system

package cli

import (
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

// TestSystemApplyAtLevel1 uses a node of the last release, and then today's program before the level has risen.
func TestSystemApplyAtLevel1(t *testing.T) {
	t.Parallel()
	c := harness.StartClusterOf(t, release.Program(t, release.Level1), 1)
	a := applierOf(c)
	const file = "queues: [{name: a}, {name: b}]\nschedules: [{name: s, queue: a, cron: 0 2 * * *, message: {MessageBody: m}}]"
	a.apply(file, "", "create queue a\ncreate queue b\ncreate schedule s")
	a.OK("send", "b", "hello")
	a.OK("auth", "api-key", "create", "ci", "--can", "backup", "--sqs")
	check := func() {
		t.Helper()
		before := a.OK("export")
		a.apply(before, "--prune", "", "Nothing to change")
		a.with("API_KEY_CI="+firstKey).rejects(before, harness.ExitConflict, "needs an upgrade")
		a.rejects("queues: [{name: a, keep_finished: 1h}]", harness.ExitConflict, "needs an upgrade")
		a.Refused(harness.ExitConflict, "needs an upgrade", "apply", "--prune", "-f", a.File("none.yaml", "{queues: [], schedules: []}"))
		a.Refused(harness.ExitConflict, "upgrade_unfinished", "queue", "delete", "b", "--if-empty")
		if after := a.OK("export"); after != before {
			t.Errorf("rejected commands have left\n%s", after)
		}
	}
	check()
	if _, err := a.api.CreateAPIKeyWith(t.Context(), "given", client.APIKeySettings{Can: []string{"backup"}, SQS: true, Key: firstKey}); err == nil || !strings.Contains(err.Error(), "is not a field") {
		t.Errorf("a given key at the old node: %v", err)
	}
	n := c.Members[0]
	n.MustKill()
	n.Binary = harness.Program(t)
	n.MustStart()
	n.MustWaitReady()
	check()
}

// TestSystemApplyAtLevel2 uses a node that does not know who needs a queue.
func TestSystemApplyAtLevel2(t *testing.T) {
	t.Parallel()
	a := applierOf(harness.StartClusterOf(t, release.Program(t, release.Level2), 1))
	a.addTeams()
	team := a.withRights("manage a.*")
	team.apply("{queues: [{name: a.jobs}, {name: a.failed, dead_letter_queue: a.archive}], schedules: []}", "--prune",
		"delete schedule old\ndelete queue a.old", "a set that has not ended", "--prune may miss")
	a.says(team.Run(takenScheduleName, "apply", "-f", "-"), []string{"apply cannot check", "1 of 2 changes were made. Correct the cause"})
}
