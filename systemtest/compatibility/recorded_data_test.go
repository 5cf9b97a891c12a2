//go:build system

package compatibility

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
)

// Leases, tokens and keys expire, so recorded data would decay within minutes. Therefore the
// release that records it and today's binary are both built with the clock of the fault test, and
// today's node starts at the moment when the recording ended.

// recordedAt is when each recording begins. It is long past, so a check that depends on the real
// time fails at once, and not on a later day.
var recordedAt = time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)

// The files in the archive of a recording.
const (
	recordedNode     = "node"
	recordedBackup   = "backup.fqb"
	recordedExpected = "expected.json"
)

// recordedData describes the data directory of a killed node, and a backup with the same contents.
type recordedData struct {
	Ended    time.Time
	Level    uint32
	Contents facts
	// Handles has the result of stock.handles for the stocks "flushed" and "logged".
	Handles map[string]json.RawMessage

	dir string
}

func TestSystemRecordedDirectories(t *testing.T) {
	t.Parallel()
	eachRecording(t, func(t *testing.T, c *cluster, data recordedData, _ string) {
		c.Nodes[0].DataDir = filepath.Join(data.dir, recordedNode)
		must(t, c.Open(t.Context()))
		c.requireContents("after the upgrade", data.Contents)
		c.waitLevel(data.Level)
		c.recordedStock("logged", data.Handles["logged"]).use()
		c.raiseLevel(c.Binary, (*cluster).kill)
		c.recordedStock("flushed", data.Handles["flushed"]).use()
	})
}

func TestSystemRecordedBackups(t *testing.T) {
	t.Parallel()
	eachRecording(t, func(t *testing.T, c *cluster, data recordedData, logStore string) {
		c.restore(filepath.Join(data.dir, recordedBackup), logStore, data.Contents)
		c.recordedStock("flushed", data.Handles["flushed"]).useRestored()
	})
}

// eachRecording unpacks the data of each release and log store, and prepares a node of today.
func eachRecording(t *testing.T, test func(*testing.T, *cluster, recordedData, string)) {
	releasesFrom(release.Level1).eachInParallel(t, func(t *testing.T, commit string) {
		eachLogStore(t, func(t *testing.T, logStore string) {
			data := recordedData{dir: t.TempDir()}
			unpack := command(t, "tar", "-x", "-C", data.dir)
			unpack.Stdin = bytes.NewReader(recording(t, commit, logStore+".tar", func() []byte {
				return recordData(t, commit, logStore)
			}))
			outputOf(t, unpack)
			must(t, json.Unmarshal([]byte(readFile(t, data.dir, recordedExpected)), &data))
			data.Contents.requireSome(t, 1000)
			c := newNodeAt(t, todaysSource(t), data.Ended, "--log-store="+logStore)
			c.origin = commit
			test(t, c, data, logStore)
		})
	})
}

// newNodeAt prepares a cluster of one node whose clock shows another time.
func newNodeAt(t *testing.T, source string, now time.Time, flags ...string) *cluster {
	program := builtFrom(t, source, "program-with-clock", func(path string) {
		output(t, source, filepath.Join(todaysSource(t), "scripts/go.sh"),
			"run", "-tags", "faultclock", "-exec", "cp -f", "./cmd/fastqueue", path)
	})
	c := newCluster(t, program, 1, flags...)
	c.clockOffset = time.Until(now)
	file := filepath.Join(t.TempDir(), "clock")
	must(t, clock.Write(file, clock.Setting{Offset: c.clockOffset, Speed: 1}))
	c.Nodes[0].Env = []string{clock.Variable + "=" + file}
	return c
}

// recordData lets a release store data of all its features, and returns the archive.
func recordData(t *testing.T, commit, logStore string) []byte {
	dir := t.TempDir()
	c := newNodeAt(t, release.Source(t, commit), recordedAt,
		"--log-store="+logStore, "--segment-bytes=256KiB")
	c.origin, c.Nodes[0].DataDir = commit, filepath.Join(dir, recordedNode)
	must(t, c.Open(t.Context()))
	flushed, logged := c.storeOnDiskAndInLog()
	data := recordedData{
		Level: releasedLevel(t, commit), Contents: c.contents(),
		Handles: map[string]json.RawMessage{
			"flushed": get(json.Marshal(flushed.handles()))(t),
			"logged":  get(json.Marshal(logged.handles()))(t),
		},
	}
	c.kill(c.Nodes...)

	// A backup writes the state to disk, so it comes from a copy of the directory.
	c.Nodes[0].DataDir = filepath.Join(t.TempDir(), "copy")
	output(t, dir, "cp", "-pR", recordedNode, c.Nodes[0].DataDir)
	c.start(c.Binary, c.Nodes...)
	c.backUp(filepath.Join(dir, recordedBackup))
	c.kill(c.Nodes...)

	data.Ended = c.now()
	expected := get(json.MarshalIndent(data, "", " "))(t)
	must(t, os.WriteFile(filepath.Join(dir, recordedExpected), expected, 0o600))
	return []byte(output(t, dir, "tar", "-c", recordedNode, recordedBackup, recordedExpected))
}
