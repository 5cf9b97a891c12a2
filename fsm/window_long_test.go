//go:build long

package fsm

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// TestWindowSizeDoesNotChangeState applies the same random commands to replicas with windows for
// one item, a few and many, and to one that drops its windows at random. All must have the same
// results and stored bytes, and correct counters.
func TestWindowSizeDoesNotChangeState(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			replicas := []*FSM{
				openTestFSM(t, vfs.NewMem(), 1), openTestFSM(t, vfs.NewMem(), 3),
				openTestFSM(t, vfs.NewMem(), 512), openTestFSM(t, vfs.NewMem(), 512),
			}
			g := newGenerator(seed)
			for index := uint64(1); index <= 400; index++ {
				l := &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: g.entry()}
				var want []*fsmpb.Result
				for i, f := range replicas {
					results := f.Apply(l).([]*fsmpb.Result)
					if i == 0 {
						want = results
						g.learn(results)
					}
					for j := range want {
						if !proto.Equal(results[j], want[j]) {
							t.Fatalf("entry %d, command %d: replica %d answers\n%v\nand the first one\n%v", index, j, i, results[j], want[j])
						}
					}
				}
				if g.Uint64N(5) == 0 {
					last := replicas[len(replicas)-1].state
					last.dropWindows()
					last.due.drop(store.Due{At: last.dueLow()})
				}
			}
			for _, f := range replicas[1:] {
				if got, want := contents(f), contents(replicas[0]); got != want {
					t.Fatal(firstDifference(got, want))
				}
			}
			checkCounters(t, replicas[0])
			for _, f := range replicas {
				checkUsers(t, f)
				checkDue(t, f)
			}
		})
	}
}
