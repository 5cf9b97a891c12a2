package fsm

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// entry applies several commands as one log entry.
func (s *scenario) entry(commands ...*fsmpb.Command) []*fsmpb.Result {
	s.t.Helper()
	e := &fsmpb.Entry{NowMs: s.now}
	for _, c := range commands {
		e.Commands = append(e.Commands, encode(c))
	}
	l := &raft.Log{Index: uint64(len(s.logs) + 1), Term: 1, Type: raft.LogCommand, Data: encode(e)}
	s.logs = append(s.logs, l)
	return s.fsm.Apply(l).([]*fsmpb.Result)
}

func (s *scenario) numberedSend(number uint64) *fsmpb.Command {
	return &fsmpb.Command{
		Principal: s.admin, Session: &fsmpb.Session{Epoch: s.epochs[0], Number: number},
		Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q", Messages: []*fsmpb.NewMessage{{}}}},
	}
}

func (s *scenario) ready() uint64 { return s.fsm.state.queues["q"].Rec.Ready }

func TestRetryInSameEntryIsNotApplied(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsession n1-1 nonce=a\n----\n")
	results := s.entry(s.numberedSend(1), s.numberedSend(2), s.numberedSend(1))
	if s.ready() != 2 {
		t.Errorf("%d messages are stored, want 2", s.ready())
	}
	first, copied := results[0].GetSend(), results[2].GetSend()
	if results[2].Replayed != fsmpb.Replayed_BY_SESSION || copied.GetFirst() != first.GetFirst() {
		t.Errorf("the copy is answered %v, want what the first was answered: %v", results[2], results[0])
	}
}

// The response must report the idempotency key even if a session number also identifies the retry.
func TestRetryReportsIdempotencyKeyReplay(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsession n1-1 nonce=a\n----\n")
	keyed := func(number uint64) *fsmpb.Command {
		c := s.numberedSend(number)
		c.GetSendMessage().IdempotencyKey = &fsmpb.IdempotencyKey{Key: "once"}
		return c
	}
	s.entry(keyed(1))
	for range 2 {
		if r := s.entry(keyed(2))[0]; r.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
			t.Errorf("answered %v", r)
		}
	}
}

// A session deletes its oldest results at the limit. Retries of those commands are stale and are
// not applied again.
func TestSessionDeletesOldestResults(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q max=100000000\nsession n1-1 nonce=a\n----\n")
	const perEntry = 512
	number := uint64(10)
	for number < 10+limits.MaxSessionResults+perEntry {
		var commands []*fsmpb.Command
		for range perEntry {
			commands = append(commands, s.numberedSend(number))
			number++
		}
		s.entry(commands...)
	}
	stored := s.ready()
	kept := s.fsm.state.results.Scopes[s.epochs[0]].Session
	if len(kept.Answers) != limits.MaxSessionResults {
		t.Errorf("%d results are remembered, want %d", len(kept.Answers), limits.MaxSessionResults)
	}
	for old, want := range map[uint64]string{10: errcode.Stale, 1: errcode.Stale, 10 + perEntry: ""} {
		if got := s.entry(s.numberedSend(old))[0].GetError().GetCode(); got != want {
			t.Errorf("number %d is answered %q, want %q", old, got, want)
		}
	}
	if s.ready() != stored {
		t.Errorf("numbers that came again stored %d messages", s.ready()-stored)
	}
	reopened := openTestFSM(t, vfs.NewMem(), 1)
	install(t, s.fsm, reopened)
	if got := len(reopened.state.results.Scopes[s.epochs[0]].Session.Answers); got != limits.MaxSessionResults {
		t.Errorf("a replica that installed the state remembers %d results, want %d", got, limits.MaxSessionResults)
	}
}

// Each idempotency key expires at its own time. After the last one, an idle cluster has no timers
// left.
func TestStoredResultsExpire(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsession n1-1 nonce=a\nsend q \"a\" key=1\nsend q \"b\" session=e1 number=1\ntick 1m\nsend q \"c\" key=2\n----\n")
	if due := s.fsm.NextDue(); due != s.now+9*60_000 {
		t.Errorf("the first is due %d ms from now, want 9 minutes", due-s.now)
	}
	s.run("tick 9m\n----\n")
	if c := s.fsm.state.results.Scopes[1]; c.Rec.Next-c.Rec.First != 1 {
		t.Errorf("%d keys are remembered, want the one of the last minutes", c.Rec.Next-c.Rec.First)
	}
	s.run("tick 1m\n----\n")
	if s.fsm.state.results.Scopes[1] != nil || len(s.fsm.state.results.Scopes[s.epochs[0]].Session.Answers) != 0 {
		t.Error("results are remembered beyond their time")
	}
	if due := s.fsm.NextDue(); due < s.now+3_600_000 {
		t.Errorf("something is due %d ms from now though nothing is remembered", due-s.now)
	}
}
