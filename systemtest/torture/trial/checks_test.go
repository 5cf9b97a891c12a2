package trial

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
)

func TestDifferences(t *testing.T) {
	view := func(node string, hashes ...admin.StateHash) admin.Cluster {
		return admin.Cluster{Node: node, StateHashes: hashes}
	}
	a := view("a", admin.StateHash{Index: 1000, Hash: "x"}, admin.StateHash{Index: 1500, Hash: "y"})
	b := view("b", admin.StateHash{Index: 1500, Hash: "y"})
	if found := differences([]admin.Cluster{a, b}); len(found) != 0 || !sameIndex([]admin.Cluster{a, b}) {
		t.Errorf("equal states differ: %q", found)
	}
	c := view("c", admin.StateHash{Index: 1000, Hash: "z"}, admin.StateHash{Index: 1600, Hash: "y"})
	if found := differences([]admin.Cluster{a, b, c}); len(found) != 1 || sameIndex([]admin.Cluster{a, c}) {
		t.Errorf("differences %q, want the one at 1000", found)
	}
	if sameIndex([]admin.Cluster{a, view("d")}) {
		t.Error("a node without a state hash has the same index")
	}
}

func TestLeaks(t *testing.T) {
	before := usage{goroutines: 50, files: 30, memory: 100 << 20}
	if found := (usage{goroutines: 100, files: 100, memory: 300 << 20}).leaks(before); found != "" {
		t.Errorf("normal growth is reported as a leak: %s", found)
	}
	for _, u := range []usage{{goroutines: 1_000}, {files: 1_000}, {memory: 1 << 30}} {
		if u.leaks(before) == "" {
			t.Errorf("%+v is not reported as a leak", u)
		}
	}
}

func TestSecretIn(t *testing.T) {
	secrets := []string{"", "swordfish", "rosebud"}
	if found := secretIn([]byte("nothing here"), secrets); found != "" {
		t.Errorf("found %q", found)
	}
	if found := secretIn([]byte("request with rosebud in it"), secrets); !strings.Contains(found, "rosebud") {
		t.Errorf("found %q", found)
	}
}

func TestSeedDeterminesSchedule(t *testing.T) {
	names := []string{"kill-leader", "kill-follower", "kill-all", "transfers"}
	schedule := func(seed uint64) (order []string) {
		faults, err := fault.Named(names)
		if err != nil {
			t.Fatal(err)
		}
		p := Plan{Faults: faults, Injections: 10}
		for _, f := range p.schedule(rand.New(rand.NewPCG(seed, 0))) {
			order = append(order, f.Name())
		}
		return order
	}
	one := schedule(1)
	if !slices.Equal(one, schedule(1)) || slices.Equal(one, schedule(2)) {
		t.Errorf("the order for seed 1 is %v, then %v; for seed 2 it is %v", one, schedule(1), schedule(2))
	}
	for _, name := range names {
		if !slices.Contains(one[:len(names)], name) {
			t.Errorf("%s is missing in the first %d faults of %v", name, len(names), one)
		}
	}
}

func TestInconclusiveRoundFails(t *testing.T) {
	r := &Result{}
	if r.Err() != nil {
		t.Error(r.Err())
	}
	r.inconclusive("no load")
	if err := r.Err(); err == nil || !strings.Contains(err.Error(), "inconclusive") {
		t.Errorf("an inconclusive round: %v", err)
	}
	r.violation("lost")
	if err := r.Err(); err == nil || !strings.Contains(err.Error(), "1 violation") {
		t.Errorf("a round with a violation: %v", err)
	}
}

func TestRoundNeedsStreams(t *testing.T) {
	all := load.Traffic{Sends: 1, Deletes: 1, Returns: 1, Changes: 1, Jobs: 1, Repeats: 1}
	if missing := unused(all, load.Everything()); missing != nil {
		t.Errorf("all was used, but %q is missing", missing)
	}
	if all.Repeats = 0; len(unused(all, load.Everything())) != 1 {
		t.Error("a round passes without a repeated write")
	}
	if missing := unused(load.Traffic{}, load.Everything()); len(missing) != 6 {
		t.Errorf("without streams, only %q is missing", missing)
	}
}
