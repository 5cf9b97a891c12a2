package console

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// WaitsForSignal reports whether a signal would end the wait of the job.
func (m *message) WaitsForSignal() bool { return m.Waiting.GetKind() == fsmpb.StepKind_SIGNAL }

// EndOfWait returns the name of the button that ends the wait. It is empty if there is no wait, or only children can end it.
func (m *message) EndOfWait() string {
	switch m.Waiting.GetKind() {
	case fsmpb.StepKind_SLEEP:
		return "Continue now"
	case fsmpb.StepKind_SIGNAL:
		return "Time out now"
	}
	return ""
}

// DoSignal is Do for a signal. The right send is enough only for the user's own jobs.
func (p *page) DoSignal(m *message) template.HTMLAttr {
	if m.Message.Sender != p.User.GetId() {
		if disabled := p.Needs("manage", m.Queue.Name); disabled != "" {
			return disabled
		}
	}
	return p.Do("signal", m.Queue.Name, "id", m.ID())
}

// openJob reads the unfinished job of an action. Dialogs do so again when the user confirms them.
func (a *action) openJob() (*message, error) {
	q, err := a.page.queueNamed(a.in.Get("queue"))
	if err != nil {
		return nil, err
	}
	m, err := q.message(a.in.Get("id"))
	if err == nil && (m == nil || m.IsFinished() || m.MovedTo() != "") {
		return nil, invalid("The job has finished or moved in the meantime.")
	}
	return m, err
}

func signalJob(a *action) error {
	queue, id := a.in.Get("queue"), a.in.Get("id")
	if !a.in.Has("name") && a.Attempt() == "" { // a repeated request gets its stored result, even if the job has finished since
		m, err := a.openJob()
		if err != nil {
			return err
		}
		if m.WaitsForSignal() {
			a.in.Set("name", m.Waiting.Name)
		}
	}
	a.Title, a.Button = "Send a signal to job "+clip(16, id)+"?", "Send the signal"
	a.Text = "If the job waits for this name, it continues. Otherwise the signal stays until the job waits for it."
	name := a.ask(field{Name: "name", Label: "Name"})
	value, err := signalValue(a.ask(field{Name: "value", Label: "Value", Type: "textarea",
		Hint: `Optional. JSON such as true or {"by": "ada"}. Other text is sent as a JSON string.`}))
	command := []string{"signal", queue, id, name}
	if value != "" {
		command = append(command, value)
	}
	a.calls = []call{messageCall(queue, object{"Action": "SignalMessage", "MessageId": id, "Name": name, "Value": value}, command...)}
	a.done.Text = "The job has the signal " + name
	if name == "" {
		return invalid("Enter the name of the signal.")
	}
	return err
}

// signalValue returns the JSON for a text, because the libraries parse the value of a signal. The command line has the same rule.
func signalValue(text string) (string, error) {
	switch text = strings.TrimSpace(text); {
	case text == "" || jsontext.Value(text).IsValid():
		return text, nil
	case strings.ContainsAny(text[:1], `{["'`):
		return "", invalid(`The value is not valid JSON. Check its quotes and commas, as in {"by": "ada"}.`)
	}
	quoted, err := jsontext.AppendQuote(nil, strings.ToValidUTF8(text, "?"))
	return string(quoted), err
}

// endWait ends the wait that the page has shown. The same request would restart a job that runs, or end its next wait.
func endWait(a *action) error {
	m, err := a.openJob()
	if err != nil {
		return err
	}
	if m.EndOfWait() == "" || fmt.Sprint(m.SinceMs) != a.in.Get("since") {
		return invalid("This wait has ended in the meantime.")
	}
	name := clip(fsm.MaxStepNameBytes, m.Awaited())
	a.Button, a.Title, a.Text = m.EndOfWait(), "End the wait "+name+" now?", "The job continues as if the time were over."
	if m.WaitsForSignal() {
		a.Title, a.Text = "Let "+name+" time out now?", "The job continues as if no signal had come in time. If its code does not expect that, it dies or rolls back."
	}
	a.calls = []call{messageCall(m.Queue.Name, object{"Action": "ReturnMessage", "MessageId": m.ID()}, "return", m.Queue.Name, m.ID())}
	a.done.Text = "The job no longer waits for " + name
	return nil
}

func cancelJob(a *action) error {
	m, err := a.openJob()
	if err != nil {
		return err
	}
	a.Title, a.Button, a.Cancel, a.Danger = "Cancel job "+m.ID()+" in "+m.Queue.Name+"?", "Cancel the job", "Keep it", true
	a.Text = "None of its code runs again, so nothing undoes the steps that it has done."
	isCall := func(e *fsmpb.Step) bool { return e.Kind == fsmpb.StepKind_CALL }
	if fsm.IsWorkflow(m.Queue.Settings) && slices.ContainsFunc(m.Steps, isCall) {
		a.Text += " Its children are stopped if they run or have steps, and otherwise cancelled, " +
			"unless it called them before the upgrade of the cluster was finished."
	} else if open := m.Waiting.GetOpen(); open > 0 {
		a.Text += " " + plural(open, "open child goes", "open children go") + " on."
	}
	if m.CanStop() && !m.isCommitting() {
		a.Text += " To let the job clean up, choose Stop instead."
	}
	c := change{fields: object{"Action": "DeleteMessage", "MessageId": m.ID()}, command: []string{"delete", m.Queue.Name, m.ID()}}
	if m.needsForce() {
		a.Text = "This drops " + m.compensations() + " for good, so the job can no longer roll back. " + a.Text
		a.Button, a.Confirm = "Cancel without a rollback", forceWord
		c.fields["Force"], c.command = true, append(c.command, "--force")
	} else if a.in.Has("typed") {
		a.Button = ""
		return invalid("The job has left its commit in the meantime. Look at it again.")
	}
	if slices.ContainsFunc(m.Steps, func(e *fsmpb.Step) bool { return isSignal(e) && e.Sent > 0 }) {
		c.askToKeepSignals(a, "Drop the sends that the job has not read", "Keep them, and start a new job with them")
	}
	a.calls = []call{messageCall(m.Queue.Name, c.fields, c.command...)}
	a.done.Text = "The job is cancelled"
	return nil
}

func isSignal(e *fsmpb.Step) bool { return e.Kind == fsmpb.StepKind_SIGNAL && e.VoidMs == 0 }

// askToKeepSignals adds a choice with these two labels.
func (c *change) askToKeepSignals(a *action, drop, keep string) {
	choice := field{Name: "signals", Label: "Signals", Value: "drop", Choices: []pair{{"drop", drop}, {"keep", keep}}}
	if a.ask(choice) == "keep" {
		c.fields["KeepSignals"], c.command = true, append(c.command, "--keep-signals")
	}
}

// adaptRetry adds to a retry or redo what only jobs with steps need.
func (c *change) adaptRetry(a *action, q *queue) {
	mayHaveSignals := true
	if a.in.Has("only") {
		m, _ := q.message(a.in.Get("id")) // the retry itself reports a missing job
		mayHaveSignals = m != nil && m.CanRedo() && slices.ContainsFunc(m.Steps, isSignal)
		if m != nil && m.IsCommitUnknown() {
			a.Text += " The commit " + m.commitName() + " runs again, although an earlier try may have taken effect."
		}
	}
	if mayHaveSignals || a.in.Has("signals") {
		c.askToKeepSignals(a, "If a job has died of a signal, drop that signal", "Keep it, because the handler can now read it")
	}
}

// aboutWaits returns what a retry or a move does to the jobs of a queue that wait.
func (a *action) aboutWaits(q *queue, isTask bool) string {
	switch {
	case q.Waiting == 0 || a.Kind == "delete" || a.Kind == "redo" || a.Kind == "rerun" || a.Kind == "stop":
		return ""
	case a.Kind == "move":
		return " A job that waits keeps its wait, and one that waits for children does not move."
	case isTask:
		return " Jobs that wait for a time, a signal or children are skipped."
	}
	return " A job that waits for a time continues now, and one that waits for a signal times out."
}
