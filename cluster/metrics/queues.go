package metrics

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

const (
	// MaxQueueSeries limits the queues with their own series. The others are added up, because a
	// monitoring system stores all names forever. See chooseQueues.
	MaxQueueSeries = 1_000
	// OtherQueues is the name in the series that add up the queues without their own.
	OtherQueues = "_other"

	queuePage = 1_000 // queues per read
)

// QueueCollector reads the metrics of queues and quotas from a node's copy of the state. Only the
// leader knows the long polls and the tasks.
type QueueCollector struct {
	Standby     bool
	Replica     func() *replica.Replica // returns nil until the node is a member
	HasCaughtUp func() bool             // reports whether the node has reached the leader since its start
	Wall        func() time.Time        // returns the time of this machine's clock
	Match       func(queue string) bool // nil: all queues, and the quotas

	counters queueCounters
}

var (
	descQueueMessages  = queueDescs.add("queue_messages", "Messages in the queue by state: delayed, ready, leased or dead.", "queue", "state")
	descQueueOldest    = queueDescs.add("queue_oldest_message_age_seconds", "Time since the oldest ready message was first ready, or 0 if there is none.", "queue")
	descQueueMaxLength = queueDescs.add("queue_max_length", "Maximum number of messages in the queue.", "queue")
	descQueueLongPolls = queueDescs.add("queue_long_polls", "Long polls that are waiting for messages. Leader only.", "queue")
	descQueuePaused    = queueDescs.add("queue_paused", "1 if an operator has paused the queue, otherwise 0.", "queue")
	descQueueExpired   = queueDescs.add("queue_expired_messages_total", "Messages deleted at the end of their retention.", "queue")
	descQueueFinished  = queueDescs.add("queue_finished_jobs", "Finished jobs that the queue keeps.", "queue")
	descQueueWaiting   = queueDescs.add("queue_waiting_jobs", "Delayed jobs that wait for a time, a signal or their children.", "queue")
	descQueueTrimmed   = queueDescs.add("queue_trimmed_jobs_total", "Finished jobs removed before their time, because of max_finished, a quota or low disks.", "queue")
	descQueueTaskIdle  = queueDescs.add("queue_task_idle_seconds", "Time since the running task of the queue made progress. Leader only.", "queue")
	descQueueSchedules = queueDescs.add("queue_schedules_failing", "Schedules of the queue that could not send their last message. Missing if there are none.", "queue")
	descQueueSkipping  = queueDescs.add("queue_schedules_skipping", "Schedules of the queue whose last message was dropped as a duplicate, by cause: job or window. Missing if there are none.", "queue", "cause")
	descQueuePublished = queueDescs.add("queue_published_messages_total", "Messages that the topic has accepted. Topics only.", "queue")
	descQueueUnheard   = queueDescs.add("queue_unheard_messages_total", "Published messages that found no subscriber. Topics only.", "queue")
	descQueueMissed    = queueDescs.add("queue_missed_messages_total", "Messages that a subscriber could not take. A topic counts those of its temporary subscribers.", "queue")

	descQueueDueSchedule = queueDescs.add("queue_oldest_due_schedule_age_seconds",
		"Time for which the oldest due customer schedule has waited, or 0. Missing for a queue without customer schedules. _other shows the longest.", "queue")

	descQueueRolledBack = queueDescs.add("queue_rolled_back_jobs_total", "Jobs that were cancelled by a rollback, which sends their compensations.", "queue")

	descQueuePauseEnd     = queueDescs.add("queue_pause_end_timestamp_seconds", "End of the pause that a job has asked for, or 0. _other shows the latest.", "queue")
	descQueuePausedGroups = queueDescs.add("queue_paused_groups", "Groups that jobs have paused.", "queue")

	descQueuePendingNotices = queueDescs.add("queue_pending_notices", "Notices of deaths that wait because the queue in on_dead is full or missing.", "queue")
	descQueueDroppedNotices = queueDescs.add("queue_dropped_notices_total", "Notices of deaths that were dropped because too many were waiting.", "queue")

	descQueueBytes   = queueDescs.add("queue_bytes", "Uncompressed bytes of the queue's jobs by state: open or finished.", "queue", "state")
	descQueueDemand  = queueDescs.add("queue_demand", "Jobs that workers could run now: leased ones, and ready ones within the limits.", "queue")
	descQueueStalled = queueDescs.add("queue_stalled", "1 if a quota lets the queue run only one job at a time, otherwise 0.", "queue")

	descQueueHeldBack = queueDescs.add("queue_held_back_jobs", "Ready jobs that a quota does not let begin yet.", "queue")
	descQueueBlocked  = queueDescs.add("queue_blocked",
		"1 if a job waits because full_queue is at a limit, otherwise missing. _other shows one of its queues.",
		"queue", "full_queue", "limit", "prefix")

	descQueueDone       = queueDescs.add("queue_done_jobs_total", "Jobs that workers have completed. Each node counts those of the whole cluster.", "queue")
	descQueueFailed     = queueDescs.add("queue_failed_attempts_total", "Attempts that ended with an error or an expired lease.", "queue")
	descQueueRunTime    = queueDescs.add("queue_run_seconds_total", "Time that the successful attempts of the completed jobs took.", "queue")
	descQueueNoProgress = queueDescs.add("queue_no_progress_seconds",
		"Longest time for which a leased job has neither reported progress nor saved a step, or 0. Renewing a lease is no progress.", "queue")
	descQueueFailing = queueDescs.add("queue_failing_seconds",
		"Time for which retries have failed and no job has succeeded, or 0. It needs three failed retries, and an open job that has had one.", "queue")

	descLimiterJobs    = queueDescs.add("queue_limiter_jobs", "Jobs of all members of the limiter by state: ready or leased. Limiters only.", "queue", "state")
	descLimiterAtLimit = queueDescs.add("queue_limiter_at_limit",
		"1 if the limiter is paused, at max_leased or at a rate, otherwise 0. Limiters only.", "queue")
	descQueueWaitsForLimiter = queueDescs.add("queue_waits_for_limiter",
		"1 if ready jobs of the queue wait for its limiter, otherwise 0. Members only.", "queue", "limiter")
)

// queueSum holds the values of one queue or the sum of several.
type queueSum struct {
	delayed, ready, leased, dead, maxLength, longPolls, finished, waiting uint64

	pendingNotices uint64
	hasNotices     bool

	openBytes, finishedBytes int64
	demand, heldBack         uint64
	isStalled                bool
	blockedBy                *fsmpb.Blocker
	pauseEndMs               int64
	pausedGroups             uint64
	firstScheduleMs          int64 // 0: none
}

func (s *queueSum) add(q *fsmpb.QueueInfo, longPolls int, clusterPaused bool) {
	s.openBytes += q.GetOpenBytes()
	s.finishedBytes += q.GetFinishedBytes()
	s.demand += query.Demand(q, clusterPaused)
	s.isStalled = s.isStalled || q.GetStalled()
	s.blockedBy = cmp.Or(s.blockedBy, q.GetBlockedBy())
	s.heldBack += q.GetHeldBack()
	s.pauseEndMs = max(s.pauseEndMs, q.GetPause().GetUntilMs())
	s.pausedGroups += q.GetPausedGroups()
	if ms := q.GetFirstScheduleMs(); ms != 0 {
		s.firstScheduleMs = min(ms, cmp.Or(s.firstScheduleMs, ms))
	}
	s.ready += q.GetReady()
	s.leased += q.GetLeased()
	s.delayed += q.GetDelayed()
	s.dead += q.GetDead()
	s.maxLength += q.GetSettings().GetMaxLength()
	s.longPolls += uint64(longPolls)
	s.finished += q.GetFinished()
	s.waiting += q.GetWaiting()
	s.pendingNotices += q.GetPendingNotices()
	s.hasNotices = s.hasNotices || hasNotices(q)
}

// Describe implements prometheus.Collector.
func (c *QueueCollector) Describe(out chan<- *prometheus.Desc) { queueDescs.describe(out) }

// Collect implements prometheus.Collector.
func (c *QueueCollector) Collect(out chan<- prometheus.Metric) {
	r := c.Replica()
	// Old numbers would cause alerts. A standby can lag, and after a crash a node begins with the state of its last flush.
	if r == nil || c.Standby || !c.HasCaughtUp() && r.Leadership() == nil {
		return
	}
	c.counters.beginScrape()
	defer c.counters.endScrape()
	var waiting map[string]int
	leads := false
	if l := r.Leadership(); l != nil {
		waiting, leads = l.LongPolls(), true
		for queue, idle := range l.TasksWithoutProgress() {
			if c.Match == nil || c.Match(queue) {
				gauge(out, descQueueTaskIdle, idle.Seconds(), queue)
			}
		}
	}
	for queue, failing := range r.FSM().FailingSchedules() {
		if c.Match == nil || c.Match(queue) {
			gauge(out, descQueueSchedules, float64(failing), queue)
		}
	}
	if c.Match == nil {
		showQuotas(out, r.FSM().Quotas())
	}
	empty := queueSum{}
	others, summed, paused := empty, 0, r.FSM().Paused()
	v := r.FSM().View()
	defer v.Close()
	for skip, count := range v.SkippingSchedules() {
		if c.Match == nil || c.Match(skip.Queue) {
			gauge(out, descQueueSkipping, float64(count), skip.Queue, skip.Cause)
		}
	}
	var shown []*fsmpb.QueueInfo
	c.chooseQueues(v, func(q *fsmpb.QueueInfo) {
		s := empty
		s.add(q, waiting[q.GetName()], paused)
		c.counters.show(out, q, r.FSM().History())
		c.show(out, q.GetName(), s, leads)
		shown = append(shown, q)
		gauge(out, descQueueOldest, c.age(v, q), q.GetName())
		gauge(out, descQueuePaused, float64(q.GetSettings().GetPaused()), q.GetName())
		showLimiter(out, q)
	}, func(q *fsmpb.QueueInfo) {
		others.add(q, waiting[q.GetName()], paused)
		c.counters.addToOthers(q, r.FSM().History())
		summed++
	})
	if summed > 0 {
		c.show(out, OtherQueues, others, leads)
	}
	if summed > 0 && c.Match == nil { // a collector for a pattern serves one scrape, so it sees no increase
		c.counters.showOthers(out)
	}
	now := r.Now()
	silences := v.Silences(shown, now)
	r.FSM().AddTrouble(shown, now)
	for _, q := range shown {
		gauge(out, descQueueNoProgress, silences[q.Name].Seconds(), q.Name)
		gauge(out, descQueueFailing, secondsSince(q.FailingSinceMs, now), q.Name)
	}
}

func (c *QueueCollector) show(out chan<- prometheus.Metric, queue string, s queueSum, leads bool) {
	gauge(out, descQueueMessages, float64(s.ready), queue, "ready")
	gauge(out, descQueueMessages, float64(s.leased), queue, "leased")
	gauge(out, descQueueMessages, float64(s.delayed), queue, "delayed")
	gauge(out, descQueueMessages, float64(s.dead), queue, "dead")
	gauge(out, descQueueMaxLength, float64(s.maxLength), queue)
	gauge(out, descQueueFinished, float64(s.finished), queue)
	gauge(out, descQueueWaiting, float64(s.waiting), queue)
	gauge(out, descQueueDemand, float64(s.demand), queue)
	gauge(out, descQueueStalled, boolValue(s.isStalled), queue)
	gauge(out, descQueueHeldBack, float64(s.heldBack), queue)
	gauge(out, descQueuePauseEnd, float64(s.pauseEndMs)/1000, queue)
	gauge(out, descQueuePausedGroups, float64(s.pausedGroups), queue)
	if b := s.blockedBy; b != nil {
		gauge(out, descQueueBlocked, 1, queue, b.Queue, b.Limit, b.Quota)
	}
	gauge(out, descQueueBytes, float64(s.openBytes), queue, "open")
	gauge(out, descQueueBytes, float64(s.finishedBytes), queue, "finished")
	if s.firstScheduleMs != 0 {
		gauge(out, descQueueDueSchedule, secondsSince(s.firstScheduleMs, c.Wall()), queue)
	}
	if s.hasNotices {
		gauge(out, descQueuePendingNotices, float64(s.pendingNotices), queue)
	}
	if leads {
		gauge(out, descQueueLongPolls, float64(s.longPolls), queue)
	}
}

// age returns the age in seconds of the oldest ready message.
func (c *QueueCollector) age(v *query.View, q *fsmpb.QueueInfo) float64 {
	if q.GetReady()+q.GetLeased()+q.GetDelayed()+q.GetDead() == 0 {
		return 0
	}
	return secondsSince(v.Queue(q.GetName()).GetOldestMs(), c.Wall())
}

// secondsSince returns the age of a time, or 0 if ms is 0.
func secondsSince(ms int64, now time.Time) float64 {
	if ms == 0 {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(ms)).Seconds())
}

// chooseQueues passes each matching queue either to show, if it gets its own series, or to sum.
// The first MaxQueueSeries by name get series. So do as many of the oldest, because otherwise one
// team's new queues could switch off the alerts of all teams that follow in the alphabet.
func (c *QueueCollector) chooseQueues(v *query.View, show, sum func(*fsmpb.QueueInfo)) {
	var oldest []*fsmpb.QueueInfo
	shown := map[string]bool{}
	passOn := func(queues []*fsmpb.QueueInfo, to func(*fsmpb.QueueInfo)) {
		for _, q := range queues {
			if !shown[q.Name] {
				to(q)
			}
		}
	}
	for after, more := "", true; more; {
		var page []*fsmpb.QueueInfo
		page, more = v.Queues(&fsmpb.ListQueues{After: after, Limit: queuePage})
		for _, q := range page {
			after = q.Name
			switch {
			case c.Match != nil && !c.Match(q.Name):
				continue
			case q.Name == OtherQueues: // queues may have this name too
				sum(q)
				continue
			case len(shown) < MaxQueueSeries:
				shown[q.Name] = true
				show(q)
			}
			oldest = append(oldest, q)
		}
		if len(oldest) > MaxQueueSeries {
			slices.SortFunc(oldest, func(a, b *fsmpb.QueueInfo) int {
				return cmp.Or(cmp.Compare(a.CreatedMs, b.CreatedMs), cmp.Compare(a.Name, b.Name))
			})
			passOn(oldest[MaxQueueSeries:], sum)
			oldest = oldest[:MaxQueueSeries]
		}
	}
	passOn(oldest, show)
}

// showLimiter adds the series that only limiters and their members have.
func showLimiter(out chan<- prometheus.Metric, q *fsmpb.QueueInfo) {
	state := q.GetLimiter()
	if q.GetSettings().GetLimiter() != 0 {
		gauge(out, descLimiterJobs, float64(state.GetReady()), q.Name, "ready")
		gauge(out, descLimiterJobs, float64(state.GetLeased()), q.Name, "leased")
		gauge(out, descLimiterAtLimit, boolValue(state.GetLimit() != ""), q.Name)
	}
	if limiter := q.GetSettings().GetLimitedBy(); limiter != "" {
		waits := state.GetLimit() != "" || state.GetWaitingGroups() > 0
		gauge(out, descQueueWaitsForLimiter, boolValue(waits), q.Name, limiter)
	}
}
