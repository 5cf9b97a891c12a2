package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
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

// changeMessages retries, starts, returns, redoes, reruns, moves, stops or deletes the selected
// messages, or all that match a filter.
func changeMessages(a *action) error {
	q, err := a.page.queueNamed(a.in.Get("queue"))
	if err != nil {
		return err
	}
	c := change{"ReturnMessage", object{}, []string{"return", q.Name}, "in " + q.Name, "ready again"}
	a.Text = "Each message becomes ready again, and its attempts start at 0."
	lacksNames := false
	switch a.Kind {
	case "retry":
		c.command[0] = "retry"
		c.fields["OnlyFailed"] = true
	case "start":
		a.Text = "The job becomes ready now, before the time for which it was scheduled."
	case "return":
		a.Danger, a.Text = true, "The worker loses its lease, and each message becomes ready again. "+
			"If the worker is still alive, the job runs twice at the same time, and so does a commit step."
	case "redo":
		lacksNames = !c.addRedo(a)
	case "move":
		to := clip(limits.MaxQueueNameBytes, a.ask(field{Name: "to", Label: "To the queue"}))
		c = change{"ReturnMessage", object{"Queue": to}, []string{"return", q.Name, "--to", to}, "from " + q.Name, "moved to " + to}
		a.Text = "Each message becomes ready in the other queue and keeps its ID. " +
			"A job that waits keeps its wait, and one that waits for children does not move. " +
			"A running job is taken from its worker."
	case "stop":
		c = a.stopOfMany(q)
	case "rerun":
		c = a.rerunOfMany(q)
	case "delete":
		c = change{"DeleteMessage", object{}, []string{"delete", q.Name}, "from " + q.Name, "deleted from " + q.Name}
		a.Text, a.Cancel, a.Danger = a.aboutDelete(q), "Keep them", true
		if a.erases() {
			if a.page.Cluster.Level < fsm.EndedIDLevel {
				return invalid(`Until the cluster has finished its upgrade, filter the tab "Finished" and choose "Delete jobs".`)
			}
			c.fields["Ended"], c.command = true, append(c.command, "--ended")
		}
	}
	if a.Kind == "retry" || a.Kind == "redo" {
		c.adaptRetry(a, q)
	}
	if a.in.Has("all") && !a.in.Has("only") { // the button of a single message ignores the selection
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

// aboutDelete says whether a delete erases the messages.
func (a *action) aboutDelete(q *queue) string {
	const stays = " as cancelled, with its body. To erase it, delete it again."
	f, err := filterOf(a.in["q"], a.page.Now)
	switch {
	case a.erases(), err == nil && isFinished(f.query.GetState()):
		return "This erases the bodies, steps and results of these jobs for good, and frees their keys."
	case q.Settings.GetKeepFinishedS() > 0:
		return "This queue keeps finished jobs, so a deleted job stays" + stays
	}
	return "A deleted message is gone for good. But if its send has asked to keep it, it stays" + stays
}

func (c change) ask(a *action, messages string) {
	a.Button = capital(a.Kind) + " " + messages
	a.Title = a.Button + " " + c.place + "?"
}

// ofSelection changes the jobs that the form names, and leaves out those that have moved on.
func (c change) ofSelection(a *action, q *queue) (err error) {
	refs := first(queryItems, a.in["id"])
	selected, why := len(refs), "moved on"
	if selected <= pageRows || a.discards() { // the cluster checks versions again, but lets a delete by ID take a compensation
		refs = slices.DeleteFunc(slices.Clone(refs), func(ref string) bool {
			m, problem := a.shownJob(q, ref)
			if m != nil && a.discards() && m.StillUndoes() {
				why = "a step to undo as a compensation, or moved on"
			}
			err = cmp.Or(err, problem)
			return problem != nil
		})
	}
	if len(refs) == 0 {
		return cmp.Or(err, invalid("Select at least one message."))
	} else if err != nil && !errcode.Has(err, errcode.Invalid) {
		return err
	}
	if n := selected - len(refs); n > 0 {
		if a.Kind == "retry" {
			why = "not failed, or moved on"
		}
		a.warning = "This leaves out " + plural(n, "selected job that has ", "selected jobs that have ") + why + "."
		a.Text += " " + a.warning
	}
	if c.ask(a, count(len(refs), "message")); len(refs) == 1 && a.Danger {
		a.Cancel = "Keep it"
	} else if len(refs) >= confirmFrom && a.Danger {
		a.Confirm = strconv.Itoa(len(refs))
	}
	if a.Kind == "stop" {
		c.stopEach(a, refs)
		return nil
	}
	var entries []object
	var ids []string
	for i, ref := range refs {
		one := onJob(ref, maps.Clone(c.fields), c.command...)
		one.body["Id"] = strconv.Itoa(i)
		entries, ids = append(entries, one.body), append(ids, one.command[2])
		a.calls = []call{one}
	}
	a.calls[0].body = object{"Action": c.apiAction + "Batch", "Entries": entries}
	if len(refs) > 1 { // a command takes a version only with one ID
		a.calls[0].command = slices.Insert(c.command, 2, ids...)
	}
	a.finished = func(got *reply) {
		a.done.Text = plural(len(got.Successful), "message is ", "messages are ") + c.result + got.rest()
		if len(got.Successful) > 0 && a.Kind != "rerun" {
			a.followTo(got.Successful[0].Queue)
		}
	}
	return nil
}

// followTo keeps the user on the page of a job that the action has moved to another queue.
func (a *action) followTo(queue string) {
	if queue != "" && a.page.Route == "/queue/message" {
		a.next = link(a.page.Route, "name", queue, "id", a.jobID())
	}
}

// countOnce counts the jobs of the list that have not changed, and that the action can take. If the
// cluster does not know the filter yet, the action becomes one on a selection of these jobs.
func (a *action) countOnce(q *queue, f *filter) error {
	found, next, err := q.peek(f.query, nil, maxItems)
	if err != nil {
		return err
	}
	listed, unchanged := whole(a.in.Get("all")), uint64(len(found))
	if next == nil && listed > unchanged {
		a.in.Set("changed", fmt.Sprint(listed-unchanged))
	}
	found = slices.DeleteFunc(found, func(m *message) bool {
		return a.Kind == "retry" && !m.Failed || a.discards() && !query.FailuresMatch(m.Failures, f.query.Error, true)
	})
	switch {
	case f.query.ErrorPattern != "" && !a.page.hasErrorPatterns() && len(found) > 0:
		a.in.Del("all")
		a.in.Del("id")
		for _, m := range first(queryItems, found) {
			a.in.Add("id", m.Ref())
		}
	case next == nil:
		a.in.Set("count", fmt.Sprint(len(found)))
	case listed > 0 && uint64(len(found)) == unchanged:
		a.in.Set("count", fmt.Sprint(listed))
	default:
		a.in.Set("count", "all")
	}
	return nil
}

// ofFilter starts a task on the jobs that the user's list has matched. The task handles no more than
// the dialog has counted, and the cluster leaves out the jobs that have arrived or changed since
// the list was read.
func (c change) ofFilter(a *action, q *queue) error {
	conditions, opened := a.in["q"], int64(whole(a.in.Get("opened")))
	if opened == 0 {
		return invalid("The form does not say when you saw the list. Load the page again.")
	}
	f, err := filterOf(conditions, time.Unix(int64(whole(a.in.Get("asked"))), 0).In(a.page.Now.Location()))
	if err != nil {
		return err
	}
	if f.vague != nil {
		return invalid("In the filter, " + f.vague.Error() + ".")
	}
	if f.queue != "" && f.queue != q.Name {
		return invalid("The filter names another queue.")
	}
	if a.Kind == "stop" && !f.canChange() {
		f.freeze(opened, &f.query.SentBeforeMs, "SentBefore", "--sent-before") // busy jobs must stop, too
		a.Text += " This includes older jobs that have changed or moved here since you saw the list."
	} else {
		f.freeze(opened, &f.query.SinceBeforeMs, "SinceBefore", "--since-before")
		a.Text += " Jobs that have arrived or changed since you saw the list are left out."
	}
	if !a.in.Has("count") {
		if err := a.countOnce(q, f); err != nil {
			return err
		} else if !a.in.Has("all") {
			return c.ofSelection(a, q)
		}
	}
	n, messages := whole(a.in.Get("count")), "all matching messages"
	changed := whole(a.in.Get("changed"))
	if n > 0 {
		messages = count(n, "message")
	} else if a.in.Get("count") != "all" {
		if changed > 0 && changed == whole(a.in.Get("all")) {
			return invalid("Every job of your list has changed or left the queue since you saw it, so this changes nothing.")
		} else if a.discards() && f.query.Error != "" {
			return invalid("No message matches any more. A " + a.Kind + " looks only at the beginning of each error.")
		} else if a.Kind == "retry" {
			return invalid("No message that matches has failed, so there is nothing to retry.")
		}
		return invalid("No message matches any more.")
	}
	if c.ask(a, messages); len(conditions) > 0 {
		a.Text = "Only those with " + inWords(conditions) + ". " + a.Text
	}
	if changed > 0 {
		a.Text += " " + plural(changed, "job of your list has", "jobs of your list have") + " changed or left the queue already."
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
		if a.ask(field{Name: "how", Label: "How many", Type: "radio", Value: "trial", Choices: choices}) == "trial" {
			n, a.Button = trialSize, fmt.Sprintf("%s %d of %s", verb, trialSize, messages)
		}
		c.askForRate(a)
	}
	if n > 0 {
		c.fields["MaxNumberOfMessages"], c.command = n, append(c.command, "--max", fmt.Sprint(n))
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
		case name == "error-pattern":
			words[name] = "the error “" + clip(200, value) + "”"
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
