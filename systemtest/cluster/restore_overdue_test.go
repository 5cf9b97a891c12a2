//go:build long || system

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestRestoreLeavesTimeForOverdueWaits follows "Resume the cluster" in docs/backups.md.
func TestRestoreLeavesTimeForOverdueWaits(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	n, ctx, ids := c.Members[0], t.Context(), map[string]string{}
	c.MustRun("queue", "create", "orders")
	for _, key := range []string{"finished", "approved", "unknown", "late"} {
		ids[key] = strings.TrimSpace(c.MustRun("send", "orders", key, "--key", key))
	}
	const timeout = 10 * time.Second
	working, stop := context.WithCancel(ctx)
	defer stop()
	stopped := make(chan error, 1)
	go func() {
		stopped <- c.Client(0).Work(working, "orders", client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			_, err := client.WaitFor[string](ctx, d, "approval", timeout)
			return err
		})
	}()
	wantQueue := func(waiting, ready int64) {
		harness.Eventually(t, "the orders wait", func() error {
			if q, err := c.Client(0).Queue(ctx, "orders"); err != nil || q.Waiting != waiting || q.Ready != ready {
				return fmt.Errorf("%+v, %v", q, err)
			}
			return nil
		})
	}
	wantQueue(4, 0)
	stop()
	<-stopped
	backup := filepath.Join(t.TempDir(), "cluster.fqb")
	c.MustRun("backup", backup)
	wantQueue(0, 4)
	n.MustKill()
	must(t, os.RemoveAll(n.DataDir))

	report, says, code := harness.RunProgram(t, c.Binary, harness.Environment(), "", "restore", backup, "--data-dir", n.DataDir, "--node-name", n.Name)
	for key, id := range ids {
		if want := fmt.Sprintf(`the wait "approval" of job %s (key %q)`, id, key); code != 0 || !strings.Contains(report, want) {
			t.Fatalf("code %d without %s:\n%s%s", code, want, report, says)
		}
	}
	if !strings.Contains(report, `orders: 4 for the signal "approval"`) || !strings.Contains(says, "--waits-for") {
		t.Errorf("the waits for signals are missing:\n%s%s", report, says)
	}
	n.MustStart()
	n.MustWaitReady()
	must(t, c.LogIn(ctx))
	c.MustRun("delete", "orders", ids["finished"], "--force")
	c.MustRun("signal", "orders", ids["approved"], "approval", `"ada"`)
	c.MustRun("return", "orders", ids["unknown"], "--delay", "24h")
	wantQueue(2, 1)
	c.MustRun("cluster", "resume")
	wantQueue(1, 2)
	for key, timesOut := range map[string]bool{"approved": false, "unknown": false, "late": true} {
		if job := c.MustRun("peek", "orders", ids[key], "-o", "json"); strings.Contains(job, `"timeout"`) != timesOut {
			t.Errorf("the order %s is %s", key, job)
		}
	}
}
