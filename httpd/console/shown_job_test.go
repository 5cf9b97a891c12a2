package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A job can move on between the console's own check and the command, so the cluster must get the version.
func TestRequestsCarryTheShownVersion(t *testing.T) {
	for kind, job := range map[string]*fsmpb.PeekedMessage{
		"retry": {State: fsmpb.MessageState_DEAD}, "redo": {State: fsmpb.MessageState_DEAD}, "edit": {},
		"start": {State: stateDelayed}, "return": {State: fsmpb.MessageState_LEASED}, "rerun": {State: fsmpb.MessageState_DONE},
		"move": {}, "delete": {}, "signal": {}, "cancel-job": {},
		"end-wait": {State: stateDelayed, Waiting: &fsmpb.Waiting{Kind: kindSleep}},
	} {
		for _, version := range []string{"7-a", ""} { // a link can name a job without its version
			job.Version = version
			in, _ := url.ParseQuery("queue=q&only=yes&name=go&to=other&step=charge&body=x")
			in.Set("id", (&message{PeekedMessage: &fsmpb.PeekedMessage{Number: 0x2f, Version: version}}).Ref())
			a := &action{page: pageOfJob(job, fsmpb.Verb_MANAGE), Kind: kind, in: in}
			if err := actionKinds[kind].describe(a); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			got := fmt.Sprint(a.calls[0].body, a.calls[0].command)
			for part, want := range map[string]bool{
				"MessageId:2f": true, "IfVersion:" + version: version != "", "--if-version " + version: version != "",
				"OnlyFailed:true": kind == "retry",
			} {
				if strings.Contains(got, part) != want {
					t.Errorf("%s with the version %q sends %s", kind, version, got)
				}
			}
		}
	}
}

func TestUnreadSignalsHaveAMark(t *testing.T) {
	job := &fsmpb.PeekedMessage{State: stateDelayed, SinceMs: 50, Waiting: &fsmpb.Waiting{Kind: kindSignal, Name: "review"}, Steps: []*fsmpb.Step{
		{Kind: kindSignal, Name: "paid", AtMs: 5, By: "bob"},
		{Kind: kindSignal, Name: "Approval", AtMs: 20, By: "bob"},
		{Kind: kindTimeout, Name: "approval", BeganMs: 10, AtMs: 30},
		{Kind: kindSignal, Name: "reveiw", AtMs: 60, By: "bob"},
	}}
	_, text := renderJob(t, job, fsmpb.Verb_MANAGE)
	wantTexts(t, text, "paid by bob", "Approval (unread when the wait for approval timed out) by bob", "reveiw (unread) by bob")
}

func TestProblemsNameTheFieldsOfForms(t *testing.T) {
	for detail, want := range map[string]string{
		"Entries[0].MessageBody must be a string.": "The body must be a string.",
		"Entries[3].Priority must be from -9 to 9": "Priority must be from -9 to 9.",
		"Entries[0].Redo[1] must be short.":        "The steps to redo must be short.",
		"The queue a.b must exist.":                "The queue a.b must exist.",
	} {
		if got := (&reply{Detail: detail}).problem(); got != want {
			t.Errorf("%q becomes %q", detail, got)
		}
	}
}

func TestOnlyAForcedCancelDropsACompensation(t *testing.T) {
	content, err := (&fsmpb.Content{Body: "x", Compensates: &fsmpb.Compensated{Queue: "orders", Job: 1, Step: "charge"}}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	job := &fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD, Message: &fsmpb.Message{Content: content}}
	describe := func(kind string, rows int) (*action, error) {
		in := url.Values{"queue": {"q"}, "id": slices.Repeat([]string{"2f"}, rows)}
		a := &action{page: pageOfJob(job, fsmpb.Verb_MANAGE), Kind: kind, in: in}
		return a, actionKinds[kind].describe(a)
	}
	for _, kind := range []string{"delete", "stop"} {
		for _, rows := range []int{1, pageRows + 1} {
			if a, err := describe(kind, rows); err == nil || !strings.Contains(err.Error(), "compensation") || len(a.calls) > 0 {
				t.Errorf("%s of %d rows makes %d calls: %v", kind, rows, len(a.calls), err)
			}
		}
	}
	if a, err := describe("cancel-job", 1); err != nil || a.Confirm != forceWord || !strings.Contains(a.Text, "compensation") {
		t.Errorf("a cancel asks for %q and says %q: %v", a.Confirm, a.Text, err)
	}
	if _, text := renderJob(t, job, fsmpb.Verb_MANAGE); !strings.Contains(text, "Cancel") || strings.Contains(text, "Stop") {
		t.Errorf("the page says %s", text)
	}
}
