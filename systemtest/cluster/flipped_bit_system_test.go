//go:build system

package cluster

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// filledFiles returns the relative paths of the files in a directory that are not empty.
func filledFiles(t *testing.T, dir string) (paths []string) {
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		info, err := file.Info()
		if err == nil && info.Size() > 0 {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// flipBit changes a bit at some share of the bytes that are not zero, since logs are mostly padding.
func flipBit(t *testing.T, path string, share float64) {
	content, err := os.ReadFile(path)
	must(t, err)
	used := len(content) - bytes.Count(content, []byte{0})
	at := 0
	for left := int(share * float64(used)); left > 0; at++ {
		if content[at] != 0 {
			left--
		}
	}
	content[at] ^= 4
	must(t, os.WriteFile(path, content, 0o600))
}

// A node with a flipped bit either refuses to start and keeps its files, or makes a backup that
// fails or has every job. Snapshots for other nodes are made like backups.
func TestSystemFlippedBitInEachKindOfFile(t *testing.T) {
	t.Parallel()
	for _, logStore := range []string{"wal", "bolt"} {
		t.Run(logStore, func(t *testing.T) {
			t.Parallel()
			c := harness.StartCluster(t, 1, "--log-store", logStore, "--segment-bytes", "64KiB")
			n := c.Members[0]
			c.MustCreateQueue("jobs", time.Minute)
			const jobs = 60
			for i := range jobs {
				body := strings.Repeat(rand.Text(), 50)
				_, err := c.Client(0).Send(t.Context(), "jobs", client.Message{Body: body})
				must(t, err)
				if i == jobs/2 { // so the state has the first half, and only the log has the second
					c.MustRun("backup", filepath.Join(t.TempDir(), "flush.fqb"))
				}
			}
			n.MustKill()
			intact, outcomes := n.DataDir, map[string]int{}
			for _, file := range filledFiles(t, intact) {
				for _, share := range []float64{0.3, 0.7} {
					n.DataDir = filepath.Join(t.TempDir(), "data")
					must(t, os.CopyFS(n.DataDir, os.DirFS(intact)))
					flipBit(t, filepath.Join(n.DataDir, file), share)
					outcome := startDamaged(c, file, jobs)
					t.Logf("%s at %.1f: %s", file, share, outcome)
					outcomes[outcome]++
				}
			}
			if len(outcomes) != 3 {
				t.Errorf("the flips have had only these outcomes: %v", outcomes)
			}
		})
	}
}

// lostFiles returns the files that are gone. A node that meets the damage only while it applies its
// log has opened the state, and Pebble has then replaced its MANIFEST and OPTIONS by newer ones.
func lostFiles(before, after []string) (lost []string) {
	for _, file := range before {
		kind, _, _ := strings.Cut(filepath.Base(file), "-")
		isReplaced := (kind == "MANIFEST" || kind == "OPTIONS") &&
			slices.ContainsFunc(after, func(other string) bool {
				return strings.HasPrefix(filepath.Base(other), kind) && !slices.Contains(before, other)
			})
		if !isReplaced && !slices.Contains(after, file) {
			lost = append(lost, file)
		}
	}
	return lost
}

func startDamaged(c *harness.Cluster, file string, jobs int) (outcome string) {
	t, n := c.T, c.Members[0]
	before := filledFiles(t, n.DataDir)
	n.MustStart()
	defer n.MustKill()
	if n.WaitReady(t.Context()) != nil {
		if !n.Process().Exited() {
			t.Fatalf("with damage in %s, the node neither starts nor exits", file)
		}
		if lost := lostFiles(before, filledFiles(t, n.DataDir)); len(lost) > 0 {
			t.Errorf("with damage in %s, the refused start has deleted %v", file, lost)
		}
		return "the start is refused"
	}
	backup := filepath.Join(t.TempDir(), "cluster.fqb")
	if _, _, code := c.Run("", "backup", backup); code != 0 {
		return "the backup fails"
	}
	if ready := readyIn(c, backup, "--data-dir", t.TempDir()); ready != jobs {
		t.Errorf("with damage in %s, a successful backup has %d of %d jobs", file, ready, jobs)
	}
	return "the backup is whole"
}
