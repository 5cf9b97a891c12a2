//go:build system

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemTimeAhead starts a node once with a clock that is a year ahead, and follows FastQueueTimeAhead in docs/alerts.md.
func TestSystemTimeAhead(t *testing.T) {
	t.Parallel()
	binary, clockFile := filepath.Join(t.TempDir(), "fastqueue"), filepath.Join(t.TempDir(), "clock")
	must(t, nodes.Build(t.Context(), binary, "-tags", "faultclock"))
	c := harness.NewCluster(t, binary, 1)
	n := c.Members[0]
	n.Env = append(n.Env, clock.Variable+"="+clockFile)
	must(t, c.Open(t.Context()))
	c.MustCreateQueue("jobs", time.Minute)
	c.MustCreateQueue("reports", time.Minute)
	c.MustRun("send", "jobs", "before")
	_, err := c.Client(0).CreateSchedule(t.Context(), "hourly", client.ScheduleSettings{
		Cron: "0 * * * *", Queue: "reports", Message: client.Message{Body: "report"},
	})
	must(t, err)
	start := func(offset time.Duration) {
		must(t, clock.Write(clockFile, clock.Setting{Offset: offset, Speed: 1}))
		n.MustStart()
		n.MustWaitReady()
		must(t, c.LogIn(t.Context()))
	}
	n.MustKill()
	start(365 * 24 * time.Hour)
	n.MustKill()
	start(0)

	if status := c.StatusSays("Degraded."); !strings.Contains(status, "The time of the cluster is 365 days ahead") {
		t.Errorf("the status is\n%s", status)
	}
	harness.Eventually(t, "the metric and the log", func() error {
		_, metrics, err := n.Get("/metrics")
		must(t, err)
		log, err := os.ReadFile(n.LogPath)
		must(t, err)
		metric := harness.Line(metrics, "fastqueue_time_ahead_seconds")
		if logged := strings.Contains(string(log), "FastQueueTimeAhead"); !logged || !strings.Contains(metric, " 3.153") {
			return fmt.Errorf("the metric is %q, and the log says it: %v", metric, logged)
		}
		return nil
	})
	c.MustRun("send", "jobs", "delayed", "--delay", "5s")
	n.MustKill()

	old := filepath.Join(t.TempDir(), "old")
	must(t, os.Rename(n.DataDir, old))
	if _, says, code := harness.RunProgram(t, binary, harness.Environment(), "", "restore", old, "--reset-time", "--data-dir", n.DataDir); code != 0 {
		t.Fatalf("restore ended with code %d: %s", code, says)
	}
	start(0)
	c.MustRun("cluster", "resume")
	schedule, err := c.Client(0).Schedule(t.Context(), "hourly")
	must(t, err)
	if schedule.Next == nil || time.Until(*schedule.Next) > time.Hour {
		t.Errorf("the next report is at %v", schedule.Next)
	}
	for _, want := range []string{"before", "delayed"} {
		got, err := c.Client(0).Receive(t.Context(), "jobs", client.ReceiveOptions{Wait: 20 * time.Second})
		if err != nil || len(got) != 1 || got[0].Body != want {
			t.Fatalf("received %v, %v; want %s", got, err, want)
		}
	}
	c.StatusSays("Healthy.")
}
