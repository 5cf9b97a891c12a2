package console

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// scanQueries is how many queries a page spends on one scan. A link continues an unfinished scan.
const scanQueries = 30

// matches is a page of the open and finished jobs that meet some conditions, in all queues.
//
// Its address has the cursor in the parameter "after", and the number of jobs on earlier pages in
// "skipped". While a scan has not filled the page, "found" has the IDs of its jobs so far.
type matches struct {
	Conditions     []string
	Group          string                       // if that is the only condition
	Counts         map[string]map[string]uint64 // by queue and state
	Continue, Next string                       // links to the rest of this page, and to the next one
	IsCostly       bool                         // live updates would repeat a long scan

	queue   string // the only one to search; empty: all
	jobs    []*message
	IsExact bool // Counts has all jobs
}

// searchLink returns the address of a search for one condition. A value that a typed line would
// split or trim stays whole.
func searchLink(name, separator, value string) string {
	condition := name + separator + value
	if !slices.Equal(splitTyped(condition), []string{condition}) {
		return link("/search", "q", condition, "exact", "yes")
	}
	return link("/search", "q", condition)
}

// searchConditions reads the text of a search like the filter of a queue. It returns nothing if the
// text has only plain words, because those name a key, an ID, a queue or a page.
func (p *page) searchConditions() []string {
	conditions := []string{p.Query.Get("q")}
	if !p.Query.Has("exact") {
		conditions = splitTyped(conditions[0])
	}
	isExplicit := func(text string) bool {
		name, value := parseCondition(text)
		attribute, wanted, _ := strings.Cut(value, "=")
		return value != text || name == "attribute" && attribute != "" && wanted != ""
	}
	if !slices.ContainsFunc(conditions, isExplicit) {
		return nil
	}
	return conditions
}

// wordsOfSearch completes "3 jobs" for some conditions.
func wordsOfSearch(conditions []string) string {
	switch name, value := parseCondition(conditions[0]); {
	case len(conditions) == 1 && (name == "group" || name == "set"):
		return "of " + value
	case len(conditions) == 1 && name == "attribute":
		return "with " + value
	}
	return "with " + inWords(conditions)
}

// searchMatches adds to d a summary, the schedules of a group, and the jobs that meet all conditions.
func (p *page) searchMatches(d *searchPage, conditions []string, words string) error {
	if why := p.Lacks("receive", ""); why != "" {
		d.Notes = []string{"You may not search for jobs " + words + ". " + why}
		return nil
	}
	f, err := filterOf(conditions, p.Now)
	if err == nil && f.queue != "" {
		_, err = p.queueNamed(f.queue)
	}
	if err != nil { // the user may still be typing
		_, problem := p.explain(err)
		d.Notes = []string{problem}
		return nil
	}
	m := &matches{Conditions: conditions, queue: f.queue, Counts: map[string]map[string]uint64{}}
	if len(conditions) == 1 { // an erasure would take more than the page shows
		m.Group = f.query.Group
	}
	if err := m.read(p, f.query); err != nil {
		return err
	}
	schedules, err := p.schedulesOfGroup(m.Group)
	d.Matches, d.Results = m, slices.Concat(d.Results, []result{m.summary(p, words)}, schedules)
	for _, job := range m.jobs {
		row := job.result()
		remark := job.Remark()
		if job.IsFailing() {
			remark = cmp.Or(remark, job.Failure().Headline)
		}
		row.Kind = strings.TrimSuffix(job.StateName()+", "+clip(80, remark), ", ")
		d.Results = append(d.Results, row)
	}
	d.Notes = []string{"A finished job is found only while it is kept. The search leaves out queues that you may not read."}
	return err
}

func (m *matches) read(p *page, f *fsmpb.MessageFilter) error {
	for _, id := range first(pageRows-1, p.Query["found"]) {
		if job, err := p.locate(whole(id)); err != nil {
			return err
		} else if job != nil {
			m.jobs = append(m.jobs, job)
		}
	}
	after := whole(p.Query.Get("after"))
	for i := 0; i == 0 || i < scanQueries && after != 0 && len(m.jobs) < pageRows; i++ {
		found, err := p.searchJobs(&fsmpb.SearchJobs{Filter: f, Queue: m.queue, After: after, Limit: uint32(pageRows - len(m.jobs))})
		if err != nil {
			return err
		}
		for _, job := range found.GetJobs() {
			m.jobs = append(m.jobs, &message{PeekedMessage: job})
		}
		after, m.IsCostly = found.GetNext(), i > 2
	}
	m.linkTo(p, after)
	if m.Next != "" || p.Query.Has("skipped") {
		return m.count(p, f)
	}
	for _, job := range m.jobs {
		m.add(job.PeekedMessage.Queue, job.State, 1)
	}
	m.IsExact = after == 0
	return nil
}

// Link returns the list of the matching jobs in one queue and state.
func (m *matches) Link(queue, state string) string {
	return link("/queue", slices.Concat([]string{"name", queue}, each("q", m.Conditions), []string{"q", "state:" + state})...)
}

// linkTo sets the link to the jobs after a cursor, if there is one.
func (m *matches) linkTo(p *page, after uint64) {
	pairs := []string{"after", strconv.FormatUint(after, 10), "found", ""}
	switch {
	case after == 0:
	case len(m.jobs) == pageRows:
		skipped := whole(p.Query.Get("skipped")) + pageRows
		m.Next = p.With(append(pairs, "skipped", strconv.FormatUint(skipped, 10))...)
	default:
		for _, job := range m.jobs {
			pairs = append(pairs, "found", strconv.FormatUint(job.Number, 10))
		}
		m.Continue = p.With(pairs...)
	}
}

// count reads the counts of all pages, as far as the scan and limits.MaxCounted allow.
func (m *matches) count(p *page, f *fsmpb.MessageFilter) error {
	query := &fsmpb.SearchJobs{Filter: f, Queue: m.queue, Count: true, Limit: limits.MaxCounted}
	for i := 0; i < scanQueries && query.Limit > 0 && !m.IsExact; i++ {
		found, err := p.searchJobs(query)
		if err != nil {
			return err
		}
		for _, c := range found.GetCounts() {
			m.add(c.Queue, c.State, uint64(c.Count))
			query.Limit -= min(query.Limit, c.Count)
		}
		query.After = found.GetNext()
		m.IsExact, m.IsCostly = query.After == 0, m.IsCostly || i > 2
	}
	return nil
}

// searchJobs runs the query of GET /v1/jobs.
func (p *page) searchJobs(query *fsmpb.SearchJobs) (*fsmpb.SearchResult, error) {
	query.WithFinished = true
	q := &fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: query}}
	found, err := p.read(q)
	return found.GetSearch(), err
}

func (m *matches) add(queue string, state fsmpb.MessageState, n uint64) {
	if m.Counts[queue] == nil {
		m.Counts[queue] = map[string]uint64{}
	}
	m.Counts[queue][strings.ToLower(state.String())] += n
}

// summary gives a total only if the search is complete.
func (m *matches) summary(p *page, words string) result {
	var total uint64
	for _, states := range m.Counts {
		for n := range maps.Values(states) {
			total += n
		}
	}
	row := result{Icon: "search", Text: count(total, "job") + " " + words, Link: p.With("after", "", "found", "", "skipped", "")}
	if total = max(total, whole(p.Query.Get("skipped"))+uint64(len(m.jobs))); total == 0 && m.Continue != "" {
		row.Icon, row.Text = "renew", "Still searching for jobs "+words
	} else if m.Continue != "" {
		row.Icon, row.Text = "renew", "Still searching, after "+count(total, "job")+" "+words
	} else if !m.IsExact {
		row.Text = "At least " + count(total, "job") + " " + words
	}
	return row
}

// AttributeLink returns the search for an attribute that is a label of the job's queue, or "".
func (m *message) AttributeLink(a pair) string {
	isText := func(stored *fsmpb.Attribute) bool { return stored.Name == a.Name && stored.GetStringValue() != "" }
	isLabel := m.Queue != nil && a.Name != "group" && slices.Contains(m.Queue.Settings.GetLabels(), a.Name)
	if !isLabel || !slices.ContainsFunc(m.Content.Attributes, isText) {
		return ""
	}
	return searchLink(a.Name, "=", a.Value)
}
