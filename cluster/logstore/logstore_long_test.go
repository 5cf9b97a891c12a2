//go:build long

package logstore

import (
	"path/filepath"
	"testing"
	"time"
)

// raft-wal syncs the directory after each deleted segment and blocks appends in the meantime. On a
// slow disk, the guard would treat the deletion of a long log as a hang.
func TestManySegmentsAreDeletedInChunks(t *testing.T) {
	dir := t.TempDir()
	segments := func() int {
		files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
		if err != nil {
			t.Fatal(err)
		}
		return len(files)
	}
	before, most := 0, 0
	s, err := Open(dir, WAL, Options{
		SegmentBytes: 8 << 10,
		Fatal:        func(err error) { t.Error(err) },
		Observe: func(call string, _ time.Duration, _, _ int) {
			if now := segments(); call == "delete_range" {
				most, before = max(most, before-now), now
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer closeStore(t, s)
	for i := uint64(1); i <= 2_000; i++ {
		add(t, s, i, i, 1)
	}
	if before = segments(); before < 3*walChunkSegments {
		t.Fatalf("the log has %d segments", before)
	}
	remove(t, s, 1, 1_990)
	want(t, s, 1_991, 2_000, always(1))
	if most > walChunkSegments || segments() > 2 {
		t.Errorf("up to %d segments went at once, %d are left", most, segments())
	}
}
