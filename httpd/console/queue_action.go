package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
)

func createQueue(a *action) error {
	a.Title, a.Text, a.Button = "New queue", "A queue holds messages until a worker has finished them.", "Create the queue"
	name := a.ask(field{Name: "name", Label: "Name", Hint: "Letters, digits, dots, hyphens and underscores."})
	attempts := a.ask(field{Name: "attempts", Label: "Attempts", Type: "number", Value: "5", Hint: "After the last failed attempt, a message is dead. 0 means no limit."})
	order := a.ask(field{Name: "order", Label: "Order", Type: "radio", Value: "fair",
		Choices: []pair{{"fair", "Standard: by priority, and groups take turns"}, {"fifo", "FIFO: each group strictly in order"}}})
	command := []string{"queue", "create", name, "--max-attempts", attempts}
	if order == "fifo" {
		command = append(command, "--fifo")
	}
	a.sends(http.MethodPost, "/v1/queues", object{"name": name, "max_attempts": integer(attempts), "fifo": order == "fifo"}, command...)
	a.done.Text, a.next = name+" is created", link("/queue", "name", name)
	return nil
}

// pauseQueues pauses or resumes one queue, or the selected ones.
func pauseQueues(a *action) error {
	isTopic := func(name string) bool { q := a.page.Find(name); return q != nil && q.IsTopic() }
	names := slices.DeleteFunc(slices.Clone(first(pageRows, a.in["queue"])), isTopic)
	if len(names) == 0 {
		return invalid("Select at least one queue. Topics deliver nothing, so they have no pause.")
	}
	body := object{"paused": a.Kind == "pause"}
	if a.Kind == "resume" {
		body["lift_pauses"] = true
	}
	for _, name := range names {
		a.sends(http.MethodPatch, apiPath("queues", name), body, "queue", a.Kind, name)
	}
	target := names[0]
	if len(names) > 1 {
		target = count(len(names), "queue")
	}
	a.Button, a.done.Text = capital(a.Kind)+" "+target, capital(a.Kind)+"d "+target
	a.Title, a.Text = a.Button+"?", "While a queue is paused, workers receive nothing. Sends and running jobs continue."
	if a.Kind == "resume" {
		a.Text = "Workers receive jobs again, and the pauses that jobs have asked for end."
	}
	if q := a.page.Find(target); q != nil && a.Kind == "resume" && q.hasPausedLimiter() {
		a.done.Text += ", but its limiter " + q.Settings.GetLimitedBy() + " is still paused"
	}
	return nil
}

// Stored returns the number of open and finished jobs, which a purge deletes.
func (q *queue) Stored() uint64 { return q.Length() + q.Finished }

// destroys prepares an action that deletes all jobs of a queue. Their number stays the one that the dialog showed first.
func (a *action) destroys() (queue, messages string, err error) {
	if !a.in.Has("count") {
		q, err := a.page.queueNamed(a.in.Get("queue"))
		if err != nil {
			return "", "", err
		}
		a.in.Set("count", fmt.Sprint(q.Stored()))
		a.in.Set("finished", fmt.Sprint(q.Finished))
	}
	n := whole(a.in.Get("count"))
	if n >= confirmFrom {
		a.Confirm = fmt.Sprint(n)
	}
	a.Text, a.Danger = "This deletes the jobs in all states, also those that arrive until you confirm. Nobody can bring them back.", true
	if finished := whole(a.in.Get("finished")); finished > 0 {
		a.Text = "The queue has " + number(n-min(n, finished)) + " open and " + count(finished, "finished job") + ". " + a.Text
	}
	if a.in.Has("loss") {
		a.Text, a.Confirm = a.in.Get("loss")+" First stop the jobs that hold compensations, and let the sent ones finish. "+a.Text, "force"
	}
	return a.in.Get("queue"), count(n, "job"), nil
}

// confirmTrim turns a save of the settings into a dialog if a lower limit deletes finished jobs.
// Their number stays the one that the dialog showed first.
func (a *action) confirmTrim(q *queue, changes object) {
	limit, _ := changes["max_finished"].(int64)
	if !a.in.Has("trims") {
		if !a.in.Has("confirmed") || limit < 1 || uint64(limit) >= q.Finished {
			return
		}
		a.in.Set("trims", fmt.Sprint(q.Finished-uint64(limit)))
		a.in.Del("confirmed")
	}
	n := whole(a.in.Get("trims"))
	if n >= confirmFrom {
		a.Confirm = fmt.Sprint(n)
	}
	a.Title, a.Button, a.Danger = cmp.Or(a.Title, "Delete "+count(n, "finished job")+"?"), "Save and delete", true
	a.Text = "With this limit, the queue deletes its oldest " + count(n, "finished job") + " and their results. Nobody can bring them back. " + a.Text
}

func purgeQueue(a *action) error {
	queue, messages, err := a.destroys()
	if err != nil {
		return err
	}
	a.Title, a.Button, a.Cancel, a.done.Text = "Purge "+messages+" from "+queue+"?", "Purge "+messages, "Keep them", queue+" is purged"
	a.Text += " A purge also frees all deduplication keys, so a repeated send runs a finished job again."
	a.sendsDestruction(http.MethodPost, apiPath("queues", queue)+"/purge", "queue", "purge", queue)
	return nil
}

func deleteQueue(a *action) error {
	queue, messages, err := a.destroys()
	if err != nil {
		return err
	}
	a.Title, a.Button, a.Cancel = "Delete "+queue+" with "+messages+"?", "Delete "+queue, "Keep it"
	if q := a.page.Find(queue); q != nil && q.Schedules > 0 {
		a.Text += " It also deletes " + count(q.Schedules, "customer schedule") + "."
		a.Confirm = cmp.Or(a.Confirm, queue)
	}
	a.sendsDestruction(http.MethodDelete, apiPath("queues", queue), "queue", "delete", queue)
	a.done.Text, a.next = queue+" is deleted", link("/queues")
	return nil
}

// sendsDestruction adds the request of a purge or a deletion, which is forced once the user has seen its loss.
func (a *action) sendsDestruction(method, path string, command ...string) {
	if a.in.Has("loss") {
		command = append(command, "--force")
	}
	a.sends(method, fmt.Sprintf("%s?force=%t", path, a.in.Has("loss")), nil, command...)
}
