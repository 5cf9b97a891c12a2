package console

import (
	"encoding/json/jsontext"
	"html/template"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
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
	return m.Do("signal")
}

func signalJob(a *action) error {
	var awaited []string
	a.Title = "Send a signal to job " + clip(16, a.jobID()) + "?"
	a.Text = "The job waits for no signal now. The signal stays until the job waits for its name."
	if a.Attempt() == "" { // a repeated request gets its stored result, even if the job has finished since
		m, err := a.openJob()
		if err != nil {
			for _, typed := range []field{{Name: "name", Label: "Name"}, {Name: "value", Label: "Value", Type: "textarea"}} {
				if a.in.Get(typed.Name) != "" { // the user may want to copy it
					a.ask(typed)
				}
			}
			return err
		}
		if m.WaitsForSignal() {
			awaited, a.Text = m.WaitNames(), "The job waits for "+m.Awaited()+", and continues with this signal."
		}
	}
	a.Button = "Send the signal"
	name := a.in.Get("awaited")
	if len(awaited) > 0 {
		choice := field{Name: "awaited", Label: "Name", Value: awaited[0]}
		for _, name := range awaited {
			choice.Choices = append(choice.Choices, pair{name, name})
		}
		choice.Choices = append(choice.Choices, pair{"", "Another name"})
		name = a.ask(choice)
	}
	if name == "" {
		name = strings.TrimSpace(a.ask(field{Name: "name", Label: "Name"}))
	}
	if len(awaited) > 0 && name != "" && !slices.Contains(awaited, name) {
		a.Confirm, a.Text = "send", "The job waits for "+list(awaited, "or")+", and not for "+clip(80, name)+". "+
			"This signal does not end its wait, and stays unread until the job waits for exactly this name."
	} else {
		a.in.Del("typed") // for a name that the user has corrected since, or with a repeated request
	}
	value, err := signalValue(a.ask(field{Name: "value", Label: "Value", Type: "textarea",
		Hint: `Optional. JSON such as true or {"by": "ada"}. Other text is sent as a JSON string.`}))
	command := []string{"signal", a.in.Get("queue"), name}
	if value != "" {
		command = append(command, value)
	}
	a.calls = []call{onJob(a.in.Get("id"), object{"Action": "SignalMessage", "Name": name, "Value": value}, command...)}
	a.done.Text = "The job has the signal " + name
	if name == "" {
		return invalid("Enter the name of the signal.")
	}
	return err
}

// aboutUnread returns a remark on a signal that the job is known not to have read, or an empty text.
func (m *message) aboutUnread(signal *fsmpb.Step) string {
	for _, e := range m.Steps {
		if e.Kind == fsmpb.StepKind_TIMEOUT && e.BeganMs < signal.AtMs && signal.AtMs < e.AtMs {
			return "(unread when the wait for " + e.Name + " timed out) "
		}
	}
	if signal.AtMs > m.SinceMs && m.State != fsmpb.MessageState_LEASED {
		return "(unread) "
	}
	return ""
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
	if m.EndOfWait() == "" {
		return invalid(movedOn(m))
	}
	name := clip(limits.MaxStepNameBytes, m.Awaited())
	a.Button, a.Title, a.Text = m.EndOfWait(), "End the wait "+name+" now?", "The job continues as if the time were over."
	if m.WaitsForSignal() {
		a.Title, a.Text = "Let "+name+" time out now?", "The job continues as if no signal had come in time. If its code does not expect that, it dies or rolls back."
	}
	a.calls = []call{onJob(a.in.Get("id"), object{"Action": "ReturnMessage"}, "return", m.Queue.Name)}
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
	if slices.ContainsFunc(m.Steps, isCall) {
		a.Text += " Its children are stopped if they run or have steps, and otherwise cancelled, " +
			"unless it called them before the upgrade to FastQueue 0.8."
	}
	if m.CanStop() && !m.isCommitting() {
		a.Text += " To let the job clean up, choose Stop instead."
	}
	c := change{fields: object{"Action": "DeleteMessage"}, command: []string{"delete", m.Queue.Name}}
	if m.StillUndoes() {
		a.Text, a.Confirm = "This job is a compensation, so the step "+m.Content.Compensates.Step+" of its job is never undone. "+a.Text, forceWord
	}
	if m.needsForce() {
		a.Text = "This drops " + m.compensations() + " for good, so the job can no longer roll back. " + a.Text
		a.Button, a.Confirm = "Cancel without a rollback", forceWord
		c.fields["Force"], c.command = true, append(c.command, "--force")
	} else if a.in.Has("typed") && !m.StillUndoes() {
		a.Button = ""
		return invalid(movedOn(m))
	}
	if slices.ContainsFunc(m.Steps, func(e *fsmpb.Step) bool { return isSignal(e) && e.Sent > 0 }) {
		c.askToKeepSignals(a, "Drop the sends that the job has not read", "Keep them, and start a new job with them")
	}
	a.calls = []call{onJob(a.in.Get("id"), c.fields, c.command...)}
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

// adaptRetry adds to a retry or redo what only dead letters and jobs with steps need.
func (c *change) adaptRetry(a *action, q *queue) {
	mayHaveSignals, mayHaveKey := true, true
	if a.in.Has("only") {
		m, _ := q.message(a.jobID()) // the retry itself reports a missing job
		mayHaveSignals = m != nil && m.CanRedo() && slices.ContainsFunc(m.Steps, isSignal)
		mayHaveKey = m != nil && m.CanRedo() && m.Message.GetKey() != ""
		if m != nil && m.IsCommitUnknown() {
			a.Text += " The commit " + m.commitName() + " runs again, although an earlier try may have taken effect."
		}
		if m != nil && m.isInDoubt() {
			a.Text += " This job is a compensation whose job has committed. It undoes the step " + m.Content.Compensates.Step + "."
			a.Confirm, c.fields["Force"], c.command = forceWord, true, append(c.command, "--force")
		}
		if m != nil && m.retryQueue() != q.Name {
			c.place, c.result = "in "+m.Source, "ready again in "+m.Source
		}
	} else if len(a.page.queuesWith(func(source *queue) bool { return source.Settings.GetDeadLetterQueue() == q.Name })) > 0 {
		c.place = "from " + q.Name
		a.Text += " A dead letter goes back to the queue in which it has died."
	}
	if mayHaveSignals || a.in.Has("signals") {
		c.askToKeepSignals(a, "If a job has died of a signal, let a newer one with that name correct it", "Keep it in any case")
	}
	choices := []pair{{"skip", "If another job with the same key is open, done, or dead with a newer payload, leave the job dead"}, {"force", "Run it anyway, although that may repeat work"}}
	if mayHaveKey && a.ask(field{Name: "rival", Label: "Keys", Value: "skip", Choices: choices}) == "force" {
		c.fields["Force"], c.command = true, append(c.command, "--force")
	}
}

// retryQueue returns where a retried job runs. A dead letter goes back to its source, unless the
// handler of the dead-letter queue has saved a step.
func (m *message) retryQueue() string {
	isHandled := func(e *fsmpb.Step) bool { return e.SavedIn == m.Queue.Name && e.Kind != fsmpb.StepKind_SIGNAL }
	if m.Source == "" || slices.ContainsFunc(m.Steps, isHandled) {
		return m.Queue.Name
	}
	return m.Source
}
