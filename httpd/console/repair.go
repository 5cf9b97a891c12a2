package console

import (
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// CanEdit reports whether a retry could give the job another body.
func (m *message) CanEdit() bool {
	waits := m.Waiting != nil || m.WaitsFor != 0
	return !m.IsFinished() && m.State != fsmpb.MessageState_LEASED && !waits && !m.MustRollBack()
}

// editJob retries a job with a corrected body.
func editJob(a *action) error {
	m, err := a.openJob()
	if err != nil {
		return err
	}
	a.Title, a.Button = "Retry job "+m.ID()+" with another body?", "Retry with this body"
	a.Text = "The job becomes ready now, and the old body is gone. It keeps its ID and its key."
	if m.HasSteps() {
		a.Text += " Saved steps do not run again, even if they have used the old body."
	}
	if m.IsCommitUnknown() {
		a.Text += " The commit " + m.commitName() + " runs again, although an earlier try may have taken effect."
	}
	input := field{Name: "body", Label: "Body", Type: "textarea", Value: m.Content.Body, Rows: 10}
	if isCeleryTask(m.Content.Body) {
		input.Hint = `In this Celery task, "args" and "kwargs" are only for display. To change the arguments, edit "body".`
	}
	// A browser sends all line breaks in the same way.
	old := m.Content.Body
	usesCRLF := strings.Contains(old, "\r")
	if usesCRLF && strings.ContainsAny(strings.ReplaceAll(old, "\r\n", ""), "\r\n") {
		a.Button = ""
		return invalid(`This form would change the line breaks of the body. Use "fastqueue return --body-file".`)
	}
	body := a.ask(input)
	if usesCRLF {
		body = strings.ReplaceAll(strings.ReplaceAll(body, "\r\n", "\n"), "\n", "\r\n")
	}
	request := object{"Action": "ReturnMessage", "MessageId": m.ID(), "MessageBody": body}
	a.calls = []call{messageCall(m.Queue.Name, request, "return", m.Queue.Name, m.ID(), "--body", body)}
	a.done.Text = "The job is ready with its new body"
	if m.IsJSON() && !jsontext.Value(body).IsValid() {
		return invalid("The old body is JSON, but the new one is not. Check its quotes and commas.")
	}
	return nil
}

// RerunConditions returns the conditions of a list of finished jobs for a rerun, which takes only one
// state. Of all finished jobs, that is those which are done.
func (p *page) RerunConditions() (conditions []string) {
	f, err := filterOf(p.Conditions(), p.Now)
	if err != nil || f.query.GetState() != fsmpb.MessageState_FINISHED {
		return p.Conditions()
	}
	isState := func(text string) bool {
		name, _ := parseCondition(text)
		return name == "state"
	}
	return append(slices.DeleteFunc(slices.Clone(p.Conditions()), isState), "state:done")
}

// rerunOfMany is the change that makes new jobs of finished ones.
func (a *action) rerunOfMany(q *queue) change {
	a.Text = "Each job is sent again as a new job, so its handler and all its steps run again. " +
		"A job is skipped if an open or newer job has its key."
	isCancelled := false
	if a.in.Has("only") {
		m, _ := q.message(a.in.Get("id")) // the rerun itself reports a missing job
		isCancelled = m != nil && m.State == fsmpb.MessageState_CANCELLED
	} else if f, err := filterOf(a.in["q"], a.page.Now); err == nil {
		isCancelled = f.query.GetState() == fsmpb.MessageState_CANCELLED
	}
	if a.Danger = isCancelled; isCancelled {
		a.Text += " This takes back a cancellation: an order that was refunded is charged again."
	}
	return change{"ReturnMessage", object{"Rerun": true}, []string{"rerun", q.Name}, "in " + q.Name, "sent again"}
}
