package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// CanStop reports whether a stop has an effect. A job without steps may be in its first one.
func (m *message) CanStop() bool { return m.takesStop() && !m.IsFinished() && !m.StillUndoes() }

// takesStop is true for the first stop, and for one that repeats a blocked rollback.
func (m *message) takesStop() bool {
	return m.Stop == nil && !m.IsCommitUnknown() || m.isHeld() && m.State == fsmpb.MessageState_DEAD
}

// AboutStop says how far the stop of a job has come, or what a new one would do.
func (m *message) AboutStop() string {
	switch {
	case m.IsFinished():
		return ""
	case m.isCommitting():
		return "The commit has begun, so the job rolls back only if the commit had no effect."
	case m.MustRollBack() && m.State == fsmpb.MessageState_DEAD:
		return "The rollback is blocked. Repair what the job's error names, and stop the job again."
	case m.isHeld():
		return "The job rolls back when no run or child is under way: it sends " + m.compensations() + " and is cancelled."
	case m.State == fsmpb.MessageState_DEAD || m.Source != "":
		return "The job has died, so it keeps the stop for its retry."
	case m.Stop.GetRecorded():
		return "The handler can now clean up."
	case m.Queue.Settings.GetInterruptible() != 0 && m.Rollback == nil && m.Waiting == nil:
		return "Its queue is interruptible, so the job is cancelled. A running handler is interrupted first, and can still succeed."
	case m.Stop != nil:
		return "The stop is pending until a wait or call takes it. A call first lets its children end."
	}
	return "Its current or next wait or call raises Stopped, so the handler can undo its steps. " +
		"Open children are stopped first. A job without another wait runs to its end, " +
		"and one that was never delivered is cancelled."
}

// markHeldSignals explains the signals that came between the request of a stop and the wait that
// the stop has ended. The cluster puts them behind the stop, but a page sorts by time, where they
// would seem to have ended the wait. steps must still be in the order of the cluster.
func markHeldSignals(steps []step) {
	var stop *step
	for i := range steps {
		switch s := &steps[i]; {
		case s.Entry == nil:
		case s.Entry.Kind == fsmpb.StepKind_STOP:
			stop = s
		case s.Entry.Kind == fsmpb.StepKind_SIGNAL && stop != nil && s.Ms < stop.Ms:
			s.Text = "(held back, because the stop was requested first) " + s.Text
			s.isWithoutWait, stop.isWithoutWait = true, true
		}
	}
}

func (a *action) askForStopReason() string {
	const hint = "Optional. The job keeps this text with its stop."
	return strings.TrimSpace(a.ask(field{Name: "reason", Label: "Reason", Hint: hint}))
}

func stopJob(a *action) error {
	isForced := a.in.Has("force")
	if a.Attempt() == "" { // a repeated request gets its stored result, even if the job has finished since
		m, err := a.openJob()
		if err != nil {
			return err
		}
		switch {
		case isForced && !m.IsCommitUnknown(), !isForced && !m.takesStop():
			return invalid(movedOn(m))
		case isForced:
			a.Text = "The commit " + m.commitName() + " may have taken effect. First ask the system that it calls. " +
				"The job sends " + m.compensations() + " in either case, so you could refund an order that has shipped."
		case m.Rollback.GetState() == fsmpb.RollbackState_COMMITTED:
			a.Text = m.AboutRollback() + " " + m.AboutStop()
		default:
			a.Text = m.AboutStop()
		}
		if !a.in.Has("late") && !a.in.Has("confirmed") { // the dialog opens
			a.in.Set("late", "skip")
			if m.Rollback.GetCommit() != "" {
				a.in.Set("late", "stop")
			}
		}
	}
	queue, id := a.in.Get("queue"), a.jobID()
	a.Title = "Stop job " + clip(16, id) + "?"
	a.Button, a.Cancel, a.Danger = "Stop the job", "Keep it", true
	body, command := object{"Action": "StopMessage"}, []string{"stop", queue}
	ref := refOfStop(a.in.Get("id"))
	if isForced {
		ref = a.in.Get("id")
		a.Title, a.Button, a.Confirm = "Force job "+clip(16, id)+" to roll back?", "Roll back", forceWord
		body["Force"], command = true, append(command, "--force")
	} else if a.in.Get("late") != "stop" {
		body["BeforeCommit"], command = true, append(command, "--before-commit")
	}
	if reason := a.askForStopReason(); reason != "" {
		body["Reason"], command = reason, append(command, "--reason", reason)
	}
	a.calls = []call{onJob(ref, body, command...)}
	a.done.Text = "The job has got the stop"
	return nil
}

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
// jobs that it can no longer stop as the dialog has said.
func (c change) stopEach(a *action, refs []string) {
	for _, ref := range refs {
		body := object{"Action": c.apiAction}
		maps.Copy(body, c.fields)
		a.calls = append(a.calls, onJob(refOfStop(ref), body, c.command...))
	}
	a.skips = []string{errcode.MessageNotFound, errcode.StopTooLate, errcode.JobChanged}
	outcomes := map[string]int{} // by error code
	a.finished = func(got *reply) {
		outcomes[got.Code]++
		a.done.Text = plural(outcomes[""], "message is ", "messages are ") + c.result
		if n := outcomes[errcode.StopTooLate]; n > 0 {
			a.done.Text += ". " + plural(n, "was skipped, because its", "were skipped, because their") + " commit has begun"
		}
		if n := outcomes[errcode.JobChanged]; n > 0 {
			a.done.Text += ". " + plural(n, "has", "have") + " moved on"
		}
		if n := outcomes[errcode.MessageNotFound]; n > 0 {
			a.done.Text += ". " + plural(n, "has", "have") + " finished or left the queue"
		}
	}
}
