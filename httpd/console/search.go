package console

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/internal/groupsearch"
)

// result is a row of the search.
type result struct{ Icon, Text, Kind, Keys, Link string }

var mainPages = []result{
	{"overview", "Overview", "", "g o", link("")},
	{"queues", "Queues", "", "g q", link("/queues")},
	{"dead-letters", "Dead letters", "", "g d", link("/dead-letters")},
	{"workers", "Workers", "", "g w", link("/workers")},
	{"schedule", "Schedules", "", "g t", link("/schedules")},
	{"sets", "Sets", "", "g e", link("/sets")},
	{"send", "Send a message", "", "g s", link("/send")},
	{"usage", "Usage", "", "g u", link("/usage")},
	{"cluster", "Cluster", "", "g c", link("/cluster")},
	{"access", "Access", "", "g a", link("/access")},
}

// pageRights has the rights that some of mainPages need, by their icons.
var pageRights = map[string]string{"send": "send", "access": "admin"}

// searchPage is the data of the search.
type searchPage struct {
	Results []result
	Notes   []string // what the search cannot find
}

// search finds jobs by their key, ID or group, queues and pages. Enter opens the first result, so jobs come first unless the text is
// the whole name of a queue.
func search(p *page) (any, error) {
	text := strings.TrimSpace(p.Query.Get("q"))
	jobs, err := p.findJobs(text)
	if err != nil {
		return nil, err
	}
	var found, named []result
	for _, m := range first(pageRows, jobs) {
		found = append(found, m.result())
	}
	if name, value := parseCondition(text); name == "group" || name == "set" {
		return p.searchMembers(name, strings.TrimSpace(value), found) // a key can begin with "group:", too
	} else if id, ok := strings.CutPrefix(text, "copies:"); ok {
		return p.searchCopies(id, found)
	}
	if len(found) > 1 { // Enter must not open the job that is done, and hide the one that is dead
		found = slices.Insert(found, 0, result{Icon: "search", Text: count(len(found), "job") + " with this key or ID", Link: p.With()})
	}
	for _, q := range first(8, p.queuesWith(func(q *queue) bool { return p.matches(q.Name) })) {
		named = append(named, result{Icon: "queues", Text: q.Name, Kind: "queue", Link: q.Link("")})
		if q.IsTopic() {
			named[len(named)-1].Kind = "topic"
		} else if q.IsLimiter() {
			named[len(named)-1].Kind = "limiter"
		}
	}
	for _, r := range mainPages {
		if p.matches(r.Text) && (pageRights[r.Icon] == "" || p.Lacks(pageRights[r.Icon], "") == "") {
			named = append(named, r)
		}
	}
	d := &searchPage{Results: append(found, named...)}
	if p.Find(text) != nil {
		d.Results = append(named, found...)
	}
	if len(jobs) > 0 || len(named) == 0 {
		d.Notes = p.limitsOfSearch(text, len(jobs))
	}
	if id := taskID.FindStringSubmatch(text); id != nil && len(d.Results) == 0 {
		return d, p.addTasks(d, id[1]+id[2])
	}
	return d, nil
}

// result returns a job that findJobs has found. One that has died says so, whatever has become of its dead letter.
func (m *message) result() result {
	queue := m.PeekedMessage.Queue
	r := result{Icon: m.StateName(), Text: "Job " + m.ID() + " in " + queue, Kind: m.StateName()}
	switch {
	case m.Source != "":
		r.Icon, r.Kind = "dead", "died in "+m.Source
	case m.IsReplaced():
		r.Kind = "replaced"
	}
	r.Link = link("/queue/message", "name", queue, "id", m.ID())
	return r
}

func (p *page) limitsOfSearch(text string, jobs int) (notes []string) {
	switch {
	case jobs == 0:
		notes = append(notes, "No queue or page has this name, and no job that you may see has exactly this key or ID.")
	case jobs > pageRows:
		notes = append(notes, "More queues have such a job. These are the first "+number(pageRows)+".")
	}
	notes = append(notes, "A finished job is found only while it is kept. A key finds one job in each queue.",
		"For the jobs of a group, type group:NAME. For a Celery task whose ID is no UUID, type id=ID.")
	keysOfGroups := p.queuesWith(func(q *queue) bool { return q.Settings.GetDeduplicatePerGroup() != 0 })
	if len(keysOfGroups) > 0 && !strings.Contains(text, groupOfKey) {
		notes = append(notes, "Keys in "+keysOfGroups[0].Name+" belong to groups. Search like this: order-4711 group:shop-17")
	}
	return notes
}

// groupOfKey separates a key from its group.
const groupOfKey = " group:"

// findJobs returns the jobs with this key, and then the one with this ID. Each has its queue in PeekedMessage.Queue. It stops
// when it has more than a page can show.
func (p *page) findJobs(text string) (jobs []*message, err error) {
	var queries []*fsmpb.FindJobs
	if key, group, _ := strings.Cut(text, groupOfKey); key != "" && len(key) <= fsm.MaxKeyBytes {
		queries = append(queries, &fsmpb.FindJobs{Key: key, Group: group})
	}
	if id, ok := fsm.ParseMessageID(text); ok && id != 0 {
		queries = append(queries, &fsmpb.FindJobs{Number: id})
	}
	seen := map[uint64]bool{}
	for _, query := range queries {
		for more := true; more && len(jobs) <= pageRows; more = query.After != "" {
			found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: query}})
			if err != nil {
				return nil, err
			}
			for _, job := range found.GetFound().GetJobs() {
				if !seen[job.Number] {
					seen[job.Number], jobs = true, append(jobs, &message{PeekedMessage: job})
				}
			}
			query.After = found.GetFound().GetNext()
		}
	}
	return jobs, nil
}

// locate finds a job in whichever queue it is now, or returns nil.
func (p *page) locate(number uint64) (*message, error) {
	jobs, err := p.findJobs(fsm.MessageID(number))
	if i := slices.IndexFunc(jobs, func(m *message) bool { return m.Number == number }); i >= 0 {
		return jobs[i], nil
	}
	return nil, err
}

// searchCopies adds to rows the copies of an event, given the ID of one. They have successive IDs.
func (p *page) searchCopies(id string, rows []result) (*searchPage, error) {
	const spareCopies = 10 // for subscribers that are temporary, hidden from the user, or gone
	number, _ := fsm.ParseMessageID(id)
	one, err := p.locate(number)
	if one == nil || one.Message.Topic == "" {
		return &searchPage{rows, []string{"No copy of an event that you may see has this ID."}}, err
	}
	subscribers := p.queuesWith(func(q *queue) bool { return slices.Contains(q.Settings.GetTopics(), one.Message.Topic) })
	reach := uint64(min(len(subscribers)+spareCopies, pageRows))
	for n := number - min(number-1, reach); n <= number+reach && err == nil; n++ {
		var m *message
		m, err = p.locate(n)
		if m != nil && m.Message.Topic == one.Message.Topic && m.Message.SentMs == one.Message.SentMs && bytes.Equal(m.Message.Content, one.Message.Content) {
			rows = append(rows, m.result())
		}
	}
	return &searchPage{rows, []string{"A finished copy is found only while it is kept. The search covers up to 50 subscribers."}}, err
}

// scan is the result of a search that reads the messages of all queues, because it has no index.
type scan struct {
	jobs         []result
	more         []result // links to the queues that may have more
	isIncomplete bool
}

// scanQueues finds the unfinished jobs for one condition, in the included queues that the user may read.
func (p *page) scanQueues(condition string, includes func(name string) bool) (*scan, error) {
	f, err := filterOf([]string{condition}, p.Now)
	if err != nil {
		return nil, err
	}
	all, err := p.listQueues(true)
	if err != nil {
		return nil, err
	}
	var names []string
	queues := map[string]*queue{}
	for _, q := range all {
		if q.Length() > 0 && p.Lacks("receive", q.Name) == "" && includes(q.Name) {
			names, queues[q.Name] = append(names, q.Name), q
		}
	}
	jobs, incomplete, err := groupsearch.Search(names, func(name string, limit int) (jobs []result, more bool, err error) {
		some, next, err := queues[name].peek(f.query, nil, limit)
		if fsm.HasCode(err, fsm.CodeQueueNotFound) {
			return nil, false, nil
		}
		for _, m := range some {
			m.PeekedMessage.Queue = name
			row := m.result()
			row.Kind = strings.TrimSuffix(m.StateName()+", "+clip(80, cmp.Or(m.Remark(), m.Reason().Kind)), ", ")
			jobs = append(jobs, row)
		}
		return jobs, next != nil, err
	})
	found := &scan{jobs: jobs, isIncomplete: len(incomplete) > 0 || len(all) >= maxItems}
	for _, name := range first(pageRows, incomplete) {
		found.more = append(found.more, result{Icon: "filter", Text: name + " may have more", Link: queues[name].Link("", "q", condition)})
	}
	return found, err
}

// searchMembers adds to rows a summary, the queues that may have more, and the jobs of a group or set.
func (p *page) searchMembers(kind, name string, rows []result) (*searchPage, error) {
	found, err := p.scanQueues(kind+":"+name, func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	summary := result{Icon: "search", Text: count(len(found.jobs), "job") + " of " + name, Link: p.With()}
	if found.isIncomplete {
		summary.Icon, summary.Text = "warn", "The search is incomplete: "+summary.Text
	}
	rows = slices.Concat(rows, []result{summary}, found.more, found.jobs)
	const note = "The search leaves out finished jobs, and queues that you may not read."
	return &searchPage{Results: rows, Notes: []string{note}}, nil
}

// taskID matches the texts for which the search reads messages. It runs while the user types.
var taskID = regexp.MustCompile(`^(?:id=(.+)|([[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}))$`)

// addTasks adds the Celery tasks with an ID, which is their attribute "id".
func (p *page) addTasks(d *searchPage, id string) error {
	found, err := p.scanQueues("attribute:id="+id, func(name string) bool {
		return !strings.HasSuffix(name, "celery.results") && !strings.HasSuffix(name, "celery.chords")
	})
	if err != nil {
		return err
	}
	d.Results = slices.Concat(found.jobs, found.more)
	if len(found.jobs) > 0 {
		d.Notes = nil // they say that nothing was found
	}
	if found.isIncomplete {
		d.Notes = append(d.Notes, "The search for a Celery task is incomplete.")
	}
	d.Notes = append(d.Notes, "A Celery task is found while it waits, runs or is dead.")
	return nil
}
