//go:build long

package fsm

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// TestScenariosWithRestarts applies the log of each scenario again, with a restart after each
// command. It must end with the same stored bytes.
func TestScenariosWithRestarts(t *testing.T) {
	eachScenario(t, func(t *testing.T, _, text string) {
		s := newScenario(t)
		s.run(text)
		want := finalContents(t, s.fsm)
		if got := finalContents(t, replayReopened(t, s.logs)); got != want {
			t.Errorf("opened again after each command the state is\n%s", firstDifference(got, want))
		}
	})
}

func replayReopened(t *testing.T, logs []*raft.Log) *FSM {
	fs := vfs.NewMem()
	f := openTestFSM(t, fs, 2)
	for i, l := range logs {
		f.Apply(l)
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if i%64 == 63 {
			mergeFiles(t, fs)
		}
		f = openTestFSM(t, fs, 2)
	}
	return f
}

// mergeFiles compacts a closed store. Each restart leaves tiny files that overlap no others, and each
// start reads all of them, so the time of a long scenario would grow with the square of its length.
func mergeFiles(t *testing.T, fs vfs.FS) {
	names, err := fs.List("state")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		dir := fs.PathJoin("state", name)
		if found, err := pebble.Peek(dir, fs); err != nil || !found.Exists {
			continue
		}
		db, err := pebble.Open(dir, &pebble.Options{FS: fs, DisableWAL: true, Logger: quietLogger{pebble.DefaultLogger}})
		if err != nil {
			t.Fatal(err)
		}
		// No table has these keys. Their deletions overlap all files, which Pebble would otherwise only move.
		first, last := []byte{0}, []byte{0xff}
		err = errors.Join(db.Delete(first, pebble.NoSync), db.Delete(last, pebble.NoSync), db.Compact(t.Context(), first, last, false), db.Close())
		if err != nil {
			t.Fatal(err)
		}
	}
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}
