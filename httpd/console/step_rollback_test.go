package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// checkout returns a job that has charged, in a state and a phase such as "DEAD HELD".
func checkout(stateAndPhase string) *fsmpb.PeekedMessage {
	state, phase, _ := strings.Cut(stateAndPhase, " ")
	job := &fsmpb.PeekedMessage{
		State: fsmpb.MessageState(fsmpb.MessageState_value[state]), SinceMs: 9,
		Rollback: &fsmpb.Rollback{State: fsmpb.RollbackState(fsmpb.RollbackState_value[phase]), Compensations: 1},
		Steps: []*fsmpb.Step{
			{Kind: fsmpb.StepKind_COMPENSATION, Name: "charge", Queue: "refunds", AtMs: 2},
			{Name: "charge", AtMs: 3},
			{Kind: kindSignal, Name: "message", Sent: 1, AtMs: 4},
		},
	}
	if phase == "IN_DOUBT" { // the refund instead
		content, _ := (&fsmpb.Content{Compensates: &fsmpb.Compensated{Step: "charge"}}).MarshalVT()
		job.Rollback, job.Steps, job.Message = nil, nil, &fsmpb.Message{Content: content}
		job.Failures = []*fsmpb.Failure{{Error: "job_committed: ..."}}
	}
	if strings.HasPrefix(phase, "COMMIT") {
		job.Rollback.Commit = "ship"
		job.Steps = append(job.Steps, &fsmpb.Step{Kind: fsmpb.StepKind_COMMIT, Name: "ship", AtMs: 5})
	}
	return job
}

func TestAPageSaysWhatBecameOfCompensations(t *testing.T) {
	for state, want := range map[string][]string{
		"READY HELD":            {"It holds 1 compensation until", "held back for refunds"},
		"LEASED COMMITTING":     {"cannot roll back while its commit", "Commit ship begun"},
		"DEAD COMMITTING":       {"Dead during its commit", "Force a rollback", "held back for"},
		"READY COMMITTED":       {"has committed with", "never sent to refunds"},
		"CANCELLED HELD":        {"has dropped 1 compensation", "never sent to refunds"},
		"CANCELLED ROLLED_BACK": {"Rolled back and sent 1 compensation", ", sent to refunds"},
	} {
		_, text := renderJob(t, checkout(state), fsmpb.Verb_MANAGE)
		wantTexts(t, text, want...)
	}
}

func TestARollbackInventsNoAttempt(t *testing.T) {
	for want, c := range map[string]struct {
		receivedMS int64
		failures   []*fsmpb.Failure
	}{
		"Sent, On rollback, Step, delayed, Rolled back":         {},
		"Sent, Attempt, On rollback, Step, Rolled back":         {receivedMS: 2},
		"Sent, Attempt, On rollback, Step, Failed, Rolled back": {2, []*fsmpb.Failure{{ReceivedMs: 2, FailedMs: 9}}},
		"Sent, On rollback, Step, delayed, Died, Rolled back": {
			0, []*fsmpb.Failure{{ReceivedMs: 7, FailedMs: 7, Error: "rollback_blocked: no queue"}},
		},
	} {
		job := checkout("CANCELLED ROLLED_BACK")
		job.Steps, job.ReceivedMs, job.Failures = job.Steps[:2], c.receivedMS, c.failures
		m := &message{PeekedMessage: job, Queue: pageOfJob(job, fsmpb.Verb_MANAGE).Queues[0]}
		var got []string
		for _, s := range m.steps("ada", nil) {
			got = append(got, cmp.Or(s.Title, s.state))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestNoRedoOfASuccessWithOptions(t *testing.T) {
	job := checkout("DEAD COMMITTED")
	job.Steps = append(job.Steps, []*fsmpb.Step{
		{Kind: fsmpb.StepKind_COMPENSATION, Name: "insure"}, {Name: "insure", Error: "declined"},
		{Name: "ship"}, {Name: "mail"},
	}...)
	q := &queue{page: fakePage(nil), QueueInfo: &fsmpb.QueueInfo{}}
	m := &message{PeekedMessage: job, Queue: q}
	var got []string
	for _, s := range m.entrySteps() {
		if m.CanRedoEntry(s) {
			got = append(got, s.Entry.Name)
		}
	}
	if strings.Join(got, " ") != "insure mail" {
		t.Errorf("offers %q", got)
	}
}

// A job can change while its dialog is open, so each case confirms a form without that dialog.
func TestOnlyAnInformedUserForces(t *testing.T) {
	for _, c := range []struct{ job, form, command, problem string }{
		{"DEAD HELD", "stop-job", "stop q 2f --before-commit", ""},
		{"DEAD COMMITTING", "stop-job", "", "has moved on"},
		{"DEAD COMMITTING", "stop-job&force=yes&since=9", "", "Type force"},
		{"DEAD COMMITTING", "stop-job&force=yes&since=9&typed=force", "stop q 2f --force", ""},
		{"DEAD COMMITTING", "stop-job&force=yes&since=7&typed=force", "", "has moved on"},
		{"DEAD COMMITTED", "stop-job&force=yes&since=9&typed=force", "", "has moved on"},
		{"READY HELD", "cancel-job", "", "Type force"},
		{"READY HELD", "cancel-job&typed=force&signals=keep", "delete q 2f --force --keep-signals", ""},
		{"READY COMMITTED", "cancel-job&typed=force", "", "has moved on"},
		{"READY COMMITTED", "cancel-job", "delete q 2f", ""},
		{"DEAD HELD", "retry&only=yes&signals=keep", "retry q 2f --keep-signals", ""},
		{"DEAD HELD", "retry&rival=force", "retry q 2f --force", ""},
		{"DEAD HELD", "retry&only=yes", "retry q 2f", ""},
		{"DEAD IN_DOUBT", "retry&only=yes", "", "Type force"},
		{"DEAD IN_DOUBT", "retry&only=yes&typed=force", "retry q 2f --force", ""},
		{"READY HELD", "signal&name=go", "signal q 2f go", ""},
	} {
		p, command := pageOfJob(checkout(c.job), fsmpb.Verb_MANAGE), ""
		p.Node, p.ctx, p.response = fakeNode{}, t.Context(), &Response{Header: http.Header{}}
		p.Form, _ = url.ParseQuery("queue=q&id=2f&confirmed=yes&do=" + c.form)
		p.API = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			command = strings.Join(p.Action.calls[0].command, " ")
			fmt.Fprint(w, `{"Warnings": [{"Detail": "Careful."}]}`)
		})
		p.Explain = func(e *errcode.Error) (int, string) { return http.StatusBadRequest, e.Detail }
		p.act()
		if command != c.command || !strings.Contains(p.Action.Problem, c.problem) {
			t.Errorf("%+v: sends %q, with the problem %q", c, command, p.Action.Problem)
		}
		if command != "" && p.Action.warning != "Careful." {
			t.Errorf("%+v: the warning is %q", c, p.Action.warning)
		}
	}
}
