//go:build system && linux

package cluster

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func noise(size int) string {
	random := make([]byte, size*3/4)
	rand.Read(random)
	return base64.StdEncoding.EncodeToString(random)
}

// greedyJob stores much for a job of the queue "big".
type greedyJob func(context.Context, *client.Client, client.Delivery) error

var greedyJobs = map[string]greedyJob{
	"follow-up jobs": func(ctx context.Context, api *client.Client, d client.Delivery) error {
		next := client.FollowUp{Queue: "big", Message: client.Message{Body: noise(500_000), Delay: time.Hour}}
		return api.Delete(ctx, "big", d.ReceiptHandle, next)
	},
	"small follow-up jobs": func(ctx context.Context, api *client.Client, d client.Delivery) error {
		next := make([]client.FollowUp, 100)
		for i := range next {
			next[i] = client.FollowUp{Queue: "big", Message: client.Message{Body: noise(3_900), Delay: time.Hour}}
		}
		return api.Delete(ctx, "big", d.ReceiptHandle, next...)
	},
	"children": func(ctx context.Context, api *client.Client, d client.Delivery) error {
		child := client.Message{Body: noise(500_000), Delay: time.Hour}
		call := &client.JobWait{Kind: client.KindCall, Name: "call", Queue: "big", Children: []client.Message{child}}
		_, err := api.Return(ctx, "big", client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Wait: call})
		return err
	},
	"steps": func(ctx context.Context, api *client.Client, d client.Delivery) error {
		return api.SaveStep(ctx, "big", d.ReceiptHandle, time.Hour, client.StepOutcome{Name: "a", Value: noise(200_000)})
	},
	"results": func(ctx context.Context, api *client.Client, d client.Delivery) error {
		return api.DeleteWithResult(ctx, "big", d.ReceiptHandle, noise(200_000))
	},
}

// Workers write as fast as they can to three nodes with the default flags. All nodes must stay up,
// and start again with their full disks, so that an operator can purge.
func TestSystemWorkersCannotFillTheDisks(t *testing.T) {
	t.Parallel()
	for name, job := range greedyJobs {
		t.Run(name, func(t *testing.T) {
			var disks, fillers []string
			for range 3 {
				disks = append(disks, harness.MountDisk(t, "1200m"))
			}
			c := harness.NewCluster(t, harness.Program(t), len(disks))
			for i, n := range c.Members {
				n.DataDir = filepath.Join(disks[i], "data")
			}
			must(t, c.Open(t.Context()))
			api := c.Client(0)
			must(t, c.CreateQueue(t.Context(), "big", client.QueueSettings{MaxLength: 1_000_000, KeepFinished: 3600, VisibilityTimeout: 3600}))
			c.MustCreateQueue("other", time.Minute)
			for _, queue := range []string{"other", "big", "big", "big"} {
				_, err := api.SendBatch(t.Context(), queue, slices.Repeat([]client.Message{{Body: "job"}}, 1_000))
				must(t, err)
			}
			for _, disk := range disks { // saves the time to write the first 700 MiB
				fillers = append(fillers, harness.FillDisk(t, disk, 400<<20))
			}
			c.StatusSays("Degraded.")

			stored := workUntilHeldBack(t, c, job)
			t.Logf("%d writes have left %d MiB free", stored, harness.FreeBytes(t, disks[0])>>20)
			logged := "less than a"
			if name == "results" { // trimming can keep up with them
				logged = "the disk is low"
			}
			for _, n := range c.Members {
				if !n.Running() || !strings.Contains(n.Process().Output(), logged) {
					t.Fatalf("%s runs: %t, and should have been short of space", n.Name, n.Running())
				}
				n.MustKill()
			}
			for _, n := range c.Members {
				n.MustStart()
			}
			c.MustWaitVoters(3)
			q, err := api.Queue(t.Context(), "big")
			must(t, err)
			if kept := q.Delayed + q.Leased; name != "results" && kept < stored { // results give way
				t.Errorf("%d of %d confirmed writes are left", kept, stored)
			}
			if got, err := api.Receive(t.Context(), "other", client.ReceiveOptions{}); len(got) != 1 {
				t.Errorf("another queue delivers %d messages, %v", len(got), err)
			}
			purgeBig(t, api)
			harness.EventuallyWithin(t, time.Minute, "the purge frees the space", func() error {
				if free := harness.FreeBytes(t, disks[0]); free < 300<<20 {
					return fmt.Errorf("%d MiB are free", free>>20)
				}
				return nil
			})
			for _, filler := range fillers {
				must(t, os.Remove(filler))
			}
			harness.Eventually(t, "sends work", func() error {
				_, err := api.Send(t.Context(), "big", client.Message{Body: "again"})
				return err
			})
		})
	}
}

// The disk has less free space than the unused part of the log's segment.
func TestSystemNodeStartsWithLittleSpace(t *testing.T) {
	t.Parallel()
	disk := harness.MountDisk(t, "200m")
	c := harness.NewCluster(t, harness.Program(t), 1, "--disk-reserve", "40MiB")
	n := c.Members[0]
	n.DataDir = filepath.Join(disk, "data")
	must(t, c.Open(t.Context()))
	sendOne(c, "big", client.QueueSettings{})
	n.MustKill()
	harness.FillDisk(t, disk, 17<<20)
	n.MustStart()
	n.MustWaitReady()
	purgeBig(t, c.Client(0))
}

// workUntilHeldBack runs jobs at all nodes until none has succeeded for a while. It returns how many have.
func workUntilHeldBack(t *testing.T, c *harness.Cluster, job greedyJob) int64 {
	var stored atomic.Int64
	var workers sync.WaitGroup
	for i := range 6 {
		api := c.Client(i % 3)
		workers.Go(func() {
			for succeeded := time.Now(); time.Since(succeeded) < 7*time.Second; {
				got, err := api.Receive(t.Context(), "big", client.ReceiveOptions{Wait: time.Second})
				if len(got) > 0 {
					err = job(t.Context(), api, got[0])
				}
				if e, ok := errors.AsType[*client.Error](err); ok && e.Code == client.CodeDiskLow {
					time.Sleep(200 * time.Millisecond)
				} else if err != nil {
					t.Error(err)
					return
				} else if len(got) > 0 {
					succeeded = time.Now()
					stored.Add(1)
				}
			}
		})
	}
	workers.Wait()
	return stored.Load()
}
