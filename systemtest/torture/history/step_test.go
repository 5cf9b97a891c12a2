package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// All stories of this file are about the job "1".

func (s *story) entry(at float64, kind client.StepKind, value string) client.StepEntry {
	name := map[client.StepKind]string{client.KindStep: "charge", client.KindSleep: "pause"}[kind]
	if kind == client.KindSignal || kind == client.KindTimeout {
		name = "approval"
	}
	return client.StepEntry{Kind: kind, Name: name, Time: s.at(at), Value: value}
}

func (s *story) run(at float64, entries ...client.StepEntry) *Run {
	r := &Run{At: s.at(at), Attempt: 1, Entries: entries}
	s.h.AddRun("1", r)
	return r
}

func (s *story) saved(at float64, value string) {
	s.h.AddStepOutcome("1", &StepOutcome{At: s.at(at), Kind: client.KindStep, Name: "charge", Value: value})
}

func (s *story) took(index int, value string) {
	s.h.AddStepOutcome("1", &StepOutcome{Kind: client.KindSignal, Name: "approval", Index: index, Value: value})
}

// signalled sends a signal, and returns its entry.
func (s *story) signalled(at float64, value string, a Outcome) client.StepEntry {
	s.h.AddSignal("1", &Signal{Span: s.span(at, at+1), Value: value, Outcome: a})
	return s.entry(at, client.KindSignal, value)
}

func (s *story) peeked(at float64, state client.State, entries ...client.StepEntry) *StepLook {
	l := &StepLook{Span: s.span(at, at+1), Job: &client.Peeked{State: state, Steps: entries}}
	s.h.AddStepLook("1", l)
	return l
}

func (s *story) waiting(kind client.StepKind, entries ...client.StepEntry) *StepLook {
	l := s.peeked(30, client.Delayed, entries...)
	l.Job.Waiting = &client.Waiting{Kind: kind}
	return l
}

func TestSteps(t *testing.T) {
	step := func(s *story, value string) client.StepEntry { return s.entry(1, client.KindStep, value) }
	testStories(t, []storyTest{
		{"a replay", func(s *story) { s.run(0); s.saved(1, "a"); s.run(5, step(s, "a")) }, ""},
		{"a worker with an old delivery", func(s *story) { s.saved(1, "a"); s.run(5) }, ""},
		{"two saves", func(s *story) { s.saved(1, "a"); s.saved(5, "b") }, StepRanAgain},
		{"an unconfirmed save and another", func(s *story) { s.saved(5, "b"); s.run(9, step(s, "a")) }, StepRanAgain},
		{"two entries", func(s *story) { s.run(5, step(s, "a"), step(s, "b")) }, StepRanAgain},
		{"a failure and a retry", func(s *story) {
			failed := step(s, "")
			failed.Error, failed.Voided = "declined", new(s.at(2))
			s.saved(3, "a")
			s.peeked(5, client.Done, failed, step(s, "a"))
		}, ""},
		{"a peek before the save", func(s *story) { s.saved(5.5, "a"); s.peeked(5, client.Leased) }, ""},
		{"a peek without the step", func(s *story) { s.saved(1, "a"); s.peeked(5, client.Ready) }, StepLost},
		{"a backup without the step", func(s *story) { s.saved(1, "a"); s.peeked(5, client.Ready).Restored = true }, StepLost},
		{"expired before its first step", func(s *story) { s.peeked(5, client.Expired) }, ""},
		{"expired after it", func(s *story) { s.saved(1, "a"); s.peeked(5, client.Expired, step(s, "a")) }, StepLost},
		{"missing", func(s *story) { s.saved(1, "a"); s.peeked(5, "").Job = nil }, StepLost},
		{"trimmed", func(s *story) { s.saved(1, "a"); s.h.AddWorkflowEnd("1"); s.peeked(5, "").Job = nil }, ""},
		{"stuck without a wait", func(s *story) { s.peeked(5, client.Ready).Stuck = true }, Unexpected},
	})
}

func TestSignals(t *testing.T) {
	testStories(t, []storyTest{
		{"taken by each replay", func(s *story) {
			s.peeked(5, client.Done, s.signalled(1, "a", OK))
			s.took(0, "a")
			s.took(0, "a")
		}, ""},
		{"lost", func(s *story) { s.signalled(1, "a", OK); s.peeked(5, client.Done) }, SignalLost},
		{"not in a later backup", func(s *story) { s.signalled(1, "a", OK); s.peeked(5, client.Ready).Restored = true }, SignalLost},
		{"confirmed during the peek", func(s *story) { s.signalled(4.5, "a", OK); s.peeked(5, client.Ready) }, ""},
		{"unknown and missing", func(s *story) { s.signalled(1, "a", Unknown); s.peeked(5, client.Done) }, ""},
		{"unknown and stored", func(s *story) { s.run(5, s.signalled(1, "a", Unknown)) }, ""},
		{"rejected and stored", func(s *story) { s.run(5, s.signalled(1, "a", Rejected)) }, Unsent},
		{"stored twice", func(s *story) { e := s.signalled(1, "a", OK); s.run(5, e, e) }, SignalTwice},
		{"taken by two waits", func(s *story) { s.took(0, "a"); s.took(1, "a") }, SignalTwice},
	})
}

func TestWaits(t *testing.T) {
	timeout := func(s *story, at float64) client.StepEntry { return s.entry(at, client.KindTimeout, "") }
	sleep := func(s *story, at float64) client.StepEntry { return s.entry(at, client.KindSleep, "") }
	testStories(t, []storyTest{
		{"a signal and a timeout", func(s *story) { s.run(5, s.signalled(1, "a", OK), timeout(s, 2)); s.took(1, TimedOut) }, ""},
		{"a late signal", func(s *story) { s.run(5, timeout(s, 1), s.signalled(1, "a", OK)) }, ""},
		{"a signal during a sleep", func(s *story) { s.run(5, s.signalled(1, "a", OK), sleep(s, 1.1), sleep(s, 3)) }, ""},
		{"both at once", func(s *story) { s.run(5, s.signalled(1, "a", OK), timeout(s, 1)) }, WaitTwice},
		{"two runs disagree", func(s *story) { s.took(0, "a"); s.took(0, TimedOut) }, WaitTwice},
		{"a run and a peek disagree", func(s *story) { s.took(0, "a"); s.peeked(5, client.Done, timeout(s, 1)) }, WaitTwice},
		{"a sleep ends twice", func(s *story) { s.run(5, sleep(s, 1), sleep(s, 1.5)) }, WaitTwice},
		{"too many sleeps", func(s *story) { s.run(9, sleep(s, 1), sleep(s, 3), sleep(s, 5)) }, WaitTwice},
		{"a timeout without a deadline", func(s *story) { s.run(9, timeout(s, 1), timeout(s, 3), timeout(s, 5)) }, WaitTwice},
		{"waits", func(s *story) { s.waiting(client.KindSleep) }, ""},
		{"waits forever", func(s *story) { s.waiting(client.KindSleep).Stuck = true }, NoOutcome},
	})
}

func TestChildren(t *testing.T) {
	call := func(children ...string) client.StepEntry {
		return client.StepEntry{Kind: client.KindCall, Children: children}
	}
	child := func(index int, id, value string) client.StepEntry {
		return client.StepEntry{Kind: client.KindChild, Index: &index, MessageID: id, Value: value}
	}
	// ended lets two children end at 5 s, and returns the entries of their parent.
	ended := func(s *story) []client.StepEntry {
		s.h.AddChild("1", "2")
		s.h.AddChildEnd("1", 0, "a", s.at(5))
		s.h.AddChildEnd("1", 1, "b", s.at(5))
		return []client.StepEntry{call("2", "3"), child(1, "3", "b"), child(0, "2", "a")}
	}
	testStories(t, []storyTest{
		{"wakes after both", func(s *story) { s.run(6, ended(s)...); s.peeked(9, client.Done, ended(s)...) }, ""},
		{"waits for one", func(s *story) { s.waiting(client.KindCall, ended(s)[:2]...) }, ""},
		{"is cancelled before", func(s *story) { s.peeked(9, client.Cancelled, ended(s)[:2]...) }, ""},
		{"waits forever", func(s *story) { s.waiting(client.KindCall, ended(s)[:2]...).Stuck = true }, NeverWoke},
		{"runs after one", func(s *story) { s.run(6, ended(s)[:2]...) }, WokeEarly},
		{"is ready after one", func(s *story) { s.peeked(6, client.Ready, ended(s)[:2]...) }, WokeEarly},
		{"has an outcome before the end", func(s *story) { s.run(4, ended(s)...) }, WokeEarly},
		{"has the outcome of another child", func(s *story) { s.run(6, append(ended(s)[:2], child(0, "2", "b"))...) }, WokeEarly},
		{"a child reports twice", func(s *story) { s.run(6, append(ended(s), child(0, "2", "a"))...) }, WokeTwice},
		{"calls twice", func(s *story) { s.run(6, append(ended(s), call("2", "3"))...) }, WokeTwice},
		{"a child too many", func(s *story) { s.h.AddChild("1", "4"); s.peeked(9, client.Done, ended(s)...) }, WokeTwice},
		{"a retry sends one again", func(s *story) {
			entries := append(ended(s), call("4", "3"), child(0, "4", "a"))
			entries[0].Voided, entries[2].Voided = new(s.at(6)), new(s.at(6))
			s.peeked(9, client.Done, entries...)
		}, ""},
	})
}

func TestCasesOfSteps(t *testing.T) {
	s := newStory()
	s.h.AddChildEnd("1", 0, "a", s.at(1))
	entries := []client.StepEntry{s.entry(1, client.KindStep, "a"), {Kind: client.KindChild, Index: new(0), Value: "a"}}
	s.run(2, entries[0])
	if s.h.Findings(); s.h.Cases() != (Cases{}) {
		t.Errorf("nothing was at stake, but the history has %s", s.h.Cases())
	}
	s.h.AddKill()
	s.run(5, entries...).Attempt = 2
	s.took(0, "x")
	s.took(0, "x")
	s.took(1, TimedOut)
	want := Cases{Killed: 1, Resumed: 1, Signals: 1, Timeouts: 1, Woken: 1}
	if s.h.Findings(); s.h.Cases() != want {
		t.Errorf("%s, want %s", s.h.Cases(), want)
	}
}
