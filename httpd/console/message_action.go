package console

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

const (
	// confirmFrom is the number of deleted messages from which the user has to type it.
	confirmFrom = 100
	// trialSize is the number of messages that a retry offers to return first.
	trialSize = 5
)

// change is what happens to some messages.
type change struct {
	apiAction string
	fields    object   // of the request
	command   []string // without the messages
	place     string   // such as "from orders"
	result    string   // such as "deleted"
}

// changeMessages retries, redoes, reruns, moves, stops or deletes the selected messages, or all that match a filter.
func changeMessages(a *action) error {
	q, err := a.page.queueNamed(a.in.Get("queue"))
	if err != nil {
		return err
	}
	c := change{"ReturnMessage", object{}, []string{"return", q.Name}, "in " + q.Name, "ready again"}
	a.Text = "Each message becomes ready again, and its attempts start at 0."
	lacksNames := false
	switch a.Kind {
	case "redo":
		lacksNames = !c.addRedo(a)
	case "move":
		to := clip(fsm.MaxQueueNameBytes, a.ask(field{Name: "to", Label: "To the queue"}))
		c = change{"ReturnMessage", object{"Queue": to}, []string{"return", q.Name, "--to", to}, "from " + q.Name, "moved to " + to}
		a.Text = "Each message becomes ready in the other queue and keeps its ID."
	case "stop":
		c = a.stopOfMany(q)
	case "rerun":
		c = a.rerunOfMany(q)
	case "delete":
		c = change{"DeleteMessage", object{}, []string{"delete", q.Name}, "from " + q.Name, "deleted from " + q.Name}
		a.Text, a.Cancel, a.Danger = "Nobody can bring a deleted message back.", "Keep them", true
	}
	if a.Kind == "retry" || a.Kind == "redo" {
		c.adaptRetry(a, q)
	}
	isTask := a.in.Has("all") && !a.in.Has("only") // the button of a single message ignores the selection
	if !a.in.Has("only") {
		a.Text += a.aboutWaits(q, isTask)
	}
	if isTask {
		err = c.ofFilter(a, q)
	} else {
		err = c.ofSelection(a, q)
	}
	if err == nil && lacksNames {
		return invalid("Enter the name of a step or call.")
	}
	if err == nil && c.fields["Queue"] == "" {
		return invalid("Enter the name of the other queue.")
	}
	return err
}

func (c change) ask(a *action, messages string) {
	a.Button = capital(a.Kind) + " " + messages
	a.Title = a.Button + " " + c.place + "?"
}

func (c change) ofSelection(a *action, q *queue) error {
	ids := first(pageRows, a.in["id"])
	if len(ids) == 0 {
		return invalid("Select at least one message.")
	}
	if c.ask(a, count(len(ids), "message")); len(ids) == 1 && a.Danger {
		a.Cancel = "Keep it"
	}
	if a.Kind == "stop" {
		c.stopEach(a, q, ids)
		return nil
	}
	var entries []object
	for i, id := range ids {
		entry := object{"Id": strconv.Itoa(i), "MessageId": id}
		maps.Copy(entry, c.fields)
		entries = append(entries, entry)
	}
	a.calls = []call{messageCall(q.Name, object{"Action": c.apiAction + "Batch", "Entries": entries}, slices.Insert(c.command, 2, ids...)...)}
	a.finished = func(got *reply) {
		a.done.Text = plural(len(got.Successful), "message is ", "messages are ") + c.result + got.rest()
	}
	return nil
}

// ofFilter starts a task. The dialog counts the messages once. The task handles no more than it has said. If the filter
// asks for dead or finished jobs, the task also leaves out those that have died or finished since the dialog has opened.
func (c change) ofFilter(a *action, q *queue) error {
	conditions := a.in["q"]
	if !a.in.Has("asked") { // a condition on the time must not select more while the dialog is open
		a.in.Set("asked", fmt.Sprint(a.page.Now.Unix()))
	}
	if !a.in.Has("opened") { // "asked" stays in seconds, because a node of the previous release can get the form
		a.in.Set("opened", fmt.Sprint(a.page.Now.UnixMilli()))
	}
	f, err := filterOf(conditions, time.Unix(int64(whole(a.in.Get("asked"))), 0).In(a.page.Now.Location()))
	if err != nil {
		return err
	}
	if f.queue != "" && f.queue != q.Name {
		return invalid("The filter names another queue.")
	}
	if !a.in.Has("count") {
		f.deletes = a.Kind == "delete" || a.Kind == "stop"
		n, exact, err := q.matching(f, maxItems)
		if err != nil {
			return err
		}
		if a.in.Set("count", fmt.Sprint(n)); !exact {
			a.in.Set("count", "all")
		}
	}
	n, messages := whole(a.in.Get("count")), "all matching messages"
	if n > 0 {
		messages = count(n, "message")
	} else if a.in.Get("count") != "all" {
		if f.deletes && f.query.Error != "" {
			return invalid("No message matches any more. A " + a.Kind + " looks only at the beginning of each error.")
		}
		return invalid("No message matches any more.")
	}
	if c.ask(a, messages); len(conditions) > 0 {
		a.Text = "Only those with " + inWords(conditions) + ". " + a.Text
	}
	if a.Danger && (n == 0 || n >= confirmFrom) {
		a.Confirm = a.in.Get("count")
	}
	if a.Kind == "rerun" && (n == 0 || n > trialSize) { // no trial, because a second task would rerun its jobs again
		c.askForRate(a)
	}
	if (a.Kind == "retry" || a.Kind == "redo") && (n == 0 || n > trialSize) {
		verb := capital(a.Kind)
		choices := []pair{{"trial", fmt.Sprintf("%s %d first, and see whether they succeed", verb, trialSize)}, {"all", verb + " " + messages}}
		how := "trial"
		if slices.ContainsFunc(a.page.Tasks, func(t *fsmpb.Task) bool { return t.Create.Queue == q.Name && t.Create.Max == trialSize }) {
			how = "all"
		}
		if a.ask(field{Name: "how", Label: "How many", Type: "radio", Value: how, Choices: choices}) == "trial" {
			n, a.Button = trialSize, fmt.Sprintf("%s %d of %s", verb, trialSize, messages)
		}
		c.askForRate(a)
	}
	if n > 0 {
		c.fields["MaxNumberOfMessages"], c.command = n, append(c.command, "--max", fmt.Sprint(n))
	}
	if f.selectsEnded() {
		f.freeze(int64(whole(a.in.Get("opened"))))
	}
	c.fields["Action"], c.fields["Filter"] = c.apiAction, f.json
	a.calls = []call{messageCall(q.Name, c.fields, append(c.command, f.flags...)...)}
	a.done = toast{"Started: " + a.Button + " " + c.place, q.Link("")}
	return nil
}

func (c *change) askForRate(a *action) {
	perSecond := a.ask(field{Name: "rate", Label: "Messages per second", Type: "number", Value: "10"})
	c.fields["PerSecond"], c.command = integer(perSecond), append(c.command, "--per-second", perSecond)
}

// inWords describes the conditions that apply. Of several with the same subject, that is the last one.
func inWords(conditions []string) string {
	words := map[string]string{}
	for _, text := range conditions {
		name, value := parseCondition(text)
		switch {
		case name == "attribute", name == "text":
			words[subjectOf(text)] = "the " + name + " " + clip(80, value)
		case name == "error" && !strings.HasSuffix(value, ":"):
			words[name] = "any error that begins with " + clip(80, value)
		case name == "waits-for":
			words[name] = "a wait for " + clip(80, value)
		case name == "attempts" || name == "age":
			words[name] = "at least the " + name + " " + value
		case (name == "after" || name == "before") && strings.ContainsAny(value, "-:"):
			words[name] = "a send " + name + " " + value
		case strings.HasPrefix(name, "since-") && strings.ContainsAny(value, "-:"):
			words[name] = "their state since " + strings.TrimPrefix(name, "since-") + " " + value
		case name == "since-after":
			words[name] = "their state for less than " + value
		case name == "since-before":
			words[name] = "their state for more than " + value
		case name == "after":
			words[name] = "a send in the last " + value
		case name == "before":
			words[name] = "a send more than " + value + " ago"
		default:
			words[name] = "the " + name + " " + clip(80, strings.TrimSuffix(value, ":"))
		}
	}
	return list(slices.Sorted(maps.Values(words)), "and")
}

func changeTask(a *action) error {
	id, how := a.in.Get("task"), a.in.Get("how")
	switch how {
	case "pause", "resume":
		a.sends(http.MethodPatch, apiPath("tasks", id), object{"paused": how == "pause"}, "task", how, id)
		a.done.Text = "The task is " + how + "d"
	case "cancel":
		a.sends(http.MethodDelete, apiPath("tasks", id), nil, "task", how, id)
		a.done.Text = "The task is cancelled"
	default:
		return invalid("A task can be paused, resumed or cancelled.")
	}
	a.Button = capital(how) + " the task"
	a.Title, a.Text = a.Button+" in "+a.in.Get("queue")+"?", "Messages that it has handled stay as they are now."
	return nil
}

// Progress returns the tasks that this page shows: the newest one of each queue.
func (p *page) Progress() (tasks []*fsmpb.Task) {
	seen := map[string]bool{}
	for _, t := range slices.Backward(p.Tasks) {
		if name := t.Create.Queue; !seen[name] && (p.Queue == nil || p.Queue.Name == name) {
			seen[name], tasks = true, append(tasks, t)
		}
	}
	return first(5, tasks)
}

// Reason completes "Cancelled" or "Paused" if the cluster has ended or paused a task.
func (p *page) Reason(t *fsmpb.Task) string {
	switch e := t.GetError(); e.GetCode() {
	case "":
		return ""
	case fsm.CodeTargetNotFound:
		return ", because there is no queue " + e.Queue
	case fsm.CodeTargetFull:
		return ", because the queue " + e.Queue + " is full"
	case fsm.CodeQueueFull:
		return ", because the queue or its quota is full. Resume the task when there is room"
	case fsm.CodeOtherOrder:
		return ", because only one of the two queues is a FIFO queue"
	case fsm.CodeForbidden:
		return ", because its creator lacks the right " + fsm.RightText(e.Missing)
	case fsm.CodeNoSource:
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

// Outcome says how many messages of a finished retry have died again. It is empty for other tasks.
func (p *page) Outcome(t *fsmpb.Task) string {
	q := p.Find(t.Create.Queue)
	if q == nil || t.EndedMs == 0 || t.Create.Return == nil || t.Create.Return.Queue != "" || t.Create.Return.Rerun || p.Lacks("receive", q.Name) != "" {
		return ""
	}
	newest, more, err := q.peek(&fsmpb.MessageFilter{State: fsmpb.MessageState_DEAD.Enum()}, nil, queryItems)
	if err != nil || more != nil && (len(newest) == 0 || newest[len(newest)-1].SinceMs > t.CreatedMs) {
		return "It is not known whether they have succeeded."
	}
	again := slices.DeleteFunc(newest, func(m *message) bool {
		hasOnlyNewAttempts := len(m.Failures) == 0 || m.Failures[max(0, len(m.Failures)-max(1, int(m.Attempts)))].ReceivedMs >= t.CreatedMs
		return m.Number > t.Position || m.SinceMs < t.CreatedMs || !hasOnlyNewAttempts
	})
	return "So far, " + plural(len(again), "has", "have") + " died again."
}
