package console

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func first[T any](n int, all []T) []T { return all[:min(n, len(all))] }

func overview(p *page) (any, error) {
	s := p.Total.samples(p.Range.Minutes)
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
	p.Total.workers = p.processes()
	var onLowDisks storage
	if len(p.Health().LowDisks) > 0 {
		if onLowDisks, err = p.storage(); err != nil {
			return nil, err
		}
	}
	charts := []*chart{jobs, waiting, p.failuresChart(s, minutes)}
	return map[string]any{
		"Notes": notes, "Charts": charts, "Releases": p.Total.markReleases(charts), "Ranges": timeRanges,
		"Columns": columns, "Table": table[*queue]{Rows: first(10, p.Queues)}, "OnLowDisks": onLowDisks,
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
	case q.BlockedBy.GetQuota() != "":
		n.Text = fmt.Sprintf("Jobs wait for room in %s, whose quota %s is beyond max_bytes.", q.BlockedBy.Queue, q.BlockedBy.Quota)
		n.Button, n.Link = "Show quotas", link("/usage")+"#quotas"
	case q.BlockedBy != nil:
		n.Text = fmt.Sprintf("Jobs wait for room in %s, which is at its limit (%s).", q.BlockedBy.Queue, q.BlockedBy.Limit)
		n.Button, n.Link = "Show the full queue", link("/queue", "name", q.BlockedBy.Queue)
	case q.Flag == isStalled:
		n.Text = "Only one job runs at a time, because the jobs kept growing far beyond their quota. " +
			"While that job waits or is dead, no other begins. Have the quota raised, or delete jobs."
		n.Button, n.Link = "Show quotas", link("/usage")+"#quotas"
	case q.Flag == isHeldBack:
		n.Text = count(q.HeldBack, "ready job") + " cannot begin, because the quota is exceeded. Let the waiting jobs finish, or have the quota raised."
		n.Button, n.Link = "Show quotas", link("/usage")+"#quotas"
	case q.Flag == isFull:
		n.Text, n.Button, n.Link = "It has "+count(q.Length(), "message")+" and rejects sends.", "Change its limit", q.Link("/settings")
	case q.Flag == isBlocked:
		n.Text, n.Button = "Sends to this topic fail, because its subscriber "+q.Blocker.Name+" is full.", "Show subscribers"
	case q.Flag == isPaused:
		n.Text = "Workers receive nothing until you resume the queue. " + n.Text
	case q.Flag == isLimited:
		n.Text = plural(q.Ready, "ready message waits", "ready messages wait") + " because of a rate."
	case q.Flag == hasNoWorker:
		n.Text = "Nobody receives from it, and the oldest message has waited " + span(q.Wait) + ". " + n.Text
	case q.BusyText() != "":
		n.Text = q.BusyText() + " The oldest message has waited " + span(q.Wait) + ". " + n.Text
		n.Button, n.Link = "Show what they run", q.FlagLink()
	case q.Flag == isHung:
		n.Text, n.Button, n.Link = q.hungText(), "Show hung jobs", q.FlagLink()
	case q.Flag == isFailing && q.FailingSinceMs != 0:
		n.Text = "Its retries fail, and no job has succeeded for " + span(q.page.Since(q.FailingSinceMs)) + "."
		n.Button, n.Link, n.Spark = "Show failing jobs", q.FlagLink(), spark(q.samples(60).values(failed), "dead")
	case q.Flag == isBehind:
		var all []*fsmpb.GroupInfo
		n.Text += fmt.Sprintf(" Per second, %s jobs arrive and %s are done.", rate(q.In), rate(q.Out))
		if all, err = q.groups(); len(all) > 0 && all[0].Name != "" && all[0].Pause == nil && all[0].Ready > q.Ready/2 {
			n.Text = fmt.Sprintf("%s of its ready messages belong to one group, %s.", percent(all[0].Ready, max(q.Ready, all[0].Ready)), all[0].Name)
			n.Button, n.Link = "Show groups", q.Link("/groups")
		}
	case q.Dead > 0:
		n.Button, n.Link = "Review "+count(q.Dead, "message"), link("/dead-letters", "q", "queue:"+q.Name)
		n.Spark = spark(q.samples(60).values(dead), "dead")
		n.Text, err = q.commonError()
	case q.Flag == isFailing && q.Failed < 1 && q.Settings.GetDeadLetterQueue() != "":
		letters := q.Settings.GetDeadLetterQueue()
		n.Text, n.Link = "In the last five minutes, jobs have died and moved to "+letters+".", link("/queue", "name", letters)
	case q.Flag == isFailing:
		n.Text, n.Link = count(q.Failed, "attempt")+" failed in the last minute.", q.FlagLink()
	}
	if q.FullQuota != "" {
		n.Text = "It rejects sends, because the quota " + q.FullQuota + " is full. " + n.Text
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
	{"ready", "Ready", "backlog", func(q *queue) float64 { return float64(q.ListedReady()) }},
	{"leased", "Leased", "p2", func(q *queue) float64 { return float64(q.ListedLeased()) }},
	{"delayed", "Delayed", "p3", func(q *queue) float64 { return float64(q.Delayed) }},
	{"wait", "Oldest wait", "backlog", func(q *queue) float64 { return float64(q.Wait) }},
	{"sent", "In /s", "p2", func(q *queue) float64 { return q.In }},
	{"done", "Out /s", "p2", func(q *queue) float64 { return q.Out }},
	{"idle", "Idle workers", "p3", func(q *queue) float64 { return float64(q.Idle) }},
	{"failed", "Failed", "p2 attempts", func(q *queue) float64 { return float64(q.Attempts().Failed) }},
	{"run", "Run time", "p2 attempts", (*queue).RunMS},
	{"dead", "Dead", "backlog", func(q *queue) float64 { return float64(q.Dead) }},
}

// words returns the text that the filter of the list searches.
func (q *queue) words() string {
	words := q.Name + " " + q.Flag.Text
	for _, t := range q.Settings.GetTags() {
		words += " " + t.Name + "=" + t.Value
	}
	return words
}

func queueList(p *page) (any, error) {
	paused := (*queue).HasPause
	view := p.Query.Get("view")
	rows := slices.Clone(p.Queues)
	if view == "temporary" {
		var err error
		if rows, err = p.listQueues(true); err != nil {
			return nil, err
		}
	}
	inView := map[string]func(*queue) bool{
		"attention": (*queue).isTroubled, "paused": paused, "topics": (*queue).IsTopic, "limiters": (*queue).IsLimiter,
		"temporary": func(q *queue) bool { return q.DeletedAfter() > 0 },
	}[view]
	isFiltered := p.Query.Has("q")
	rows = slices.DeleteFunc(rows, func(q *queue) bool {
		return isFiltered && !p.matches(q.words()) || inView != nil && !inView(q)
	})
	if p.sortBy != nil {
		slices.SortStableFunc(rows, func(a, b *queue) int { return cmp.Compare(b.sortValue, a.sortValue) })
	}
	var problems []string
	for _, q := range first(3, p.Troubled()) {
		problems = append(problems, q.Name+" "+q.Problem())
	}
	return map[string]any{
		"Table": paged(p, "from", rows), "Columns": columns, "Problems": problems, "Ranges": timeRanges,
		"Paused": len(p.queuesWith(paused)), "Topics": len(p.queuesWith((*queue).IsTopic)),
		"Limiters": len(p.queuesWith((*queue).IsLimiter)),
	}, nil
}
