package console

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A job can move on between the console's own check and the command, so the cluster must get the version.
func TestRequestsCarryTheShownVersion(t *testing.T) {
	for kind, job := range map[string]*fsmpb.PeekedMessage{
		"retry": {State: fsmpb.MessageState_DEAD}, "redo": {State: fsmpb.MessageState_DEAD}, "edit": {},
		"start": {State: stateDelayed}, "return": {State: fsmpb.MessageState_LEASED}, "rerun": {State: fsmpb.MessageState_DONE},
		"move": {}, "stop": {}, "delete": {}, "signal": {}, "stop-job": {}, "cancel-job": {},
		"end-wait": {State: stateDelayed, Waiting: &fsmpb.Waiting{Kind: kindSleep}},
	} {
		for _, version := range []string{"7-a", ""} { // there are no versions until an upgrade is finished
			job.Version = version
			in, _ := url.ParseQuery("queue=q&only=yes&name=go&to=other&step=charge&body=x")
			in.Set("id", (&message{PeekedMessage: &fsmpb.PeekedMessage{Number: 0x2f, Version: version}}).Ref())
			a := &action{page: pageOfJob(job, fsmpb.Verb_MANAGE), Kind: kind, in: in}
			if version != "" {
				a.page.Cluster.Level = versionLevel
			}
			if err := actionKinds[kind].describe(a); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
			got := fmt.Sprint(a.calls[0].body, a.calls[0].command)
			for part, want := range map[string]bool{
				"MessageId:2f": true, "IfVersion:" + version: version != "", "--if-version " + version: version != "",
				"OnlyFailed:true": version != "" && kind == "retry",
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
