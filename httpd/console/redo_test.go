package console

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestWhatOffersRedo(t *testing.T) {
	records := []*fsmpb.Step{
		{Name: "charge", Error: "declined", VoidMs: 5},
		{Name: "charge"},
		{Kind: kindSignal, Name: "approval"},
		{Kind: kindCall, Name: "pack", Children: []uint64{1}},
		{Kind: kindChild, Name: "pack", Child: 1},
		{Kind: kindCall, Name: "ship", Children: []uint64{2}},
		{Kind: kindChild, Name: "ship", Child: 2, Error: "dead"},
		{Kind: kindTimeout, Name: "receipt"},
		{Kind: kindTimeout, Name: "receipt"},
		{Kind: kindTimeout, Name: "review", VoidMs: 5},
	}
	for name, c := range map[string]struct {
		job  *fsmpb.PeekedMessage
		want string
	}{
		"dead":           {&fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD}, "charge ship receipt"},
		"ready":          {&fsmpb.PeekedMessage{}, ""},
		"dead letter":    {&fsmpb.PeekedMessage{Source: "a"}, "charge ship receipt"},
		"running letter": {&fsmpb.PeekedMessage{Source: "a", State: fsmpb.MessageState_LEASED}, ""},
		"waiting letter": {&fsmpb.PeekedMessage{Source: "a", Waiting: &fsmpb.Waiting{}}, ""},
		"done letter":    {&fsmpb.PeekedMessage{Source: "a", State: fsmpb.MessageState_DONE}, ""},
	} {
		c.job.Steps = records
		q := &queue{page: fakePage(nil), QueueInfo: &fsmpb.QueueInfo{}}
		m := &message{PeekedMessage: c.job, Queue: q}
		var got []string
		for _, s := range m.entrySteps() {
			if m.CanRedoEntry(s) {
				got = append(got, s.Entry.Name)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRequestsOfRedo(t *testing.T) {
	for form, want := range map[string]string{
		"step=+a":                          `"return" "q" "2f" "--redo" " a"]`,
		"steps=a+b%0D%0A%0D%0A+c":          `"Redo":["a b" "c"]`,
		"steps=a&all=yes&count=9&opened=1": `"--redo" "a" "--per-second" "10" "--max" "5"`,
		"steps=+":                          "Enter the name",
	} {
		in, _ := url.ParseQuery(form + "&queue=q&id=2f")
		a := &action{page: pageOfJob(&fsmpb.PeekedMessage{}, fsmpb.Verb_MANAGE), Kind: "redo", in: in}
		err := changeMessages(a)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%q %q", a.calls[0].body, a.calls[0].command)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", form, got, want)
		}
	}
}

func TestVoidRecordsAreNotAlwaysFailures(t *testing.T) {
	for want, records := range map[string][]*fsmpb.Step{
		"charge (saved in orders) Void here": {
			{Name: "charge", AtMs: 2, SavedIn: "orders", VoidMs: 5, HiddenMs: 5},
		},
		"1 open 30 open": { // a revived child
			{Kind: kindCall, AtMs: 7, Children: []uint64{0x30}},
			{Kind: kindChild, AtMs: 4, Child: 0x30, Error: "dead", VoidMs: 5},
		},
	} {
		_, text := renderJob(t, &fsmpb.PeekedMessage{SinceMs: 7, Steps: records}, fsmpb.Verb_MANAGE)
		if !strings.Contains(text, want) || strings.Contains(text, "Retried") {
			t.Errorf("want %q and no retry in %s", want, text)
		}
	}
}
