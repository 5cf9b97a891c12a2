//go:build system && linux

package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The disk stays full for longer than a lease. No job may fail or run twice.
func TestSystemWorkerWaitsForDiskSpace(t *testing.T) {
	t.Parallel()
	must(t, buildGoWorker())
	const lease = 6
	disk := harness.MountDisk(t, "160m")
	started := harness.NewCluster(t, harness.Program(t), 1, "--disk-reserve=128MiB", "--segment-bytes=1MiB")
	started.Members[0].DataDir = filepath.Join(disk, "data")
	must(t, started.Open(t.Context()))
	c := &cluster{started.Cluster, harness.AdminClient(t, started.Cluster)}
	jobs := []string{"step", "result", "follow-up"}
	var all []*scene
	for _, v := range variants() {
		if !v.isLibrary {
			continue
		}
		s := newScene(t, c, v)
		s.createForSteps(0)
		s.allow("send", s)
		s.send(flow("step", step("a", s.untilReleased())), flow("follow-up", s.untilReleased(), "continue"))
		sent, err := s.admin.Send(t.Context(), s.queue, client.Message{Body: "result large 1000", Delay: time.Hour})
		must(t, err)
		s.ids["result"] = sent.MessageID
		s.start(options{slots: 3, visibility: lease})
		s.begins("step")
		s.begins("follow-up")
		all = append(all, s)
	}
	filler := harness.FillDisk(t, disk, 10<<20)
	within(t, nodes.Timeout, "the node rejects steps", func() bool {
		return strings.Contains(c.Nodes[0].Process().Output(), "less than an eighth")
	})
	for _, s := range all {
		s.retry("result")
		s.begins("result")
		s.release()
	}
	for _, s := range all {
		for _, job := range jobs {
			s.logs(s.workers[0], fmt.Sprint("for its ", job))
		}
	}
	time.Sleep((lease + 2) * time.Second)
	for _, s := range all {
		if q := s.details(); q.Leased != 3 {
			t.Errorf("%s: %d jobs have kept their leases", s.variant, q.Leased)
		}
	}
	must(t, os.Remove(filler))
	for _, s := range all {
		for _, job := range jobs {
			s.ends(job, 0)
			s.ranOnce(job)
		}
		s.hasEntries("step", "step:a")
		s.isDone("result", strings.Repeat("x", 1_000))
		s.begins("follow-up-next")
	}
}
