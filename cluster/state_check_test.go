package cluster

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func (c *testCluster) stateFiles(i int, pattern string) []string {
	files, _ := filepath.Glob(filepath.Join(c.nodes[i].dir, stateDir, "g-*", pattern))
	if len(files) == 0 {
		c.t.Fatalf("%s has no file %s", name(i), pattern)
	}
	return files
}

// flipInLargest changes one bit, a third into the largest of the files. It returns that file.
func flipInLargest(t testing.TB, files []string) string {
	var largest string
	var content []byte
	for _, file := range files {
		if b, _ := os.ReadFile(file); len(b) > len(content) {
			largest, content = file, b
		}
	}
	content[len(content)/3] ^= 4
	file, err := os.OpenFile(largest, os.O_WRONLY, 0)
	if err == nil {
		defer file.Close()
		_, err = file.Write(content)
	}
	if err != nil {
		t.Fatal(err)
	}
	return largest
}

// storeBacklog leaves bodies in the files of n0 that nobody reads.
func (c *virtualCluster) storeBacklog(queue string) {
	c.createQueue(0, queue)
	for range 20 {
		body := ""
		for range 200 {
			body += rand.Text()
		}
		c.send(0, queue, body)
	}
	if !c.nodes[0].replica.Load().Snapshot() {
		c.t.Fatal("no snapshot")
	}
}

// A follower writes no backups, and would learn of the damage only at its next start.
func TestDailyCheckReadsTheManifest(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 1, nil, func(c *virtualCluster) {
		c.storeBacklog("old")
		time.Sleep(50 * time.Second)
		flipInLargest(c.t, c.stateFiles(0, "MANIFEST-*"))
		time.Sleep(time.Minute)
		c.wantSummary(0, "Degraded.", "Damaged file on n0")
	})
}

func TestRefusedStartDeletesNoTable(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, func(c *Config) { c.TrailingLogs = 1 }, func(c *virtualCluster) {
		for _, queue := range []string{"a", "b", "c"} {
			c.storeBacklog(queue)
		}
		c.stop(0)
		flipInLargest(c.t, c.stateFiles(0, "MANIFEST-*"))
		before := c.stateFiles(0, "*")
		if c.open(0).Start() == nil {
			c.t.Fatal("the node starts without a part of its state")
		}
		if after := c.stateFiles(0, "*"); !slices.Equal(after, before) {
			c.t.Errorf("the state had %d files, and now has %d or other ones", len(before), len(after))
		}
	})
}
