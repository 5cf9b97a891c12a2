package fsm

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// editState writes records that no command of this version writes. That takes one log index.
func editState(f *FSM, edit func(*state)) {
	f.state.Batch = f.store.NewBatch()
	edit(f.state)
	position := f.store.Position()
	position.Index++
	f.commit(position)
}

func (s *scenario) edit(edit func(*state)) {
	editState(s.fsm, edit)
	s.logs = append(s.logs, &raft.Log{Index: s.fsm.Applied(), Term: 1, Type: raft.LogNoop})
}

// expect runs a text in the form of the scenario files.
func (s *scenario) expect(text string) {
	s.t.Helper()
	if got := s.run(text); got != text {
		s.t.Errorf("the scenario says\n%s", firstDifference(got, text))
	}
}

func TestRaiseGivesOldQueuesTheEdition(t *testing.T) {
	for level := uint32(bytesLevel); level < MinLevel; level++ {
		s := newScenario(t)
		s.run("create-queue first\ncreate-queue named\ncreate-topic news\n----")
		s.edit(func(s *state) {
			s.queues["first"].Rec.Settings.Edition, s.queues["named"].Rec.Settings.Edition = 0, 1
			s.cluster.Level = level
			s.raise(MaxLevel)
		})
		s.expect(`settings first
settings named
settings news
----
edition=2 tags= sqs= expired=0
edition=2 tags= sqs= expired=0
topic=1 tags= sqs= expired=0
`)
	}
}

// withSharedSignals returns a scenario in which m1 runs, and its replacement m2 has two shared signals.
func withSharedSignals(t *testing.T) *scenario {
	s := newScenario(t)
	s.run("create-queue q\nsend q draft name=k if-exists=replace\nreceive q\nsend q final name=k if-exists=replace\n----")
	number := s.numberOf("m2")
	s.edit(func(s *state) {
		for i := range 2 {
			q := s.queues["q"]
			s.addSignal(q, new(s.listed(q, number)), &fsmpb.Step{
				Kind: fsmpb.StepKind_SIGNAL, Name: "item", Value: fmt.Sprint(i + 1), By: "admin", Shared: true,
			})
		}
	})
	return s
}

func TestWaitTakesASharedSignalOfAnOldState(t *testing.T) {
	withSharedSignals(t).expect(`wait-for q r1 item
receive q
steps q m1
steps q m2
signal q name:k item value=3
----
ready
m1 "draft" receipt=r2 count=1 lease=30s entries=1
  signal item value=1 by=admin
  signal item value=2 by=admin
error key_taken.signal
`)
}

func TestReplacedJobLeavesTheSharedSignalsOfAnOldState(t *testing.T) {
	withSharedSignals(t).expect(`send q third name=k if-exists=replace
steps q m1
steps q m3
----
m3
  signal item value=1 by=admin
  signal item value=2 by=admin
no entries
`)
}

// Below level 7, a call could leave its children unbound.
func TestUnboundChildOfAnOldStateOutlastsItsParent(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\ncreate-queue parts\nsend q order\nreceive q\ncall q r1 ship to=parts children=2\npeek parts\n----")
	parent, child := s.numberOf("m1"), s.numberOf("m2")
	s.edit(func(s *state) {
		s.Batch.Set(store.LinkKey(parent, child), s.Encode(&fsmpb.Link{Queue: s.queues["parts"].Rec.Id}))
	})
	s.expect(`delete q m1
tick 1s
receive parts max=2
----
ok
ok
m2 "item0" receipt=r2 count=1 lease=30s keep=1s
`)
}

// Members of the previous release write these fields, so their records would differ from ours without them.
func TestUnreadFieldsEndWithTheirLevel(t *testing.T) {
	for level, want := range map[uint32]bool{unreadFieldsLevel - 1: true, unreadFieldsLevel: false} {
		s := newScenarioAt(t, level)
		s.run(`create-queue api limiter=1
create-queue q limited-by=api
create-queue parts
send q order
receive q rollbacks=true
call q r1 ship to=parts children=1 delay=1m
receive parts
save parts r2 pack
return parts r2 error=down delay=1h
tick 1m
----`)
		number := s.numberOf("m1")
		s.edit(func(s *state) {
			q := s.queues["q"]
			m := s.listed(q, number)
			if got := [...]bool{q.Rec.ServedMs != 0, m.Binds, m.AbandonedIn != ""}; got != [...]bool{want, want, want} {
				t.Errorf("at level %d, served_ms, binds and abandonedIn are set: %v", level, got)
			}
		})
	}
}
