//go:build long

package fsm

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// After a rewind, the timers of every scenario must still find their records.
func TestRewindOfScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s := newScenario(t)
		s.run(string(text))
		for _, logs := range [][]*raft.Log{s.logs[:len(s.logs)/2], s.logs} {
			f := openTestFSM(t, vfs.NewMem(), 512)
			f.ApplyBatch(logs)
			d := &driver{tb: t, fsm: f}
			before := d.recount()
			f.Rewind(f.Now()/2, func(*fsmpb.Schedule) int64 { return 1 })
			if after := d.recount(); after != before {
				t.Errorf("%s: the state has %+v, want %+v", file, after, before)
			}
			d.index, d.now = f.Applied(), f.Now()+20*rewindYear
			for range 1_000 {
				if d.apply(); f.NextDue() > f.Now() {
					break
				}
			}
			if c := d.recount(); c.Leased > 0 || c.Delayed != endlessWaits(f) {
				t.Errorf("%s: years later, the state has %+v", file, c)
			}
			d.close()
		}
		if err := s.fsm.Close(); err != nil {
			t.Error(err)
		}
	}
}
