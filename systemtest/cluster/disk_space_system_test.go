//go:build system && linux

package cluster

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	// smallDisk leaves 512 MiB above the default reserve.
	smallDisk = "1536m"
	// stillFull is longer than a node needs to free its log, which makes room for more messages.
	stillFull = 12 * time.Second
)

// TestSystemDiskSpaceReturns fills the disks of three nodes with the default flags, and deletes the messages.
func TestSystemDiskSpaceReturns(t *testing.T) {
	t.Parallel()
	for name, empty := range map[string]func(*testing.T, *client.Client){"purge": purgeBig, "workers": drainBig} {
		t.Run(name, func(t *testing.T) {
			var disks []string // mounted first, so that the nodes stop before them
			for range 3 {
				disks = append(disks, harness.MountDisk(t, smallDisk))
			}
			c := harness.NewCluster(t, harness.Program(t), len(disks))
			for i, n := range c.Members {
				n.DataDir = filepath.Join(disks[i], "data")
			}
			must(t, c.Open(t.Context()))
			c.MustCreateQueue("big", time.Minute)
			api := c.Client(0)
			sendUntilFull(t, api)
			var full []int64
			for _, n := range c.Members {
				full = append(full, stateBytes(n))
			}

			empty(t, api)
			emptied := time.Now()
			must(t, nodes.Until(t.Context(), time.Minute, "sends work", func() error {
				_, err := api.Send(t.Context(), "big", client.Message{Body: "again"})
				return err
			}))
			t.Logf("sends work after %s", time.Since(emptied).Round(time.Millisecond))
			for i, n := range c.Members {
				must(t, nodes.Until(t.Context(), time.Minute-time.Since(emptied), "the state of "+n.Name+" shrinks", func() error {
					if size := stateBytes(n); size >= full[i]/10 {
						return fmt.Errorf("%d of %d MiB are left", size>>20, full[i]>>20)
					}
					return nil
				}))
				t.Logf("%s: %d of %d MiB after %s", n.Name, stateBytes(n)>>20, full[i]>>20, time.Since(emptied).Round(time.Millisecond))
			}
		})
	}
}

// sendUntilFull sends messages that cannot be compressed, until the cluster keeps rejecting them.
func sendUntilFull(t *testing.T, api *client.Client) {
	random := make([]byte, bigBody*3/4)
	accepted := time.Now()
	for began := accepted; time.Since(accepted) < stillFull; {
		rand.Read(random)
		_, err := api.Send(t.Context(), "big", client.Message{Body: base64.StdEncoding.EncodeToString(random)})
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusInsufficientStorage {
			nodes.Pause(t.Context(), 200*time.Millisecond)
			continue
		}
		must(t, err)
		if accepted = time.Now(); accepted.Sub(began) > 5*time.Minute {
			t.Fatal("the disks do not fill up")
		}
	}
}

func purgeBig(t *testing.T, api *client.Client) {
	_, err := api.PurgeQueue(t.Context(), "big")
	must(t, err)
}

func drainBig(t *testing.T, api *client.Client) {
	for {
		deliveries, err := api.Receive(t.Context(), "big", client.ReceiveOptions{Max: 20})
		must(t, err)
		if len(deliveries) == 0 {
			return
		}
		var handles []string
		for _, d := range deliveries {
			handles = append(handles, d.ReceiptHandle)
		}
		_, err = api.DeleteBatch(t.Context(), "big", handles)
		must(t, err)
	}
}

// stateBytes returns the size of the files of a node's state.
func stateBytes(n *harness.Node) (size int64) {
	n.Cluster.T.Helper()
	must(n.Cluster.T, filepath.WalkDir(filepath.Join(n.DataDir, "state"), func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := entry.Info(); err == nil { // otherwise it was deleted
			size += info.Size()
		}
		return nil
	}))
	return size
}
