package console

import (
	"math"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/fsm/setting"
)

const (
	// rateSample is the number of groups from which a page concludes that a queue only waits for the rates of its groups.
	rateSample = 100
	// nearlyAll is the part of a rate from which a queue counts as using it up. The history is not exact to the second.
	nearlyAll = 0.9
)

// attempted counts the deliveries that have ended.
func attempted(s *history.Sample) uint32 { return s.Deleted + s.Failed }

func (q *queue) period() time.Duration {
	return time.Duration(setting.Named("rate_period").Of(q.Settings)) * time.Second
}

// waitsForRate reports whether a rate, and not a lack of workers, is why the ready messages wait.
func (q *queue) waitsForRate() bool {
	if q.Ready == 0 || q.Wait <= noWorkerAfter && q.Name != q.page.Query.Get("name") { // spares the query for most queues
		return false
	}
	return q.isAtRate() || q.Settings.GetMaxPerPeriodPerGroup() > 0 && q.groupsAreAtRate()
}

// isAtRate infers whether the whole queue has used up a rate, because the cluster does not report it. Either workers wait and
// nothing else holds the messages back, or the history has as many deliveries as the rate allows.
func (q *queue) isAtRate() bool {
	s := q.Settings
	if s.GetMaxPerSecond() == 0 && s.GetMaxPerPeriod() == 0 {
		return false
	}
	hasOtherLimit := s.Fifo != 0 || s.MaxLeasedPerGroup > 0 && q.Leased > 0 || q.Leased >= uint64(s.MaxLeased)
	return q.Idle > 0 && !hasOtherLimit || q.hasUsed(s.MaxPerSecond, time.Second) || q.hasUsed(s.MaxPerPeriod, q.period())
}

func (q *queue) hasUsed(limit uint32, period time.Duration) bool {
	if limit == 0 {
		return false
	}
	recent := q.samples(int(math.Ceil(period.Minutes())) + 1)
	ended, periods := recent.sum(attempted), 1.0
	if period < time.Minute {
		var seconds float64
		ended, seconds = recent.lastMinute(attempted)
		periods = max(1, math.Floor(seconds/period.Seconds()))
	}
	return ended+float64(q.Leased) >= nearlyAll*float64(limit)*periods
}

// groupsAreAtRate reports whether some groups are at their rate, and no other group has waited for long.
func (q *queue) groupsAreAtRate() (some bool) {
	for _, g := range q.sampleGroups() {
		switch {
		case g.Ready == 0, g.Pause != nil:
		case g.LimitedUntilMs != 0:
			some = true
		case q.page.Since(g.OldestMs) > noWorkerAfter && g.Leased == 0:
			return false
		}
	}
	return some
}

// unpausedWait returns the longest wait among the ready messages that no job has paused.
func (q *queue) unpausedWait() (wait time.Duration) {
	switch {
	case q.Pause != nil, q.PausedReady == q.Ready:
		return 0
	case q.PausedReady == 0, q.Wait <= noWorkerAfter:
		return q.Wait
	}
	for _, g := range q.sampleGroups() {
		if g.Ready > 0 && g.Pause == nil {
			wait = max(wait, q.page.Since(g.OldestMs))
		}
	}
	return wait
}

func (q *queue) sampleGroups() []*fsmpb.GroupInfo {
	query := &fsmpb.Query_ListGroups{ListGroups: &fsmpb.ListGroups{Queue: q.Name, Limit: rateSample}}
	found, _ := q.page.read(&fsmpb.Query{Op: query}) // an error only makes the flag less exact
	return found.GetGroups().GetGroups()
}

// Per returns a limit with the period of the queue, such as "100 per minute".
func (q *queue) Per(limit uint32) string {
	period := q.period()
	if word, ok := map[time.Duration]string{time.Second: "second", time.Minute: "minute", time.Hour: "hour", day: "day"}[period]; ok {
		return number(limit) + " per " + word
	}
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{time.Hour, " h"}, {time.Minute, " min"}} {
		if period%unit.length == 0 {
			return number(limit) + " in " + number(period/unit.length) + unit.name
		}
	}
	return number(limit) + " in " + number(period.Seconds()) + " s"
}

// Rates returns a sentence about the rates of the queue, or an empty text.
func (q *queue) Rates() string {
	var rates []string
	if limit := q.Settings.GetMaxPerSecond(); limit > 0 {
		rates = append(rates, number(limit)+" per second")
	}
	if limit := q.Settings.GetMaxPerPeriod(); limit > 0 {
		rates = append(rates, q.Per(limit))
	}
	if limit := q.Settings.GetMaxPerPeriodPerGroup(); limit > 0 {
		rates = append(rates, q.Per(limit)+" for each group")
	}
	if len(rates) == 0 {
		return ""
	}
	return "The queue delivers at most " + strings.Join(rates, ", and ") + "."
}
