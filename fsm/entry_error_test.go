package fsm

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func TestFailedBatchNamesItsCause(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q \"a\"\n----\n")
	last := uint64(len(s.logs))
	entry := func(index uint64, c *fsmpb.Command) *raft.Log {
		c.Principal = s.admin
		return &raft.Log{Index: index, Term: 1, Data: encode(&fsmpb.Entry{Commands: [][]byte{encode(c)}})}
	}
	for name, test := range map[string]struct {
		prepare     func(f *FSM, batch []*raft.Log)
		first, last uint64 // 0: no EntryError
		text, stack string
	}{
		"a panic": {
			func(f *FSM, _ []*raft.Log) { f.state.queues["q"].Rec = nil }, last + 2, last + 2, "nil pointer", "applyReceiveMessage",
		},
		"an impossible record in a scan": {func(f *FSM, _ []*raft.Log) {
			f.View().Close() // Pebble gets the record, so the panic passes an open iterator
			q := f.state.queues["q"]
			f.state.Batch.Set(store.ReadyKey(q.Rec.Id, 0, 0, 1), []byte{0xff})
			q.dropWindows(0)
		}, last + 2, last + 2, "ready message", "readyMessage"},
		"a panic in the flush": {
			func(f *FSM, _ []*raft.Log) { f.state.dirty = []*queue{nil} }, last + 1, last + 3, "one of the log entries", ".flush",
		},
		"a panic after the commit": {
			func(f *FSM, _ []*raft.Log) { f.options.OnCommit = func([]string) { panic("seeded") } }, last + 1, last + 3, "seeded", "publishQueues",
		},
		"an error of the store": {prepare: func(_ *FSM, batch []*raft.Log) { batch[3].Term = 0 }, text: "commit"},
		"a newer command":       {prepare: func(_ *FSM, batch []*raft.Log) { batch[2] = entry(last+2, &fsmpb.Command{}) }, text: "install the version"},
	} {
		t.Run(name, func(t *testing.T) {
			var fatal []error
			f, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { fatal = append(fatal, err) }})
			if err != nil {
				t.Fatal(err)
			}
			f.ApplyBatch(s.logs)
			batch := []*raft.Log{ // the state has the first one, as in a replay
				s.logs[last-1], entry(last+1, createQueue("other")), entry(last+2, receive("q", 1)), entry(last+3, send("other", 1)),
			}
			test.prepare(f, batch)
			func() {
				defer func() { _ = recover() }()
				f.ApplyBatch(batch)
				t.Error("ApplyBatch returned")
			}()
			if err := f.Close(); err != nil || len(fatal) != 1 || !strings.Contains(fatal[0].Error(), test.text) {
				t.Fatalf("Close returned %v, and Fatal got %v; want one error with %q", err, fatal, test.text)
			}
			got := &EntryError{}
			if errors.As(fatal[0], &got); got.First != test.first || got.Last != test.last || !strings.Contains(got.Stack, test.stack) {
				t.Errorf("got %+v, want the entries %d to %d and %s in the stack", *got, test.first, test.last, test.stack)
			}
		})
	}
}

func TestRehearsalDoesTheWorkOfALeader(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue planned\ncreate-queue emptied\nsend emptied \"a\"\ntask delete emptied\n" +
		"schedule s planned report next=1m\n----\n")
	delayed := send("large", 2_501) // more than one entry handles
	for i, m := range delayed.GetSendMessage().Messages {
		m.DelayS = new(uint32(120 + i/2_500))
	}
	s.outcome(createQueue("large"))
	s.outcome(delayed)
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if _, err := s.fsm.Rehearse(stopped, s.now, s.now+120_000); !errors.Is(err, context.Canceled) {
		t.Errorf("a stopped rehearsal returned %v", err)
	}
	if _, err := s.fsm.Rehearse(t.Context(), s.now, s.now+120_000); err != nil {
		t.Fatal(err)
	}
	for queue, want := range map[string]int64{"large": 2_500, "planned": 1, "emptied": 0} {
		if got, ok := s.fsm.ReadyMessages(queue); !ok || got != want {
			t.Errorf("%s has %d ready messages, want %d", queue, got, want)
		}
	}
}

// A wait that is not overdue yet can have lost its signal, too.
func TestRehearsalCountsAllWaitsForSignals(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q a\nsend q b\nsend q c\nsend q d delay=1h\nreceive q\nreceive q\nreceive q\n" +
		"wait-for q r1 approval delay=1h\nwait-for q r2 approval delay=48h\nwait-for q r3 paid\n----\n")
	all, _, err := s.fsm.RehearseOverdue(t.Context(), s.now, s.now+60_000)
	want := map[string]uint64{"approval": 2, "paid": 1}
	if err != nil || len(all) != 1 || len(all[0].Timeouts) > 0 || !maps.Equal(all[0].SignalWaits, want) {
		t.Errorf("the rehearsal returned %+v, %v", all, err)
	}
}
