package cluster

import (
	"os"
	"path/filepath"
	"testing"
)

// A snapshot that has filled the disk must not keep the node from starting.
func TestStartRemovesSnapshotThatFillsDisk(t *testing.T) {
	dir := t.TempDir()
	unfinished := filepath.Join(dir, stateDir, "tmp-receive-1")
	if err := os.MkdirAll(unfinished, 0o700); err != nil {
		t.Fatal(err)
	}
	looks := 0
	n := New(Config{DataDir: dir, Disk: func(string) (uint64, uint64, error) {
		if _, err := os.Stat(unfinished); err != nil {
			return roomy, 100 << 30, nil
		}
		if looks++; looks > 1 {
			t.Fatal("the node waits for the space of its own snapshot")
		}
		return 0, 100 << 30, nil
	}})
	if err := n.WaitForDiskSpace(t.Context()); err != nil {
		t.Error(err)
	}
}
