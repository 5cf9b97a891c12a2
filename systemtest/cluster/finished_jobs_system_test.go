//go:build system && linux

package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemFinishedJobsMakeRoom stores results that cannot be compressed, five times as much as fits above the reserve. No send may
// be rejected. The reserve is half of the default, so the space of trimmed jobs has less time to return.
func TestSystemFinishedJobsMakeRoom(t *testing.T) {
	t.Parallel()
	const (
		disk, reserve  = "640m", "512MiB"
		jobs           = 640 << 20 / client.MaxResultBytes
		bytesPerSecond = 8 << 20
	)
	var disks []string // mounted first, so that the nodes stop before them
	for range 3 {
		disks = append(disks, harness.MountDisk(t, disk))
	}
	c := harness.NewCluster(t, harness.Program(t), len(disks), "--disk-reserve", reserve, "--segment-bytes", "16MiB")
	for i, n := range c.Members {
		n.DataDir = filepath.Join(disks[i], "data")
	}
	must(t, c.Open(t.Context()))
	must(t, c.CreateQueue(t.Context(), "kept", client.QueueSettings{KeepFinished: 3600, VisibilityTimeout: 3600}))
	api := c.Client(0)
	random := make([]byte, client.MaxResultBytes*3/4)
	pace := time.NewTicker(time.Second * client.MaxResultBytes / bytesPerSecond)
	defer pace.Stop()
	began, leastFree := time.Now(), 640<<20
	for i := range jobs {
		<-pace.C
		if _, err := api.Send(t.Context(), "kept", client.Message{Body: "job"}); err != nil {
			t.Fatalf("send after %d MiB of results: %v", i*client.MaxResultBytes>>20, err)
		}
		deliveries, err := api.Receive(t.Context(), "kept", client.ReceiveOptions{Max: 1})
		if err != nil || len(deliveries) != 1 {
			t.Fatalf("received %d messages: %v", len(deliveries), err)
		}
		rand.Read(random)
		must(t, api.DeleteWithResult(t.Context(), "kept", deliveries[0].ReceiptHandle, base64.StdEncoding.EncodeToString(random)))
		if i%32 == 0 {
			leastFree = min(leastFree, c.Members[0].Metric("fastqueue_disk_free_bytes"))
		}
	}
	leader := c.MustWaitLeader()
	kept, trimmed := leader.Metric(`fastqueue_queue_finished_jobs{queue="kept"}`), leader.Metric(`fastqueue_queue_trimmed_jobs_total{queue="kept"}`)
	t.Logf("%d jobs in %s: %d are kept, and at least %d MiB were free", jobs, time.Since(began).Round(time.Second), kept, leastFree>>20)
	if trimmed < jobs/2 {
		t.Errorf("only %d of %d jobs were trimmed, so the results did not fill the disks", trimmed, jobs)
	}
}
