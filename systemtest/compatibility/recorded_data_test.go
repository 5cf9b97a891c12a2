//go:build system

package compatibility

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
)

// Leases, tokens and keys expire, so recorded data would decay within minutes. Therefore the
// release that records it and today's binary are both built with the clock of the fault test, and
// today's node starts at the moment when the recording ended.

// recordedAt is when each recording begins. It is long past, so a check that depends on the real
// time fails at once, and not on a later day. A schedule is due at the next full minute.
var recordedAt = time.Date(2026, time.January, 1, 11, 59, 30, 0, time.UTC)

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

	commit, logStore string
	dir              string // has the files of the archive
}

func unpackData(t *testing.T, commit, logStore string) *recordedData {
	data := &recordedData{commit: commit, logStore: logStore, dir: t.TempDir()}
	unpack := command(t, "tar", "-x", "-C", data.dir)
	unpack.Stdin = bytes.NewReader(recording(t, commit, logStore+".tar", func() []byte {
		return recordData(t, commit, logStore)
	}))
	outputOf(t, unpack)
	must(t, json.Unmarshal([]byte(readFile(t, data.dir, recordedExpected)), data))
	data.Contents.requireSome(t, 1000)
	return data
}

// newNode prepares a node with the recorded directory, and with the program of a source.
func (data *recordedData) newNode(t *testing.T, source string) *cluster {
	c := newNodeAt(t, source, data.Ended, "--log-store="+data.logStore)
	c.origin, c.Nodes[0].DataDir = data.commit, filepath.Join(data.dir, recordedNode)
	return c
}

func programWithClock(t *testing.T, source string) string {
	return builtFrom(t, source, "program-with-clock", func(path string) {
		buildGo(t, source, path, "-tags", "faultclock", "./cmd/fastqueue")
	})
}

// newNodeAt prepares a cluster of one node whose clock shows another time.
func newNodeAt(t *testing.T, source string, now time.Time, flags ...string) *cluster {
	c := newCluster(t, programWithClock(t, source), 1, flags...)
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
	flushed := c.newStock("flushed")
	c.stop(c.Nodes...) // writes the state to disk
	c.start(c.Binary, c.Nodes...)
	flushed.level2.thinBlocks()
	logged := c.newStock("logged")   // after a kill, only the Raft log has it
	logged.level7.waitUntilOverdue() // so that no later test waits for it
	data := recordedData{
		Level: c.level(), Contents: c.contents(),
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
	backup := get(os.Create(filepath.Join(dir, recordedBackup)))(t)
	must(t, admin.New(c.admin()).Backup(t.Context(), backup, false))
	must(t, backup.Close())
	c.kill(c.Nodes...)

	data.Ended = c.now()
	expected := get(json.MarshalIndent(data, "", " "))(t)
	must(t, os.WriteFile(filepath.Join(dir, recordedExpected), expected, 0o600))
	return []byte(output(t, dir, "tar", "-c", recordedNode, recordedBackup, recordedExpected))
}
