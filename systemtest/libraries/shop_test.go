//go:build system

package libraries

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// shopEffects has every line of the ledger, as often as it must be there.
var shopEffects = map[string][]string{
	"an approved order": {"charge order-4711", "label sofa", "label lamp", "call carrier for order-4711",
		"ship order-4711 with label-sofa label-lamp", "ask for a review of order-4711"},
	"a timeout":      {"charge order-4712", "refund order-4712"},
	"a failed step":  {"charge order-4713", "label piano", "call carrier for order-4713", "refund order-4713"},
	"a failed child": {"charge order-4714", "refund order-4714"},
	"a killed worker": {"charge order-4715", "label desk", "call carrier for order-4715", "call carrier for order-4715",
		"ship order-4715 with label-desk", "ask for a review of order-4715"},
	"a cancelled reminder": {"remind cart-2"},
	"a full queue": {"charge box-1", "invoice box-1", "count box-1", "pack box-1", "charge box-2", "invoice box-2", "count box-2", "pack box-2",
		"charge box-3", "invoice box-3", "count box-3", "pack box-3", "charge box-4", "invoice box-4", "count box-4"},
	"a time limit": {"export order-4711 paid in attempt 2", "export order-4711 shipped in attempt 1"},
	"a debounce":   {"index lamp v12"},
	"a dead job":   {"refund box-4, which died in shop.pack of out_of_stock"},
}

// TestSystemShop runs docs/examples/shop with an API key that can only send and receive.
func TestSystemShop(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(repository, "docs/examples/shop"))))
	must(t, os.WriteFile(filepath.Join(dir, "ledger.txt"), nil, 0o644))
	pipInstall(t, dir, released(t, wheelName), "pytest", "--constraint", filepath.Join(repository, "sdk/python/requirements-dev.txt"))
	run(t, dir, "npm", "init", "--yes")
	npmInstall(t, dir)
	run(t, dir, "env", "FASTQUEUE_URL=http://"+fixture.FreeAddress(t), "venv/bin/pytest") // without a node

	c := startCluster(t, harness.Program(t), 3, "unused")
	fastqueue := func(args ...string) string {
		line := []string{"env", "FASTQUEUE_URL=" + strings.Join(c.URLs(0), ","), "FASTQUEUE_TOKEN=" + c.Token(), harness.Program(t)}
		return run(t, dir, append(line, args...)...)
	}
	ledger := func() []string {
		text, err := os.ReadFile(filepath.Join(dir, "ledger.txt"))
		must(t, err)
		return strings.Split(strings.TrimSpace(string(text)), "\n")
	}
	c.useKey(t, "deploy", "manage shop.*")
	finish(t, c.start(t, dir, python, "-m", "fastqueue", "sync", "shop:app"))
	finish(t, c.start(t, dir, "node", "warehouse.mts", "sync"))
	c.useKey(t, "shop", "send shop.*", "receive shop.*")
	fastqueue("queue", "update", "shop.remind", "--deduplication-window", "1s") // the cancel comes later

	// The leader dies while finished jobs wait for a full queue. The warehouse then finds jobs for more than four slots.
	customers := c.start(t, dir, python, "-u", "customers.py")
	must(t, customers.WaitOutput(t.Context(), "orders placed")) // so no election can make the approval late
	worker := c.start(t, dir, python, "-m", "fastqueue", "work", "shop:app")
	must(t, worker.WaitOutput(t.Context(), "waits for room for its follow-up jobs in shop.renewed"))
	leader, err := c.WaitLeader(t.Context())
	must(t, err)
	c.killLeader(t, leader)
	warehouse := c.start(t, dir, "node", "warehouse.mts")
	c.restart(t, leader)
	c.waitForShop(t)
	want := strings.TrimSpace(codeIn(fixture.RepositoryFile(t, "docs/examples/shop/README.md"), "text")[0])
	if got := finish(t, customers); got != want {
		t.Errorf("customers.py printed %q, want %q", got, want)
	}

	// The worker dies in the only running step, so nothing else may be repeated.
	fastqueue("send", "shop.fulfil", `{"id": "order-4715", "total": 200, "items": ["desk"]}`)
	must(t, nodes.Until(t.Context(), nodes.Timeout, "the step ship runs", func() error {
		if lines := ledger(); !slices.Contains(lines, "call carrier for order-4715") {
			return fmt.Errorf("the ledger has %q", lines)
		}
		return nil
	}))
	must(t, worker.Kill())
	worker = c.start(t, dir, python, "-m", "fastqueue", "work", "shop:app")
	c.waitForShop(t)
	stop(t, worker)
	stop(t, warehouse)

	checkShopLedger(t, ledger())
	if out := warehouse.Output(); !strings.Contains(out, "4 running") || strings.Contains(out, "5 running") {
		t.Error("the warehouse did not run four jobs at a time")
	}
	for key, want := range map[string]string{"order-4711": `shop\.fulfil .* done`, "cart-1": `shop\.remind .* cancelled`, "box-4": `shop\.renew .* done`} {
		if got := fastqueue("find", key); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("find %s printed %q, want %s", key, got, want)
		}
	}
	finish(t, c.start(t, dir, python, "-c", "import shop; shop.fulfil.queue.create()")) // without the right manage
}

// waitForShop waits until all jobs are finished or dead, like the label for the fireworks.
func (c *cluster) waitForShop(t *testing.T) {
	t.Helper()
	must(t, nodes.Until(t.Context(), nodes.CatchUpTimeout, "all jobs are finished", func() error {
		for q, err := range c.admin.EachQueue(t.Context(), client.QueueFilter{}) {
			if err != nil {
				return err
			}
			if q.MessageCount > q.Dead {
				return fmt.Errorf("%s has %d jobs", q.Name, q.MessageCount)
			}
		}
		return nil
	}))
}

func checkShopLedger(t *testing.T, lines []string) {
	t.Helper()
	if fifo := shopEffects["a time limit"]; slices.Index(lines, fifo[0]) > slices.Index(lines, fifo[1]) {
		t.Errorf("%q came after %q", fifo[0], fifo[1])
	}
	for name, effects := range shopEffects {
		for _, effect := range effects {
			if i := slices.Index(lines, effect); i >= 0 {
				lines = slices.Delete(lines, i, i+1)
			} else {
				t.Errorf("%s: the ledger lacks %q", name, effect)
			}
		}
	}
	if len(lines) > 0 {
		t.Errorf("these effects are wrong or repeated: %q", lines)
	}
}
