package console

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// result is a row of the search.
type result struct {
	Icon, Text, Kind, Keys, Link string
	Job                          *message // nil: the row is no job
}

var mainPages = []result{
	{Icon: "overview", Text: "Overview", Keys: "g o", Link: link("")},
	{Icon: "queues", Text: "Queues", Keys: "g q", Link: link("/queues")},
	{Icon: "dead-letters", Text: "Dead letters", Keys: "g d", Link: link("/dead-letters")},
	{Icon: "workers", Text: "Workers", Keys: "g w", Link: link("/workers")},
	{Icon: "schedule", Text: "Schedules", Keys: "g t", Link: link("/schedules")},
	{Icon: "sets", Text: "Sets", Keys: "g e", Link: link("/sets")},
	{Icon: "send", Text: "Send a message", Keys: "g s", Link: link("/send")},
	{Icon: "usage", Text: "Usage", Keys: "g u", Link: link("/usage")},
	{Icon: "cluster", Text: "Cluster", Keys: "g c", Link: link("/cluster")},
	{Icon: "access", Text: "Access", Keys: "g a", Link: link("/access")},
}

// pageRights has the rights that some of mainPages need, by their icons.
var pageRights = map[string]string{"send": "send", "access": "admin"}

// searchPage is the data of the search.
type searchPage struct {
	Results []result
	Notes   []string // what the search cannot find
	Matches *matches // nil unless the text is a condition
}

// search finds jobs by their key, ID, group or attribute, queues and pages. Enter opens the first result, so jobs come first unless
// the text is the whole name of a queue.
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
	if conditions := p.searchConditions(); conditions != nil {
		d := &searchPage{Results: found} // a key can look like a condition, too
		return d, p.searchMatches(d, conditions, wordsOfSearch(conditions))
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
	if taskID.MatchString(text) && len(d.Results) == 0 {
		return d, p.searchMatches(d, []string{"attribute:id=" + text}, "with this ID")
	}
	return d, nil
}

// result returns a job that findJobs has found. One that has died says so, whatever has become of its dead letter.
func (m *message) result() result {
	queue := m.PeekedMessage.Queue
	r := result{Icon: m.StateName(), Text: "Job " + m.ID() + " in " + queue, Kind: m.StateName(), Job: m}
	if m.Content.UnmarshalVT(m.Message.GetContent()) != nil {
		m.Content.Reset() // the job's page reports the error
	}
	switch {
	case m.Source != "":
		r.Icon, r.Kind = "dead", "died in "+m.Source
	case m.IsReplaced():
		r.Kind = "replaced"
	}
	r.Link = link("/queue/message", "name", queue, "id", m.ID())
	return r
}

// IsFailing reports whether the newest error of the job still explains its state.
func (m *message) IsFailing() bool {
	return len(m.Failures) > 0 && m.State != fsmpb.MessageState_DONE && !m.HasRecovered()
}

func (p *page) limitsOfSearch(text string, jobs int) (notes []string) {
	switch {
	case jobs == 0:
		notes = append(notes, "No queue or page has this name, and no job that you may see has exactly this key or ID.")
	case jobs > pageRows:
		notes = append(notes, "More queues have such a job. These are the first "+number(pageRows)+".")
	}
	notes = append(notes, "A finished job is found only while it is kept. A key finds one job in each queue.",
		"For the jobs of a group, type group:NAME. For an attribute, type NAME=VALUE.")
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
	if key, group, _ := strings.Cut(text, groupOfKey); key != "" && len(key) <= limits.MaxKeyBytes {
		queries = append(queries, &fsmpb.FindJobs{Key: key, Group: group})
	}
	if id, ok := jobid.Parse(text); ok && id != 0 {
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
	jobs, err := p.findJobs(jobid.Format(number))
	if i := slices.IndexFunc(jobs, func(m *message) bool { return m.Number == number }); i >= 0 {
		return jobs[i], nil
	}
	return nil, err
}

// searchCopies adds to rows the copies of an event, given the ID of one. They have successive IDs.
func (p *page) searchCopies(id string, rows []result) (*searchPage, error) {
	const spareCopies = 10 // for subscribers that are temporary, hidden from the user, or gone
	number, _ := jobid.Parse(id)
	one, err := p.locate(number)
	if one == nil || one.Message.Topic == "" {
		return &searchPage{Results: rows, Notes: []string{"No copy of an event that you may see has this ID."}}, err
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
	return &searchPage{Results: rows, Notes: []string{"A finished copy is found only while it is kept. The search covers up to 50 subscribers."}}, err
}

// taskID matches the usual ID of a Celery task, which is its attribute "id".
var taskID = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)
