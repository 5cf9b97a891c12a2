package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestManyPurgesAreReplayedInParts(t *testing.T) {
	s := newScenario(t)
	for i := range 14 {
		name := fmt.Sprint("q", i)
		s.command("create-queue " + name + " max=1000")
		fill := send(name, 501)
		fill.Principal = s.admin
		s.apply(fill)
		s.command("purge-queue " + name)
	}
	f, parts := openTestFSM(t, vfs.NewMem(), 512), 0
	defer f.Close()
	f.options.OnChange = func(Changes) { parts++ }
	if f.ApplyBatch(s.logs); parts != 2 {
		t.Errorf("70 range deletions were committed in %d parts, want 2", parts)
	}
	if got, want := contents(f), contents(s.fsm); got != want {
		t.Errorf("after the replay, the state is\n%s", firstDifference(got, want))
	}
}

func TestEachCommandIsProgress(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"), createSet("s", "q"))
	before := d.fsm.Store().Steps()
	d.applyEach(slices.Repeat([]string{"s"}, 100), sealSet)
	if steps := d.fsm.Store().Steps() - before; steps < 100 {
		t.Errorf("100 commands in one entry have made %d steps", steps)
	}
}
