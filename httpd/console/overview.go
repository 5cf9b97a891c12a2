package console

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func first[T any](n int, all []T) []T { return all[:min(n, len(all))] }

func overview(p *page) (any, error) {
	s := p.Total.samples(60)
	minutes := max(5, len(s))
	jobs, err := p.jobsChart(s, minutes)
	if err != nil {
		return nil, err
	}
	var notes []note
	for _, q := range first(5, p.Troubled()) {
		n, err := q.note()
		if err != nil {
			return nil, err
		}
		notes = append(notes, n)
	}
	waiting := p.chart("Ready", minutes, wholeNumber, line{Class: "ready", Shape: "area", values: s.values(ready)})
	return map[string]any{
		"Notes": notes, "Charts": []*chart{jobs, waiting, p.failuresChart(s, minutes)},
		"Columns": columns, "Table": table[*queue]{Rows: first(10, p.Queues)},
	}, nil
}

// note explains the flag of a queue and names the next step.
type note struct {
	Queue              *queue
	Text, Button, Link string
	Spark              template.HTML
}

func (q *queue) note() (n note, err error) {
	n = note{q, plural(q.Ready, "message is ready.", "messages are ready."), "Show the queue", q.Link(""), q.Spark()}
	switch {
	case q.Flag == isFull:
		n.Text, n.Button, n.Link = "It has "+count(q.Length(), "message")+" and rejects sends.", "Change its limit", q.Link("/settings")
	case q.Flag == isPaused:
		n.Text = "Workers receive nothing until you resume the queue. " + n.Text
	case q.Flag == hasNoWorker:
		n.Text = "Nobody receives from it, and the oldest message has waited " + span(q.Wait) + ". " + n.Text
	case q.Flag == isBehind:
		var all []*fsmpb.GroupInfo
		n.Text += fmt.Sprintf(" Per second, %s jobs arrive and %s are done.", rate(q.In), rate(q.Out))
		if all, err = q.groups(); len(all) > 0 && all[0].Name != "" && all[0].Ready > q.Ready/2 {
			n.Text = fmt.Sprintf("%s of its ready messages belong to one group, %s.", percent(all[0].Ready, max(q.Ready, all[0].Ready)), all[0].Name)
			n.Button, n.Link = "Show groups", q.Link("/groups")
		}
	case q.Dead > 0:
		n.Button, n.Link = "Review "+count(q.Dead, "message"), link("/dead-letters", "q", "queue:"+q.Name)
		n.Spark = spark(q.samples(60).values(dead), "dead")
		n.Text, err = q.commonError()
	case q.Flag == isFailing:
		n.Text, n.Link = count(q.Failed, "attempt")+" failed in the last minute.", q.Link("", "q", "attempts:1")
	}
	return n, err
}

// commonError says why the newest dead letters died.
func (q *queue) commonError() (string, error) {
	text := number(q.Died) + " died in the last minute."
	if q.page.Lacks("receive", q.Name) != "" {
		return text, nil
	}
	newest, more, err := q.peek(&fsmpb.MessageFilter{State: fsmpb.MessageState_DEAD.Enum()}, nil, pageRows)
	if err != nil || len(newest) == 0 {
		return text, err
	}
	of := count(len(newest), "dead letter")
	if more != nil {
		of = "the newest " + of
	}
	most := sumUp(newest, "error")[0]
	return fmt.Sprintf("The error is %s in %d of %s. %s", clip(80, most.Name), len(most.Messages), of, text), nil
}

// column is a number in the table of queues.
type column struct {
	Key, Title, Class string
	value             func(*queue) float64
}

var columns = []column{
	{"ready", "Ready", "", func(q *queue) float64 { return float64(q.Ready) }},
	{"leased", "Leased", "p2", func(q *queue) float64 { return float64(q.Leased) }},
	{"delayed", "Delayed", "p3", func(q *queue) float64 { return float64(q.Delayed) }},
	{"wait", "Oldest wait", "", func(q *queue) float64 { return float64(q.Wait) }},
	{"sent", "In /s", "p2", func(q *queue) float64 { return q.In }},
	{"done", "Out /s", "p2", func(q *queue) float64 { return q.Out }},
	{"idle", "Idle workers", "p3", func(q *queue) float64 { return float64(q.Idle) }},
	{"dead", "Dead", "", func(q *queue) float64 { return float64(q.Dead) }},
}

func queueList(p *page) (any, error) {
	paused := func(q *queue) bool { return q.Settings.GetPaused() != 0 }
	view := p.Query.Get("view")
	rows := p.queuesWith(func(q *queue) bool {
		words := q.Name + " " + q.Flag.Text
		for _, t := range q.Settings.GetTags() {
			words += " " + t.Name + "=" + t.Value
		}
		return p.matches(words) && (view != "attention" || q.isTroubled()) && (view != "paused" || paused(q))
	})
	for _, c := range columns {
		if c.Key == p.Query.Get("sort") {
			slices.SortStableFunc(rows, func(a, b *queue) int { return cmp.Compare(c.value(b), c.value(a)) })
		}
	}
	var problems []string
	for _, q := range first(3, p.Troubled()) {
		problems = append(problems, q.Name+" "+q.Problem())
	}
	return map[string]any{"Table": paged(p, "from", rows), "Columns": columns, "Problems": problems, "Paused": len(p.queuesWith(paused))}, nil
}

// result is a row of the search.
type result struct{ Icon, Text, Kind, Keys, Link string }

var mainPages = []result{
	{"overview", "Overview", "", "g o", link("")},
	{"queues", "Queues", "", "g q", link("/queues")},
	{"dead-letters", "Dead letters", "", "g d", link("/dead-letters")},
	{"schedule", "Schedules", "", "g t", link("/schedules")},
	{"sets", "Sets", "", "g e", link("/sets")},
	{"send", "Send a message", "", "g s", link("/send")},
	{"cluster", "Cluster", "", "g c", link("/cluster")},
	{"access", "Access", "", "g a", link("/access")},
}

// search finds queues, pages, and a message by its ID.
func search(p *page) (any, error) {
	var results []result
	for _, q := range first(8, p.queuesWith(func(q *queue) bool { return p.matches(q.Name) })) {
		results = append(results, result{Icon: "queues", Text: q.Name, Kind: "queue", Link: q.Link("")})
	}
	for _, r := range mainPages {
		if p.matches(r.Text) {
			results = append(results, r)
		}
	}
	id, isID := fsm.ParseMessageID(p.Query.Get("q"))
	for _, q := range p.queuesWith(func(q *queue) bool { return isID && q.Length()+q.Finished > 0 && p.Lacks("receive", q.Name) == "" }) {
		found, err := p.Caller.ReadStale(p.ctx, &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: q.Name, Number: id}}})
		if err == nil && found.GetPeek().GetMessages()[0].Queue != "" {
			continue // it has moved
		}
		if text := strconv.FormatUint(id, 16); err == nil {
			return append(results, result{Icon: "link", Text: text, Kind: "message in " + q.Name, Link: q.Link("/message", "id", text)}), nil
		} else if !fsm.HasCode(err, fsm.CodeMessageNotFound, fsm.CodeQueueNotFound, fsm.CodeForbidden) {
			return nil, err
		}
	}
	return results, nil
}
