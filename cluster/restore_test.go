package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func (c *testCluster) restoreOptions(dir string) RestoreOptions {
	return RestoreOptions{DataDir: dir, NodeName: name(0), LogStore: c.logStore, Version: "test", Logger: hclog.NewNullLogger(),
		JoinToken: func() (string, error) { return c.token, nil }}
}

// backup returns a backup of node i with every write that was confirmed.
func (c *testCluster) backup(i int) []byte {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	allowed, err := c.nodes[i].Read(ctx, &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_CheckBackup{CheckBackup: &fsmpb.CheckBackup{}}})
	if err != nil {
		c.t.Fatal(err)
	}
	b, err := c.nodes[i].Backup(ctx, allowed.GetApplied())
	if err != nil {
		c.t.Fatal(err)
	}
	defer b.Close()
	all, err := io.ReadAll(b)
	if err != nil || int64(len(all)) != b.Size {
		c.t.Fatalf("the backup has %d of %d bytes, %v", len(all), b.Size, err)
	}
	return all
}

func openBytes(backup []byte) OpenBackup {
	return func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(backup)), nil }
}

// filesIn lists the files of a directory with their sizes and times.
func filesIn(t *testing.T, dir string) string {
	t.Helper()
	var list strings.Builder
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&list, path, info.Size(), info.ModTime().Format(time.RFC3339Nano))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return list.String()
}

func TestRejectedRestoresChangeNothing(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "wal", 1, nil)
	c.createQueue(0, "q")
	c.send(0, "q", "job")
	good := c.backup(0)
	damaged := bytes.Clone(good)
	damaged[len(damaged)/2] ^= 1
	running := func(work string) (io.ReadCloser, error) {
		s, err := ReadStoppedNode(c.nodes[0].dir)
		if err != nil {
			return nil, err
		}
		return s.Backup(work, "test", hclog.NewNullLogger())
	}
	for what, test := range map[string]struct {
		open OpenBackup
		want string
	}{
		"truncated": {openBytes(good[:len(good)-1]), "ends too early"},
		"damaged":   {openBytes(damaged), "is damaged"},
		"running":   {running, "stop it first"},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		if _, err := Restore(test.open, c.restoreOptions(dir)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", what, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s: the data directory has %v, %v", what, left, err)
		}
	}
	c.stop(0) // a running node changes its files itself
	before := filesIn(t, c.nodes[0].dir)
	if _, err := Restore(openBytes(good), c.restoreOptions(c.nodes[0].dir)); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a restore into a used directory: %v", err)
	}
	if after := filesIn(t, c.nodes[0].dir); after != before {
		t.Errorf("a used directory has changed from\n%s to\n%s", before, after)
	}
}

func TestRestoreRemovesTheTemporaryFilesOfACrash(t *testing.T) {
	dir := t.TempDir()
	if err := beginRestore(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, ".join-token-123"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := beginRestore(dir); err != nil {
		t.Error(err)
	}
}
