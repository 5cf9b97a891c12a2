package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// customerSchedules is a page of the customer schedules of a queue.
type customerSchedules struct {
	Rows    []schedule
	Next    string // the cursor; empty: there are no more
	queries int
}

// read collects the schedules that a query selects, until the page is full or has used some queries.
func (d *customerSchedules) read(p *page, query *fsmpb.ListCustomerSchedules, queries int) error {
	for d.queries == 0 || d.queries < queries && d.Next != "" && len(d.Rows) < pageRows {
		query.Limit = uint32(pageRows - len(d.Rows))
		found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListCustomerSchedules{ListCustomerSchedules: query}})
		if err != nil {
			return err
		}
		for _, s := range found.GetSchedules().GetSchedules() {
			d.Rows = append(d.Rows, schedule{Schedule: s})
		}
		d.Next = found.GetSchedules().GetNext()
		query.After = d.Next
		d.queries++
	}
	return nil
}

// IsCostly reports whether live updates would repeat a long scan.
func (d *customerSchedules) IsCostly() bool { return d.queries > 3 }

func customerScheduleList(p *page) (any, error) {
	if err := p.openQueue(); err != nil {
		return nil, err
	}
	d, get := &customerSchedules{}, p.Query.Get
	query := &fsmpb.ListCustomerSchedules{Queue: p.Queue.Name, Id: get("id"), Group: get("group"), After: get("after")}
	return d, d.read(p, query, scanQueries)
}

// schedulesOfGroup returns rows of the search for the customer schedules of a group, and for the
// queues that may have more.
func (p *page) schedulesOfGroup(group string) (rows []result, err error) {
	queries := scanQueries
	for _, q := range p.queuesWith(func(q *queue) bool { return group != "" && q.Schedules > 0 }) {
		if p.Lacks("receive", q.Name) != "" {
			continue
		}
		var found customerSchedules
		if err := found.read(p, &fsmpb.ListCustomerSchedules{Queue: q.Name, Group: group}, queries); err != nil {
			return nil, err
		}
		queries -= found.queries
		for _, s := range found.Rows {
			rows = append(rows, result{Icon: "schedule", Text: "Schedule " + s.Name + " in " + q.Name,
				Kind: s.Words(), Link: q.Link("/schedules", "id", s.Name)})
		}
		if found.Next != "" {
			rows = append(rows, result{Icon: "warn", Text: "Search the other schedules of " + q.Name,
				Link: q.Link("/schedules", "group", group, "after", found.Next)})
		}
	}
	return rows, nil
}

// createCustomerSchedule does not replace a schedule, because its form lacks most options of a message.
func createCustomerSchedule(a *action) error {
	queue := a.in.Get("queue")
	id := a.ask(field{Name: "id", Label: "ID", Hint: "Any text that names the customer."})
	body, flags := a.askTimes()
	text := a.ask(field{Name: "body", Label: "Body", Type: "textarea", Value: "{}"})
	m := object{"MessageBody": text}
	if group := a.ask(field{Name: "group", Label: "Group", Hint: "A search or an erasure finds the schedule by its group."}); group != "" {
		m["MessageGroupId"], flags = group, append(flags, "--group", group)
	}
	body["id"], body["message"] = id, m
	a.Title, a.Button = "New customer schedule in "+queue, "Create the schedule"
	a.done.Text, a.next = id+" is created", link("/queue/schedules", "name", queue, "id", id)
	command := customerScheduleCommand("set", queue, id, append(flags, "--body", text)...)
	a.sends(http.MethodPost, apiPath("queues", queue)+"/schedules", body, command...)

	var same customerSchedules // a user who may not read them can still create one
	if id != "" && same.read(a.page, &fsmpb.ListCustomerSchedules{Queue: queue, Id: id}, 1) == nil && len(same.Rows) > 0 {
		return invalid(queue + " already has a schedule with this ID. Delete it first.")
	}
	return nil
}

func deleteCustomerSchedule(a *action) error {
	queue, id := a.in.Get("queue"), a.in.Get("id")
	a.Title, a.Button, a.Cancel, a.Danger = "Delete the schedule "+id+"?", "Delete "+id, "Keep it", true
	a.Text, a.done.Text = "Jobs that it has sent stay in "+queue+".", id+" is deleted"
	path := apiPath("queues", queue) + "/schedules?id=" + url.QueryEscape(id)
	a.sends(http.MethodDelete, path, nil, customerScheduleCommand("delete", queue, id)...)
	return nil
}

// customerScheduleCommand returns a command in which even an ID such as "-h" is no flag.
func customerScheduleCommand(verb, queue, id string, flags ...string) []string {
	command := []string{"schedule", "customer", verb}
	if strings.HasPrefix(id, "-") {
		return slices.Concat(command, flags, []string{"--", queue, id})
	}
	return slices.Concat(command, []string{queue, id}, flags)
}
