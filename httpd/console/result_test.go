package console

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestStepsOfAFinishedJob(t *testing.T) {
	failed := []*fsmpb.Failure{{ReceivedMs: 2, FailedMs: 3, Worker: "a", Error: "timeout"}}
	for want, job := range map[string]*fsmpb.PeekedMessage{
		"Sent, Attempt 1, Failed, Attempt 2, Done": {State: fsmpb.MessageState_DONE, Attempts: 2, Failures: failed, ReceivedMs: 4, Worker: "b"},
		"Sent, Attempt 1, Failed, Cancelled":       {State: fsmpb.MessageState_CANCELLED, Attempts: 1, Failures: failed},
		"Sent, Expired":                            {State: fsmpb.MessageState_EXPIRED},
	} {
		job.Message, job.SinceMs = &fsmpb.Message{SentMs: 1}, 5
		var titles []string
		for _, s := range (&message{PeekedMessage: job}).steps("ada", nil) {
			titles = append(titles, s.Title)
		}
		if got := strings.Join(titles, ", "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestResultsAndProgressStayText(t *testing.T) {
	for _, text := range []string{"</pre><img src=x>", `{"<img src=x>":"</pre><img src=x>"}`} {
		for _, name := range []string{"result", "progress"} {
			var html bytes.Buffer
			err := templates().ExecuteTemplate(&html, name, &message{PeekedMessage: &fsmpb.PeekedMessage{Result: text, Progress: text}})
			if got := html.String(); err != nil || strings.Contains(got, "<img") || !strings.Contains(got, "&lt;img src=x&gt;") {
				t.Errorf("%s: %s, %v", name, got, err)
			}
		}
	}
}

func TestFiltersForFinishedJobs(t *testing.T) {
	for condition, want := range map[string]string{
		"done": "map[State:done]", "state:Finished": "map[State:finished]", "set:import-17": "map[Set:import-17 State:any]",
		"moved": "map[State:any Text:moved]", "state:moved": "A state is",
	} {
		f, err := filterOf([]string{condition}, time.Time{})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(f.json)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", condition, got, want)
		}
	}
}

func TestSendKeepsAJob(t *testing.T) {
	for text, want := range map[string]string{
		"": "[map[Id:0 MessageBody:b]]", "2h": "KeepSeconds:7200", "0": "KeepSeconds:0", "31d": "The limit is 30 days", "-1": "like this", "long": "like this",
	} {
		a := &action{page: &page{}, in: url.Values{"queue": {"q"}, "body": {"b"}, "keep": {text}}}
		got := fmt.Sprint(sendMessages(a))
		if len(a.calls) > 0 {
			got = fmt.Sprint(a.calls[0].body["Entries"])
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func TestStatusOfASet(t *testing.T) {
	for want, rec := range map[flag]*fsmpb.Set{
		setIsOpen: {}, setIsSealed: {SealedMs: 1}, setHasEnded: {SealedMs: 1, EndedMs: 2}, setHasExpired: {EndedMs: 2},
		setIsStuck: {SealedMs: 1, Error: &fsmpb.Error{Code: errcode.SetNoQueue}},
	} {
		if got := (set{Set: rec}).Flag(); got != want {
			t.Errorf("%v is %s, want %s", rec, got.Text, want.Text)
		}
	}
}

func TestTimesShowTheirZone(t *testing.T) {
	p := &page{Now: time.Date(2030, 12, 24, 12, 0, 0, 0, time.FixedZone("CET", 3600))}
	for ago, want := range map[time.Duration]string{time.Hour: "11:00:00 CET", day: "23 Dec 12:00 CET"} {
		if got := p.When(p.Now.Add(-ago).UnixMilli()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
