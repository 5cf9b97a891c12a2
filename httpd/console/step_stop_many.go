package console

import (
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/fsm"
)

// offersStop reports whether a list gets a button that stops many jobs.
func offersStop(jobs []*message) bool { return slices.ContainsFunc(jobs, (*message).CanStop) }

// offersRollback is offersStop for dead jobs, which a stop ends only if they hold compensations.
func offersRollback(jobs []*message) bool {
	return offersStop(jobs) && slices.ContainsFunc(jobs, (*message).isHeld)
}

// stopOfMany asks for the options of a bulk stop.
func (a *action) stopOfMany(q *queue) change {
	c := change{"StopMessage", object{}, []string{"stop", q.Name}, "in " + q.Name, "stopped"}
	a.Cancel, a.Danger = "Keep them", true
	a.Text = "A job that holds compensations rolls back, and one that was never delivered is cancelled. " +
		"A compensation itself is skipped. In any other job, the current or next wait or call raises Stopped."
	if q.Settings.GetInterruptible() != 0 {
		a.Text += " The queue is interruptible, so a job that does not wait is interrupted and cancelled."
	}
	if reason := a.askForStopReason(); reason != "" {
		c.fields["Reason"], c.command = reason, append(c.command, "--reason", reason)
	}
	choices := []pair{
		{"skip", "Skip jobs whose commit has begun"},
		{"stop", "Stop those jobs, too, although they cannot roll back"},
	}
	if a.ask(field{Name: "late", Label: "After the commit", Type: "radio", Value: "skip", Choices: choices}) != "stop" {
		c.fields["BeforeCommit"], c.command = true, append(c.command, "--before-commit")
	}
	return c
}

// stopEach sends one request for each job, because stops have no batch. Like a task, it skips the
// jobs that have moved on.
func (c change) stopEach(a *action, refs []string) {
	for _, ref := range refs {
		body := object{"Action": c.apiAction}
		maps.Copy(body, c.fields)
		a.calls = append(a.calls, onJob(ref, body, c.command...))
	}
	a.skips = []string{fsm.CodeMessageNotFound, fsm.CodeStopTooLate, fsm.CodeJobChanged}
	skipped := 0
	a.finished = func(got *reply) {
		if got.Code != "" {
			skipped++
		}
		a.done.Text = plural(len(refs)-skipped, "message is ", "messages are ") + c.result
		if skipped > 0 {
			a.done.Text += ". " + plural(skipped, "was", "were") + " skipped, because the stop came too late"
		}
	}
}
