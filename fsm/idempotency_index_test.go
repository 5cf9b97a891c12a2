package fsm

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// keyedSends returns sends to q with the keys from first to below end.
func keyedSends(by *fsmpb.Principal, first, end int) (commands []*fsmpb.Command) {
	for key := first; key < end; key++ {
		commands = append(commands, &fsmpb.Command{Principal: by, Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{
			Queue: "q", Messages: []*fsmpb.NewMessage{{}}, IdempotencyKey: &fsmpb.IdempotencyKey{Key: fmt.Sprint(key), RequestHash: []byte("h")},
		}}})
	}
	return commands
}

// wantReplays sends the keys from first to below end in one entry, and checks how many of them are known.
func (s *scenario) wantReplays(first, end, want int) {
	s.t.Helper()
	got := 0
	for _, r := range s.entry(keyedSends(s.admin, first, end)...) {
		if r.GetSend().GetStored() != 1 {
			s.t.Fatalf("a send has the result %v", r)
		}
		if r.Replayed == fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
			got++
		}
	}
	if got != want {
		s.t.Errorf("%d of the keys from %d to below %d are known, want %d", got, first, end, want)
	}
}

// wantKeyStorage checks the records of results, the positions in the store and those in the index.
func (s *scenario) wantKeyStorage(caller uint64, records, positions, indexed int) {
	s.t.Helper()
	v := s.fsm.View()
	defer v.Close()
	got := [...]int{int(v.Count(store.Results(caller))), int(v.Count(store.ResultsOf(caller))), len(s.fsm.state.results.KeyIndex.Places)}
	if want := [...]int{records, positions, indexed}; got != want {
		s.t.Errorf("records, stored positions and indexed keys are %d, want %d", got, want)
	}
}

func TestKeysOfAnEntryShareRecords(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\n----\n")
	results := s.entry(append(keyedSends(s.admin, 0, 150), keyedSends(s.admin, 0, 150)...)...)
	for i, again := range results[150:] {
		if again.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY || again.GetSend().First != results[i].GetSend().First {
			t.Fatalf("a retry in the same entry has the result %v, want %v", again, results[i])
		}
	}
	s.wantKeyStorage(1, 2, 0, 150)
}

func TestKeysBeyondTheLimitLastTwoMinutes(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q max=100000000\n----\n")
	s.wantReplays(0, 200, 0)
	s.wantReplays(200, 10_500, 0)
	s.run("tick 2m\n----\n")
	s.wantReplays(0, 500, 500)
	s.run("tick 1s\n----\n")
	s.wantKeyStorage(1, 100, 0, limits.MaxIdempotencyKeys)
	s.run("tick 7m58s\n----\n")
	s.wantReplays(500, 700, 200)
	s.wantReplays(499, 500, 0)
	s.run("tick 1s\n----\n")
	s.wantKeyStorage(1, 1, 0, 1)
	want := contents(s.fsm)
	for how, f := range map[string]*FSM{"one batch": replayAtOnce(t, s.logs), "restarts": replayReopened(t, s.logs), "a snapshot": replayInstalled(t, s.logs)} {
		if got := contents(f); got != want {
			t.Errorf("after %s the state is\n%s", how, firstDifference(got, want))
		}
	}
}

func TestKeysThatDoNotFitTheIndexAreFound(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\n----\n")
	index := &s.fsm.state.results.KeyIndex
	s.fsm.state.budget.IndexedKeys = 11
	name := append(binary.BigEndian.AppendUint64(nil, s.fsm.state.queues["q"].Rec.Id), '3')
	index.Places[idempotency.HashOfName(1, name)] = 0 // as if another key had the same hash
	s.wantReplays(0, 20, 0)
	s.wantKeyStorage(1, 11, 10, 11)
	s.wantReplays(0, 20, 20)
	s.run("tick 10m\n----\n")
	s.wantKeyStorage(1, 0, 0, 1)
}

func TestKeysOfADeletedUserLeaveTheIndex(t *testing.T) {
	for _, entries := range []int{0, maxSingleDeletes + 1} {
		s := newScenario(t)
		s.run("create-queue q\nregister bob\nsend q \"a\" key=k\n----\n")
		bob := s.user("bob")
		for i := range entries {
			s.entry(keyedSends(bob, i, i+1)...)
		}
		s.wantKeyStorage(bob.User, entries, 0, entries+1)
		s.entry(append(keyedSends(bob, -2, 0), &fsmpb.Command{
			Principal: s.admin, Op: &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{Name: "bob"}},
		})...)
		s.wantKeyStorage(bob.User, 0, 0, 1)
	}
}
