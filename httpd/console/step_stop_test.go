package console

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWhatOffersStop(t *testing.T) {
	for name, c := range map[string]struct {
		job  *fsmpb.PeekedMessage
		want bool
	}{
		"with steps": {&fsmpb.PeekedMessage{StepCount: 1}, true},
		"restarted":  {&fsmpb.PeekedMessage{Restarts: 1}, true},
		"first step": {&fsmpb.PeekedMessage{}, true},
		"stopped":    {&fsmpb.PeekedMessage{Stop: &fsmpb.Stop{}}, false},
		"done":       {&fsmpb.PeekedMessage{State: fsmpb.MessageState_DONE}, false},
	} {
		info := &fsmpb.QueueInfo{Settings: &fsmpb.QueueSettings{}}
		m := &message{PeekedMessage: c.job, Queue: &queue{page: fakePage(nil), QueueInfo: info}}
		if m.CanStop() != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
}

func TestACallWithADeadlineAndAPendingStop(t *testing.T) {
	_, text := renderJob(t, &fsmpb.PeekedMessage{
		State: stateDelayed, SinceMs: 7, UntilMs: 90_000, Stop: &fsmpb.Stop{By: "bob", Reason: "late"},
		Waiting: &fsmpb.Waiting{Kind: kindCall, Name: "ship", Children: 2, Open: 1},
	}, fsmpb.Verb_MANAGE)
	for _, want := range []string{"Waits for 1 of 2 children until", "Stop requested by bob: late", "The stop is pending"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in %s", want, text)
		}
	}
}

func TestAStopBeforeOlderRecords(t *testing.T) {
	job := &fsmpb.PeekedMessage{SinceMs: 30, Stop: &fsmpb.Stop{Recorded: true}, Steps: []*fsmpb.Step{
		{Name: "reserve", AtMs: 5},
		{Kind: fsmpb.StepKind_STOP, Name: "approval", Ends: kindSignal, AtMs: 30},
		{Name: "charge", AtMs: 20},
		{Kind: kindSignal, Name: "approval", AtMs: 10, By: "bob"},
	}}
	_, text := renderJob(t, job, fsmpb.Verb_MANAGE)
	wantTexts(t, text, "Signal approval (held back, because the stop was requested first) by bob")
	m := &message{PeekedMessage: job, Queue: &queue{QueueInfo: &fsmpb.QueueInfo{}}}
	var got []string
	for _, s := range m.steps("ada", nil) {
		got = append(got, s.Title+" "+s.state)
	}
	const want = "Sent ready, Step leased, Signal leased, Step leased, Stopped at ready, Ready ready"
	if strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
