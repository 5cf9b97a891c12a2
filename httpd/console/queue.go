package console

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// queue is a queue with what happened in it lately, or the sum of several queues.
type queue struct {
	*fsmpb.QueueInfo
	level uint32 // of the cluster
	page  *page
	names []string

	In, Out      float64 // messages per second
	Failed, Died float64 // in the last minute
	Wait         time.Duration
	Idle         uint32 // long polls
	Flag         flag
	IsLimited    bool   // a rate or a limiter holds the ready messages back
	IsLate       bool   // a message has waited for long, and not because of a rate or a job's pause
	Blocker      *queue // of a topic: a full blocking subscriber

	FullQuota string // the prefix of the quota that rejects its sends; empty: none

	affected  float64    // jobs behind its flag
	workers   *processes // only of the sum on the overview
	sortValue float64    // of the column by which the list is sorted
}

// flag is the worst problem of a queue, or a property worth knowing.
type flag struct {
	Text, Class string
	rank        int // higher is worse
}

var (
	isStalled      = flag{"Stalled", "bad", 9}
	isFull         = flag{"Full", "bad", 8}
	isBlocked      = flag{"Blocked", "bad", 8}
	isHung         = flag{"Hung", "bad", 7}
	isFailing      = flag{"Failing", "bad", 7}
	isBehind       = flag{"Behind", "warn", 6}
	isHeldBack     = flag{"Held back", "warn", 6}
	hasNoWorker    = flag{"No workers", "warn", 5}
	hasBusyWorkers = flag{"Workers busy", "warn", 5}
	hasMuteWorkers = flag{"Workers not asking", "warn", 5}
	hasDead        = flag{"Dead letters", "warn", 4}
	isOverQuota    = flag{"Over quota", "bad", 4}
	isRetrying     = flag{"Retrying", "info", 3}
	isPaused       = flag{"Paused", "off", 2}
	hasJobPause    = flag{"Paused by a job", "off", 2}
	groupPaused    = flag{"Paused groups", "off", 1}
	isLimited      = flag{"At its rate", "off", 1}
	isAtLimit      = flag{"At its limit", "off", 1}
	awaitsLimiter  = flag{"Waits for limiter", "off", 1}
	isLimiter      = flag{"Limiter", "off", 0}
	isFIFO         = flag{"FIFO", "off", 0}
	isTopic        = flag{"Topic", "off", 0}
	isTemporary    = flag{"Temporary", "off", 0}
)

// A queue gets a flag if a message has waited this long.
const (
	behindAfter   = time.Minute
	noWorkerAfter = 10 * time.Second
)

func (p *page) loadQueues() (err error) {
	for _, c := range columns {
		if c.Key == p.Query.Get("sort") {
			p.sortBy = c.value
		}
	}
	quotas, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_ListQuotas{ListQuotas: &fsmpb.ListQuotas{}}})
	if err != nil {
		return err
	}
	p.quotas = quotas.GetQuotas()
	p.Queues, err = p.listQueues(false)
	p.Total.names = make([]string, 0, len(p.Queues))
	for _, q := range p.Queues {
		if !q.IsTopic() { // its copies count in their queues
			p.Total.add(q)
		}
	}
	p.flagBlockedTopics()
	flagged := p.queuesWith(func(q *queue) bool { return q.Flag.rank > 0 }) // usually few, and the others keep their order
	for _, q := range flagged {
		q.affected = float64(q.Dead)
		if q.Flag == isFailing {
			q.affected += float64(q.Attempts().Failed)
		} else if q.Flag != hasDead {
			q.affected += float64(q.Ready)
		}
	}
	slices.SortStableFunc(flagged, func(a, b *queue) int { return cmp.Or(b.rank()-a.rank(), cmp.Compare(b.affected, a.affected)) })
	p.Queues = append(flagged, slices.DeleteFunc(p.Queues, func(q *queue) bool { return q.Flag.rank > 0 })...)
	return err
}

// listQueues asks the leader even for live updates, because only it knows the long polls.
func (p *page) listQueues(withTemporary bool) (queues []*queue, err error) {
	all, err := collect(func(last *fsmpb.QueueInfo) ([]*fsmpb.QueueInfo, bool, error) {
		list := &fsmpb.ListQueues{After: last.GetName(), Limit: queryItems, Details: true, WithTemporary: withTemporary}
		found, err := p.askLeader(&fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: list}})
		return found.GetQueues().GetQueues(), found.GetQueues().GetMore(), err
	})
	for _, info := range all {
		queues = append(queues, p.newQueue(info))
	}
	return queues, err
}

func (p *page) newQueue(info *fsmpb.QueueInfo) *queue {
	q := &queue{QueueInfo: info, page: p, level: p.Cluster.Level, names: []string{info.Name}, Idle: info.GetLongPolls(), FullQuota: p.fullQuotaOf(info.Name)}
	recent := samples(p.Node.History().SamplesIn(p.lastMinutes[:], p.Now, len(p.lastMinutes), info.Name))
	in, seconds := recent.lastMinute(sent)
	out, _ := recent.lastMinute(deleted)
	q.In, q.Out = in/seconds, out/seconds
	q.Failed, _ = recent.lastMinute(failed)
	q.Died, _ = recent.lastMinute(died)
	// Nobody receives the results of Celery, which become ready just before they expire, or the events of its chords.
	if q.OldestMs != 0 && !strings.HasSuffix(q.Name, "celery.results") && !strings.HasSuffix(q.Name, "celery.chords") {
		q.Wait = p.Since(q.OldestMs)
	}
	unpaused := q.unpausedWait()
	if unpaused > noWorkerAfter { // a warning must not quote the wait of a paused group
		q.Wait = unpaused
	}
	q.IsLimited = q.waitsForLimiter() || q.Pause == nil && q.PausedReady < q.Ready && q.waitsForRate()
	q.IsLate = unpaused > behindAfter && !q.IsLimited
	retries := func(t *fsmpb.Task) bool { return t.EndedMs == 0 && t.Create.Queue == q.Name && t.Create.Return != nil }
	switch {
	case q.IsTopic():
		q.Flag = isTopic
	case q.IsLimiter():
		q.Flag = q.flagOfLimiter()
	case q.BlockedBy != nil: // first, because this can be why the queue stays stalled or full
		q.Flag = isBlocked
	case q.Stalled:
		q.Flag = isStalled
	case q.Length() >= q.Settings.GetMaxLength():
		q.Flag = isFull
	case q.Settings.GetPaused() != 0:
		q.Flag = isPaused
	case q.Hung != nil:
		q.Flag = isHung
	case slices.ContainsFunc(p.Tasks, retries):
		q.Flag = isRetrying
	case q.FailingSinceMs != 0, (q.Dead > 0 || q.Settings.GetDeadLetterQueue() != "") && q.samples(5).sum(died) > 0, q.Failed >= max(5, out):
		q.Flag = isFailing
	case q.HeldBack > 0:
		q.Flag = isHeldBack
	case unpaused > noWorkerAfter && q.Leased == 0 && q.Idle == 0 && out == 0 && !p.Stale && !q.IsLimited:
		q.Flag = hasNoWorker
		if len(q.BusyWith()) > 0 {
			q.Flag = hasBusyWorkers
		} else if len(q.connected()) > 0 {
			q.Flag = hasMuteWorkers
		}
	case q.IsLate:
		q.Flag = isBehind
	case q.Dead > 0:
		q.Flag = hasDead
	case q.FullQuota != "":
		q.Flag = isOverQuota
	case q.Pause != nil:
		q.Flag = hasJobPause
	case q.PausedGroups > 0:
		q.Flag = groupPaused
	case q.waitsForLimiter():
		q.Flag = awaitsLimiter
	case q.IsLimited:
		q.Flag = isLimited
	case q.DeletedAfter() > 0:
		q.Flag = isTemporary
	case q.Settings.GetFifo() != 0:
		q.Flag = isFIFO
	}
	if p.sortBy != nil { // now, because the queue's history is still in the CPU's cache
		q.sortValue = p.sortBy(q)
	}
	return q
}

func (q *queue) add(other *queue) {
	q.names = append(q.names, other.Name)
	q.Delayed, q.Ready, q.Leased, q.Dead = q.Delayed+other.Delayed, q.Ready+other.Ready, q.Leased+other.Leased, q.Dead+other.Dead
	q.In, q.Out, q.Failed, q.Died = q.In+other.In, q.Out+other.Out, q.Failed+other.Failed, q.Died+other.Died
	q.Waiting += other.Waiting
	q.Idle, q.Wait, q.IsLate = q.Idle+other.Idle, max(q.Wait, other.Wait), q.IsLate || other.IsLate
}

// Find returns a queue that the page has loaded, or nil.
func (p *page) Find(name string) *queue {
	if i := slices.IndexFunc(p.Queues, func(q *queue) bool { return q.Name == name }); i >= 0 {
		return p.Queues[i]
	}
	return nil
}

// queueNamed also finds queues beyond maxItems, and says why there is none.
func (p *page) queueNamed(name string) (*queue, error) {
	if q := p.Find(name); q != nil {
		return q, nil
	}
	found, err := p.read(&fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
	if err != nil {
		return nil, err
	}
	return p.newQueue(found.GetQueue()), nil
}

func (p *page) openQueue() (err error) {
	p.Queue, err = p.queueNamed(p.Query.Get("name"))
	return err
}

func (p *page) queuesWith(wanted func(*queue) bool) (found []*queue) {
	for _, q := range p.Queues {
		if wanted(q) {
			found = append(found, q)
		}
	}
	return found
}

// Troubled returns the queues that need attention.
func (p *page) Troubled() []*queue { return p.queuesWith((*queue).isTroubled) }

// Pinned returns the queues that this browser shows in the side bar.
func (p *page) Pinned() []*queue {
	names := strings.Split(p.cookie("pinned"), "|")
	return p.queuesWith(func(q *queue) bool { return slices.Contains(names, q.Name) })
}

// IsPinned reports whether the queue is in the side bar.
func (q *queue) IsPinned() bool { return slices.Contains(q.page.Pinned(), q) }

// HasPause reports whether Resume has a pause to end.
func (q *queue) HasPause() bool {
	return q.Settings.GetPaused() != 0 || q.Pause != nil || q.PausedGroups > 0
}

func (q *queue) isTroubled() bool { return q.rank() >= hasDead.rank }

// rank is that of the flag, unless a pause hides something worse.
func (q *queue) rank() int {
	if q.Flag == isPaused && (q.Dead > 0 || q.FullQuota != "") {
		return hasDead.rank
	}
	return q.Flag.rank
}

func (q *queue) samples(minutes int) samples {
	return q.page.Node.History().Samples(q.page.Now, minutes, q.names...)
}

// Attempts returns the attempts in the time range of the page.
func (q *queue) Attempts() history.Totals {
	return q.page.Node.History().Recent(q.page.Now, q.page.Range.Minutes, q.Name)
}

// RunMS returns the average time of the successful attempts in the time range of the page.
func (q *queue) RunMS() float64 { return float64(q.Attempts().MeanRun()) / float64(time.Millisecond) }

// Length returns the number of messages in all states.
func (q *queue) Length() uint64 { return q.Delayed + q.Ready + q.Leased + q.Dead }

// Link returns the address of a page about the queue.
func (q *queue) Link(tab string, pairs ...string) string {
	if tab == "" && q.IsTopic() {
		tab = "/topics"
	}
	if tab == "" && q.IsLimiter() {
		tab = "/members"
	}
	return link("/queue"+tab, append([]string{"name", q.Name}, pairs...)...)
}

// Spark draws the ready messages of the last hour.
func (q *queue) Spark() template.HTML {
	if q.Flag == isBehind || q.Flag == hasNoWorker || q.BusyText() != "" {
		return spark(q.samples(60).values(ready), "warn")
	}
	return spark(q.samples(60).values(ready), "ink-3")
}

// Problem says in a few words what the flag means.
func (q *queue) Problem() string {
	switch {
	case q.Flag == isStalled:
		return "is stalled"
	case q.Flag == isHeldBack:
		return "is held back"
	case q.Flag == isFull:
		return "is full"
	case q.Flag == isBlocked:
		return "is blocked"
	case q.Flag == isOverQuota:
		return "is over its quota"
	case q.Flag == isPaused && q.Dead > 0:
		return "is paused, and has " + count(q.Dead, "dead letter")
	case q.Flag == isPaused:
		return "is paused"
	case q.Flag == isBehind:
		return "is " + span(q.Wait) + " behind"
	case q.Flag == hasNoWorker:
		return "has no workers"
	case q.Flag == hasBusyWorkers:
		return "waits for busy workers"
	case q.Flag == hasMuteWorkers:
		return "has workers that ask for no jobs"
	case q.Flag == isHung:
		return "has " + count(q.Hung.Count, "hung job")
	case q.Dead > 0 && q.FailingSinceMs == 0:
		return "has " + count(q.Dead, "dead letter")
	}
	return "has failing jobs"
}

// stage is a part of the life line.
type stage struct{ Name, Number, Unit, Note, Tone, Link string }

// Life returns the life line. Its links filter the messages of a queue, or sort the list of all queues.
func (q *queue) Life() []stage {
	all := q.samples(history.MaxMinutes)
	during := " in " + span(q.page.Now.Sub(all[0].Start).Truncate(time.Minute)+time.Minute)
	life := []stage{
		{Name: "sent", Number: rate(q.In), Unit: "/s", Note: short(all.sum(sent)) + during},
		{Name: "delayed", Number: number(q.Delayed), Note: "for a retry or for later"},
		{Name: "ready", Number: number(q.Ready), Note: "no backlog"},
		{Name: "leased", Number: number(q.Leased), Note: plural(q.Idle, "worker is idle", "workers are idle")},
		{Name: "done", Number: rate(q.Out), Unit: "/s", Note: short(all.sum(deleted)) + during},
		{Name: "dead", Number: number(q.Dead), Note: number(q.Died) + " in the last minute"},
	}
	if q.workers != nil {
		life[3].Note = q.workers.note(q.Idle)
	}
	if q.Waiting > 0 {
		life[1].Note = plural(q.Waiting, "waits", "wait") + " between steps"
	}
	if q.PendingNotices > 0 {
		life[5].Note = plural(q.PendingNotices, "notice waits", "notices wait")
	}
	if q.Ready > 0 {
		life[2].Note = "oldest waits " + span(q.Wait)
	}
	if q.IsLimited {
		life[2].Note = "waits for a rate"
	}
	if q.waitsForLimiter() {
		life[2].Note = "waits for its limiter"
	}
	if q.IsLate {
		life[2].Tone = "warn"
	}
	if median := cmp.Or(all[max(0, len(all)-2)].RunP50, all[len(all)-1].RunP50); q.Name != "" && median > 0 {
		life[4].Note = "median " + milliseconds(float64(median))
	}
	if q.Died >= 0.5 {
		life[5].Tone = "bad"
	}
	for i, s := range life {
		switch {
		case q.Name == "":
			life[i].Link = link("/queues", "sort", s.Name)
		case s.Unit != "":
			life[i].Link = q.Link("/metrics")
		default:
			life[i].Link = q.Link("", "q", "state:"+s.Name)
		}
	}
	return life
}

// FlagLink returns the address of what is behind the flag, or "" if the queue's page shows that best.
func (q *queue) FlagLink() string {
	switch {
	case q.Flag == isHung:
		return q.Link("", "q", "state:leased", "q", "since-before:"+strconv.Itoa(int(q.Hung.AfterS/60))+"m")
	case q.Flag == isFailing && q.FailingSinceMs != 0:
		return q.Link("", "q", "attempts:2")
	case q.Flag == isFailing && q.Dead > 0, q.Flag == hasDead:
		return link("/dead-letters", "q", "queue:"+q.Name)
	case q.Flag == isFailing:
		return q.Link("", "q", "attempts:1")
	case q.Flag == hasBusyWorkers:
		return link("/queue", "name", q.BusyWith()[0], "q", "state:leased")
	case q.Flag == hasMuteWorkers, q.Flag == hasNoWorker:
		return q.Link("/workers")
	case q.Flag == awaitsLimiter:
		return q.LimiterLink()
	}
	return ""
}

func (q *queue) hungText() string {
	return fmt.Sprintf("%s neither reported progress nor saved a step for more than %s. The longest has been silent for %s.",
		plural(q.Hung.Count, "running job has", "running jobs have"), span(time.Duration(q.Hung.AfterS)*time.Second),
		span(q.page.Since(q.Hung.SinceMs)))
}

// connected returns the worker processes that subscribe to the queue.
func (q *queue) connected() []*cluster.Process {
	p := q.page
	if p.processesByQueue == nil {
		p.processesByQueue = map[string][]*cluster.Process{}
		for _, one := range p.processes().Processes {
			for _, served := range one.Queues {
				p.processesByQueue[served.Name] = append(p.processesByQueue[served.Name], one)
			}
		}
	}
	return p.processesByQueue[q.Name]
}

// BusyWith returns the other queues whose jobs the workers of this queue run, the one with the most jobs first.
func (q *queue) BusyWith() (names []string) {
	running := map[string]int64{}
	for _, one := range q.connected() {
		for _, other := range one.Queues {
			if other.Name == q.Name || other.Running == 0 {
				continue
			}
			if running[other.Name] == 0 {
				names = append(names, other.Name)
			}
			running[other.Name] += other.Running
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return int(running[b] - running[a]) })
	return names
}

// BusyText says why the connected workers of a starved queue take no jobs. It is empty for other queues.
func (q *queue) BusyText() string {
	if q.Flag == hasMuteWorkers {
		return "Its workers are connected, but ask for no jobs. They may be frozen, or work for a queue that you cannot see."
	} else if q.Flag != hasBusyWorkers {
		return ""
	}
	names := q.BusyWith()
	if len(names) > 3 {
		names = append(names[:2], count(len(names)-2, "other queue"))
	}
	return "Its workers are busy with " + list(names, "and") + "."
}
