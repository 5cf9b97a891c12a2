package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// asked tells of a step with the tries a and b. b is saved at a time, and the list begins at 10.
func (s *story) asked(saved float64, listed ...string) {
	s.h.AddStepTry("1", StepTry{Value: "a", Sends: []string{"a1"}, TimedOut: true})
	s.h.AddStepTry("1", StepTry{Value: "b", Sends: []string{"b1", "b2"}})
	s.h.AddStepSave("1", StepSave{At: s.at(saved), Value: "b"})
	outbox := Outbox{Start: s.at(10), Sends: map[string]int{}}
	for _, body := range listed {
		outbox.Sends[body]++
	}
	s.h.SetOutbox(outbox)
}

func TestStepSends(t *testing.T) {
	savedAgain := func(turn int) func(*story) {
		return func(s *story) {
			s.asked(1, "b1", "b2")
			s.h.AddStepSave("1", StepSave{Turn: turn, Value: "c"})
		}
	}
	testStories(t, []storyTest{
		{"once", func(s *story) { s.asked(1, "b1", "b2") }, ""},
		{"one is missing", func(s *story) { s.asked(1, "b1") }, StepSendLost},
		{"saved during the list", func(s *story) { s.asked(11) }, ""},
		{"twice", func(s *story) { s.asked(1, "b1", "b2", "b2") }, StepSendTwice},
		{"of another try", func(s *story) { s.asked(1, "a1", "b1", "b2") }, StepSendUnsaved},
		{"saved again", savedAgain(0), StepRanAgain},
		{"saved again after a restart", savedAgain(1), ""},
	})
}

// stopRequest tells of a stop that ends at 2.
func (s *story) stopRequest(outcome Outcome) {
	s.h.AddStop("1", Signal{Span: s.span(1, 2), Value: "stop", Outcome: outcome})
}

func (s *story) waited(at float64, kind client.StepKind, outcome string) {
	s.h.AddWait("1", Wait{
		Start: s.at(at), Kind: kind, Name: string(kind), Outcome: outcome, Stopped: outcome == "stop",
	})
}

func TestStops(t *testing.T) {
	const sleep, call = client.KindSleep, client.KindCall
	stopped := func(s *story) { s.stopRequest(OK); s.waited(3, call, ""); s.waited(4, call, "stop") }
	slept := func(s *story, at float64) { s.waited(at, sleep, ""); s.waited(9, sleep, "over") }
	testStories(t, []storyTest{
		{"replayed", func(s *story) { stopped(s); s.waited(5, call, "stop"); slept(s, 6) }, ""},
		{"two waits", func(s *story) { stopped(s); s.waited(5, sleep, "stop") }, StopTwice},
		{"a replay passes", func(s *story) { stopped(s); s.waited(5, call, "a") }, StopMoved},
		{"a wait that had ended", func(s *story) { s.waited(0, call, "a"); stopped(s) }, StopMoved},
		{"two values", func(s *story) { s.waited(1, call, "a"); s.waited(2, call, "b") }, WaitTwice},
		{"rejected", func(s *story) { s.stopRequest(Rejected); s.waited(3, call, "stop") }, Unsent},
		{"lost", func(s *story) { s.stopRequest(OK); slept(s, 3) }, StopLost},
		{"unknown outcome", func(s *story) { s.stopRequest(Unknown); slept(s, 3) }, ""},
		{"the sleep may have ended first", func(s *story) { s.stopRequest(OK); slept(s, 0) }, ""},
		{"all children succeed", func(s *story) { s.stopRequest(OK); s.waited(3, call, "a") }, ""},
	})
}

// diedOnce tells of a saga that two peeks find dead, and that then ends.
func (s *story) diedOnce(notices int) {
	for _, state := range []client.State{client.Dead, client.Dead, client.Done} {
		s.h.AddSagaLook("1", &client.Peeked{State: state, Since: s.at(1)})
	}
	s.h.AddSagaEnd("1")
	s.h.SetOutbox(Outbox{Start: s.at(10), Notices: map[string]int{"1": notices}})
}

func TestSagaEnds(t *testing.T) {
	testStories(t, []storyTest{
		{"one notice", func(s *story) { s.diedOnce(1) }, ""},
		{"no notice", func(s *story) { s.diedOnce(0) }, WrongNotices},
		{"two notices", func(s *story) { s.diedOnce(2) }, WrongNotices},
		{"missing", func(s *story) { s.h.AddSagaLook("1", nil) }, Lost},
		{"stopped before a run", func(s *story) { s.stopRequest(OK); s.h.AddSagaLook("1", nil) }, ""},
		{"once with two jobs", func(s *story) { s.h.AddOnce("k", "1"); s.h.AddOnce("k", "2") }, Unique},
	})
}

func TestCasesOfSagas(t *testing.T) {
	stoppedAt := func(kind client.StepKind) func(*story) {
		return func(s *story) { s.stopRequest(OK); s.waited(3, kind, "stop"); s.waited(4, kind, "stop") }
	}
	testCases(t, map[Cases]func(*story){
		{StepSends: 2, DroppedSends: 1, StepTimeouts: 1}: func(s *story) { s.asked(1, "b1", "b2") },

		{StoppedWaits: 1, ReplayedStops: 1}:    stoppedAt(client.KindSleep),
		{StoppedCalls: 1, ReplayedStops: 1}:    stoppedAt(client.KindCall),
		{StoppedRestarts: 1, ReplayedStops: 1}: stoppedAt(client.KindRestart),

		{}:                  func(s *story) { s.waited(1, client.KindSignal, TimedOut) },
		{Choices: 1}:        func(s *story) { s.waited(1, client.KindSignal, "a") },
		{CallTimeouts: 1}:   func(s *story) { s.waited(1, client.KindCall, TimedOut) },
		{RepeatedSaves: 1}:  func(s *story) { s.h.AddRepeatedSave() },
		{Notices: 1}:        func(s *story) { s.diedOnce(1) },
		{OnceDuplicates: 1}: func(s *story) { s.h.AddOnce("k", "1"); s.h.AddOnce("k", "1") },
	})
}

func testCases(t *testing.T, stories map[Cases]func(*story)) {
	t.Helper()
	for want, tell := range stories {
		s := newStory()
		tell(s)
		if findings, _ := s.h.Findings(); len(findings) > 0 || s.h.Cases() != want {
			t.Errorf("findings %q and %s, want none and %s", findings, s.h.Cases(), want)
		}
	}
}
