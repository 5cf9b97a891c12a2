package console

import (
	"encoding/json/jsontext"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// CanEdit reports whether a return could give the job another body.
func (m *message) CanEdit() bool {
	waits := m.Waiting != nil || m.WaitsFor != 0
	isIdle := !m.IsFinished() && m.State != fsmpb.MessageState_LEASED && !waits
	return isIdle && !m.MustRollBack() && !(m.IsDeadChild() && m.ParentCall() != "")
}

// CanRetry reports whether the job has failed, and a retry would run it again.
func (m *message) CanRetry() bool { return m.Failed && m.CanEdit() && m.ReplacedBy == 0 }

// IsDeadChild reports whether the job's parent must repeat it. That is not so for a child that has
// died while it cleaned up after its stop.
func (m *message) IsDeadChild() bool {
	hasDied := m.State == fsmpb.MessageState_DEAD || m.CanRedo() && m.retryQueue() == m.Source
	return m.Message.GetParent() != nil && hasDied && !m.Stop.GetRecorded()
}

// editJob gives a job a corrected body, and retries it if it has failed.
func editJob(a *action) error {
	input := field{Name: "body", Label: "Body", Type: "textarea", Rows: 10}
	m, err := a.openJob()
	if err != nil {
		if a.in.Has("body") { // the user may want to copy it
			a.ask(input)
		}
		return err
	}
	a.Title, a.Button = "Retry job "+m.ID()+" in "+m.retryQueue()+" with another body?", "Retry with this body"
	a.Text = "The job becomes ready now, and the old body is gone. It keeps its ID and its key."
	if !m.Failed {
		a.Title, a.Button = "Change the body of job "+m.ID()+"?", "Save this body"
		a.Text = "The old body is gone. The job keeps its time, its ID and its key."
	}
	if m.HasSteps() {
		a.Text += " Saved steps do not run again, even if they have used the old body."
	}
	if m.IsCommitUnknown() {
		a.Text += " The commit " + m.commitName() + " runs again, although an earlier try may have taken effect."
	}
	input.Value = m.Content.Body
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
	request := object{"Action": "ReturnMessage", "MessageBody": body}
	a.calls = []call{onJob(a.in.Get("id"), request, "return", m.Queue.Name, "--body", body)}
	a.done.Text = "The job has its new body"
	a.finished = func(got *reply) { a.followTo(got.Queue) }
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
		"A job is skipped if it already has a rerun, if an open or newer job has its key, " +
		"or if it has restarted with another body or collected sends as signals."
	isCancelled := false
	if a.in.Has("only") {
		m, _ := q.message(a.jobID()) // the rerun itself reports a missing job
		isCancelled = m != nil && m.State == fsmpb.MessageState_CANCELLED
	} else if f, err := filterOf(a.in["q"], a.page.Now); err == nil {
		isCancelled = f.query.GetState() == fsmpb.MessageState_CANCELLED
	}
	if a.Danger = isCancelled; isCancelled {
		a.Text += " This takes back a cancellation: an order that was refunded is charged again."
	}
	return change{"ReturnMessage", object{"Rerun": true}, []string{"rerun", q.Name}, "in " + q.Name, "sent again"}
}
