package console

import (
	"net/http"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

func changeTask(a *action) error {
	id, how := a.in.Get("task"), a.in.Get("how")
	switch how {
	case "pause", "resume":
		a.sends(http.MethodPatch, apiPath("tasks", id), object{"paused": how == "pause"}, "task", how, id)
		a.done.Text = "The bulk operation is " + how + "d"
	case "cancel":
		a.sends(http.MethodDelete, apiPath("tasks", id), nil, "task", how, id)
		a.done.Text = "The bulk operation is cancelled"
	default:
		return invalid("A bulk operation can be paused, resumed or cancelled.")
	}
	a.Button = capital(how) + " the bulk operation"
	a.Title, a.Text = a.Button+" in "+a.in.Get("queue")+"?", "Messages that it has handled stay as they are now."
	return nil
}

// currentTasks returns the newest task of each queue, from newest to oldest, unless it has ended a
// while ago. An older task never takes its place.
func (p *page) currentTasks(all []*fsmpb.Task) (current []*fsmpb.Task) {
	seen := map[string]bool{}
	for _, t := range slices.Backward(all) {
		shownFor := time.Minute
		if isTrial(t) { // its outcome can take a while
			shownFor = 15 * time.Minute
		}
		if !seen[t.Create.Queue] && (t.EndedMs == 0 || p.Since(t.EndedMs) <= shownFor) {
			current = append(current, t)
		}
		seen[t.Create.Queue] = true
	}
	return current
}

// Progress returns the tasks that this page shows.
func (p *page) Progress() []*fsmpb.Task {
	isOther := func(t *fsmpb.Task) bool { return p.Queue != nil && p.Queue.Name != t.Create.Queue }
	return first(5, slices.DeleteFunc(slices.Clone(p.Tasks), isOther))
}

// Shortfall says why a finished task has found fewer jobs than it was started for, or returns "".
func (p *page) Shortfall(t *fsmpb.Task) string {
	found := t.Done + t.Skipped
	if t.Status != fsmpb.TaskStatus_DONE || found >= t.Create.Max {
		return ""
	}
	text := "It was started for up to " + count(t.Create.Max, "job") + ", but found " + number(found)
	if ms := t.Create.Filter.GetSinceBeforeMs(); ms != 0 {
		return text + ". It leaves out jobs that have changed since " + p.When(ms) + "."
	}
	return text + "."
}

// Reason completes "Cancelled" or "Paused" if the cluster has ended or paused a task.
func (p *page) Reason(t *fsmpb.Task) string {
	switch e := t.GetError(); e.GetCode() {
	case "":
		return ""
	case errcode.TargetNotFound:
		return ", because there is no queue " + e.Queue
	case errcode.TargetFull:
		return ", because the queue " + e.Queue + " is full"
	case errcode.QueueFull:
		return ", because the queue or its quota is full. Resume it when there is room"
	case errcode.OtherOrder:
		return ", because only one of the two queues is a FIFO queue"
	case errcode.Forbidden:
		return ", because its creator lacks the right " + rights.Text(e.Missing)
	case errcode.NoSource:
		return ", because a message did not die in a queue that still exists"
	default:
		return " with the error " + e.Code
	}
}

// WarningOf returns the first warning of a task, or an empty text.
func (p *page) WarningOf(t *fsmpb.Task) string {
	if t.Warning == nil {
		return ""
	}
	return warnedMessages(t.Warned) + " " + wire.WarningOf(t.Warning).Detail
}

// isTrial reports whether a task retries a few messages, to see whether they succeed.
func isTrial(t *fsmpb.Task) bool { return t.Create.Return != nil && t.Create.Max == trialSize }

// Outcome says how the messages of a finished retry are doing. It is empty for other tasks,
// and for a retry that has taken no job.
func (p *page) Outcome(t *fsmpb.Task) string {
	r, name := t.Create.Return, t.Create.Queue
	if t.EndedMs == 0 || t.Done == 0 || r == nil || r.Queue != "" || r.Rerun || t.Create.Filter.GetState() == fsmpb.MessageState_LEASED {
		return ""
	}
	failed, open, isComplete := 0, 0, true
	// A dead letter goes back to the queue in which it has died.
	for _, q := range p.queuesWith(func(q *queue) bool { return q.Name == name || q.Settings.GetDeadLetterQueue() == name }) {
		changed, more, err := q.peek(&fsmpb.MessageFilter{SinceAfterMs: t.CreatedMs, SentBeforeMs: t.CreatedMs + 1}, nil, queryItems)
		isComplete = isComplete && err == nil && more == nil
		for _, m := range changed {
			old := len(m.Failures) // the failures before the retry, which has set the attempts to 0
			for old > 0 && m.Failures[old-1].FailedMs > t.CreatedMs {
				old--
			}
			isRetried := old > 0 && m.earlier() >= old || old == 0 && len(m.Failures) == keptFailures
			switch {
			case !isRetried || m.Number > t.Position || m.HasRecovered() && old == len(m.Failures):
			case old < len(m.Failures):
				failed++
			default:
				open++
			}
		}
	}
	if !isComplete && failed == 0 {
		return "It is not known whether they have succeeded."
	}
	text := "So far, " + plural(failed, "has", "have") + " failed again"
	if open > 0 {
		text += ", and " + plural(open, "has", "have") + " not finished yet"
	}
	return text + "."
}
