package console

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// confirmInQueue sends a form for a queue in which the job 30 has finished, and the
// job 31 has committed. It returns the action, and its commands with their requests.
func confirmInQueue(t *testing.T, form string) (a *action, sent string) {
	t.Helper()
	p := pageOfJob(checkout("DEAD HELD"), fsmpb.Verb_MANAGE)
	p.Queues[0].Dead = 120
	p.Node, p.ctx, p.response = fakeNode{}, t.Context(), &Response{Header: http.Header{}}
	p.Form, _ = url.ParseQuery("queue=q&confirmed=yes&do=" + form)
	requests := 0
	p.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent += fmt.Sprintf("%s %s\n", strings.Join(p.Action.calls[requests].command, " "), body)
		requests++
		switch {
		case bytes.Contains(body, []byte(`"30"`)):
			http.Error(w, `{"code":"message_not_found"}`, http.StatusNotFound)
		case bytes.Contains(body, []byte(`"31"`)):
			http.Error(w, `{"code":"stop_too_late"}`, http.StatusConflict)
		default:
			fmt.Fprint(w, `{}`)
		}
	})
	p.Explain = func(e *errcode.Error) (int, string) { return http.StatusBadRequest, e.Code + " " + e.Detail }
	p.act()
	return p.Action, sent
}

func TestStopOfASelectionSkipsWhatIsTooLate(t *testing.T) {
	a, sent := confirmInQueue(t, "stop&id=30&id=31&id=2f&reason=fraud")
	wantTexts(t, sent, "stop q 30 ", "stop q 2f --reason fraud --before-commit", `"BeforeCommit":true`, `"Reason":"fraud"`)
	wantTexts(t, a.done.Text, "1 message is stopped. 1 was skipped, because its commit has begun. 1 has finished")
}

func TestStopOfAFilter(t *testing.T) {
	const form = "stop&all=yes&q=dead&late=stop&count=120&opened=1"
	a, sent := confirmInQueue(t, form)
	if wantTexts(t, a.Problem, "Type 120"); sent != "" {
		t.Errorf("without the confirmation, it sends %s", sent)
	}
	_, sent = confirmInQueue(t, form+"&typed=120")
	wantTexts(t, sent, "stop q --max 120 --state dead", `"Action":"StopMessage"`, `"State":"dead"}`)
	if strings.Contains(sent, "BeforeCommit") {
		t.Errorf("it sends %s", sent)
	}
}

func TestPurgeIsForcedOnlyAfterItsLossIsShown(t *testing.T) {
	_, sent := confirmInQueue(t, "purge&count=1")
	if wantTexts(t, sent, "queue purge q"); strings.Contains(sent, "--force") {
		t.Errorf("it sends %s", sent)
	}
	a, _ := confirmInQueue(t, "purge&count=1&loss=Refunds.")
	wantTexts(t, a.Text+a.Problem, "Refunds.", "Type force")
	_, sent = confirmInQueue(t, "purge&count=1&loss=Refunds.&typed=force")
	wantTexts(t, sent, "queue purge q --force")
}

func TestProgressOfABulkStop(t *testing.T) {
	p := pageOfJob(checkout("DEAD HELD"), fsmpb.Verb_MANAGE)
	stop := &fsmpb.CreateTask{Queue: "q", Stop: &fsmpb.SignalMessage{Stop: true, BeforeCommit: true}}
	p.Tasks = []*fsmpb.Task{{Create: stop, Total: 3, Done: 2, Skipped: 1}}
	var html strings.Builder
	if err := templates().ExecuteTemplate(&html, "tasks", p); err != nil {
		t.Fatal(err)
	}
	wantTexts(t, html.String(), "Stopping 3 messages", "2 are stopped", "whose commit has begun")
}

func TestJourneyOfATechnicalFailure(t *testing.T) {
	job := checkout("DEAD HELD")
	job.Attempts, job.Failures = 1, []*fsmpb.Failure{{ReceivedMs: 2, FailedMs: 9, Error: "down"}}
	job.Steps = append(job.Steps,
		&fsmpb.Step{Name: "insure", Error: "declined", AtMs: 5},
		&fsmpb.Step{Name: "pack", Error: "down", Technical: true, AtMs: 6},
		&fsmpb.Step{Kind: kindCall, Name: "label", Children: []uint64{7}, AtMs: 7},
		&fsmpb.Step{Kind: kindChild, Name: "label", Child: 7, Error: "dead", Technical: true, AtMs: 8})
	_, text := renderJob(t, job, fsmpb.Verb_MANAGE)
	wantTexts(t, text, "A retry continues the job, and a stop rolls it back", "insure declined", "pack Technical down",
		"dead Technical", "without a rollback")
}

func TestJourneyOfACompensation(t *testing.T) {
	undone := &fsmpb.Compensated{Queue: "orders", Job: 0x1b, Step: "book", Reason: "<sold out>", IsCall: true,
		Values: []*fsmpb.SavedValue{{Value: new("4711")}, {}}}
	content, err := (&fsmpb.Content{Body: "x", Compensates: undone}).MarshalVT()
	if err != nil {
		t.Fatal(err)
	}
	html, text := renderJob(t, &fsmpb.PeekedMessage{Message: &fsmpb.Message{SentMs: 1, Sender: 1, Content: content}}, fsmpb.Verb_MANAGE)
	wantTexts(t, html, `/console/queue/message?id=1b&amp;name=orders`)
	wantTexts(t, text, "It undoes book of job 1b in orders", "&lt;sold out&gt;", "Saved value 1 of 2 4711", "Saved value 2 of 2 None")
}
