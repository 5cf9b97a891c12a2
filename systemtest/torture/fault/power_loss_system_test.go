//go:build linux && system

package fault

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/systemtest/asroot"
	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// A single node loses power right after its start. It must still have the same cluster and all
// acknowledged messages.
func TestSystemNewNodeSurvivesPowerLoss(t *testing.T) {
	asroot.Require(t, "to mount a file system")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir := t.TempDir()
	binary := filepath.Join(dir, "fastqueue")
	if err := nodes.Build(ctx, binary); err != nil {
		t.Fatal(err)
	}
	for _, store := range []string{"bolt", "wal"} {
		for _, loss := range []faultfs.Loss{{}, {KeepNames: true, Tear: true}} {
			t.Run(fmt.Sprintf("%s/%+v", store, loss), func(t *testing.T) {
				losePowerAtOnce(ctx, t, binary, store, loss)
			})
		}
	}
}

func losePowerAtOnce(ctx context.Context, t *testing.T, binary, store string, loss faultfs.Loss) {
	dir := t.TempDir()
	disk, err := faultfs.Open(filepath.Join(dir, "disk"), faultfs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	}()
	c, err := nodes.New(binary, dir, 1, "--log-store", store)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	n := c.Nodes[0]
	n.DataDir = filepath.Join(disk.Path(), "of", "node") // two missing directories
	if err := c.Open(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.CreateQueue(ctx, "q", client.QueueSettings{VisibilityTimeout: 60}); err != nil {
		t.Fatal(err)
	}
	if _, err := n.API().Send(ctx, "q", client.Message{Body: "acknowledged"}); err != nil {
		t.Fatal(err)
	}
	before, err := n.View(ctx)
	if err != nil {
		t.Fatal(err)
	}
	disk.PowerOff()
	if err := n.Kill(); err != nil {
		t.Fatal(err)
	}
	if _, err := disk.Crash(loss); err != nil {
		t.Fatal(err)
	}
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	after, err := n.View(ctx)
	if err != nil || after.Leader == "" || after.ClusterID != before.ClusterID {
		t.Fatalf("the cluster ID was %s and is %s, %v", before.ClusterID, after.ClusterID, err)
	}
	got, err := n.API().Receive(ctx, "q", client.ReceiveOptions{})
	if err != nil || len(got) != 1 || got[0].Body != "acknowledged" {
		t.Errorf("received %+v, %v", got, err)
	}
}

// A killed process can leave entries that are written but not synced. The next process reads them and confirms them to the
// leader, so they must survive a power loss from then on.
func TestSystemOpenedLogSurvivesPowerLoss(t *testing.T) {
	asroot.Require(t, "to mount a file system")
	// Another process opens the log, because mapping a file of its own FUSE server can block a Go program.
	if kind, dir, ok := strings.Cut(os.Getenv("OPEN_LOG"), ":"); ok {
		if _, err := logstore.Open(dir, logstore.Kind(kind), logstore.Options{Fatal: func(err error) { t.Error(err) }}); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, kind := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		t.Run(string(kind), func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			written := t.TempDir()
			log, err := logstore.Open(written, kind, logstore.Options{SegmentBytes: 1 << 20, Fatal: func(err error) { t.Error(err) }})
			must(err)
			must(log.StoreLog(&raft.Log{Index: 1, Term: 1, Data: []byte("job")}))
			must(log.Close())
			disk, err := faultfs.Open(filepath.Join(t.TempDir(), "disk"), faultfs.Options{})
			must(err)
			defer func() { must(disk.Close()) }()
			dir := filepath.Join(disk.Path(), "log")
			must(os.CopyFS(dir, os.DirFS(written))) // without a sync
			opener := exec.Command(os.Args[0], "-test.run=^TestSystemOpenedLogSurvivesPowerLoss$")
			opener.Env = append(os.Environ(), "OPEN_LOG="+string(kind)+":"+dir)
			if out, err := opener.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			disk.PowerOff()
			lost, err := disk.Crash(faultfs.Loss{})
			must(err)
			if lost.Bytes > 0 {
				t.Errorf("the log lost %d bytes in %d files", lost.Bytes, lost.Files)
			}
		})
	}
}
