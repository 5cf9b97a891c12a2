package replica

import (
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestWokenWaitsOfOneQueueDoNotBlockOthers(t *testing.T) {
	var all waits
	all.init()
	hold := func(count int, peek *fsmpb.PeekMessages) (held []*Wait) {
		for range count {
			w := &Wait{Query: &fsmpb.Query{WaitMs: limits.MaxWait.Milliseconds(), Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}}
			if ok, err := all.add(w, func() {}); !ok {
				t.Fatal(err)
			}
			t.Cleanup(func() { all.remove(w) })
			held = append(held, w)
		}
		return held
	}
	wantLooks := func(line *wokenLine, want ...string) {
		t.Helper()
		var got []string
		for w := all.next(line); w != nil; w = all.next(line) {
			got = append(got, w.Query.GetPeekMessages().Queue)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the looks are at %v, want %v", got, want)
		}
	}
	followers := hold(3, &fsmpb.PeekMessages{Queue: "builds", Number: 1, OutputAfter: new(uint64)})
	hold(1, &fsmpb.PeekMessages{Queue: "agents", Number: 2, OutputAfter: new(uint64)})
	hold(3, &fsmpb.PeekMessages{Queue: "builds", Number: 1})
	hold(1, &fsmpb.PeekMessages{Queue: "checkout", Number: 3})
	wantLooks(&all.others, "builds", "checkout", "builds", "builds")
	wantLooks(&all.followers, "builds", "agents", "builds", "builds")

	all.wake(fsm.Changes{Outputs: []uint64{1, 1, 2}, Subjects: []fsm.Subject{{Number: 3}}})
	all.remove(followers[2])
	wantLooks(&all.others, "checkout")
	wantLooks(&all.followers, "builds", "agents", "builds")
}
