package cluster

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const (
	// maxQueueSeries limits the queues with their own series. The others are added up, because a
	// monitoring system stores all names forever.
	maxQueueSeries = 1_000
	otherQueues    = "_other"
	queuePage      = 1_000 // queues per read
)

// queueCollector reads the queue metrics from this node's copy of the state. Only the leader knows
// the long polls and the tasks.
type queueCollector struct {
	n     *Node
	match func(queue string) bool // nil: all

	messages, oldest, maxLength, longPolls, taskIdle, paused, expired, schedules *prometheus.Desc
	finished, trimmed, waiting, published, unheard, missed                       *prometheus.Desc
}

func newQueueCollector(n *Node, match func(string) bool) *queueCollector {
	return &queueCollector{
		n: n, match: match,
		messages:  desc("queue_messages", "Messages in the queue by state: delayed, ready, leased or dead.", "queue", "state"),
		oldest:    desc("queue_oldest_message_age_seconds", "Time since the oldest ready message was first ready, or 0 if there is none.", "queue"),
		maxLength: desc("queue_max_length", "Maximum number of messages in the queue.", "queue"),
		longPolls: desc("queue_long_polls", "Long polls that are waiting for messages. Leader only.", "queue"),
		paused:    desc("queue_paused", "1 if the queue is paused, otherwise 0.", "queue"),
		expired:   desc("queue_expired_messages_total", "Messages deleted at the end of their retention.", "queue"),
		finished:  desc("queue_finished_jobs", "Finished jobs that the queue keeps.", "queue"),
		waiting:   desc("queue_waiting_jobs", "Delayed jobs that wait for a time, a signal or their children.", "queue"),
		trimmed:   desc("queue_trimmed_jobs_total", "Finished jobs removed before their time, because of max_finished or low disks.", "queue"),
		taskIdle:  desc("queue_task_idle_seconds", "Time since the running task of the queue made progress. Leader only.", "queue"),
		schedules: desc("queue_schedules_failing", "Schedules of the queue that could not send their last message. Missing if there are none.", "queue"),
		published: desc("queue_published_messages_total", "Messages that the topic has accepted. Topics only.", "queue"),
		unheard:   desc("queue_unheard_messages_total", "Published messages that found no subscriber. Topics only.", "queue"),
		missed:    desc("queue_missed_messages_total", "Messages that a subscriber could not take. A topic counts those of its temporary subscribers.", "queue"),
	}
}

// QueueMetrics returns the metrics of the queues whose names match. The limit on series applies to
// them only, so every queue can be monitored.
func (n *Node) QueueMetrics(match func(queue string) bool) prometheus.Collector {
	return newQueueCollector(n, match)
}

// Describe implements prometheus.Collector.
func (c *queueCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.messages, c.oldest, c.maxLength, c.longPolls, c.taskIdle, c.paused, c.expired, c.schedules, c.finished, c.trimmed, c.waiting,
		c.published, c.unheard, c.missed,
	} {
		out <- d
	}
}

// queueSum holds the values of one queue or the sum of several.
type queueSum struct {
	delayed, ready, leased, dead, maxLength, longPolls, expired, finished, trimmed, waiting uint64

	published, unheard, missed uint64
	hasTopic, hasSubscriber    bool
}

func (s *queueSum) add(q *fsmpb.QueueInfo, longPolls int) {
	s.ready += q.GetReady()
	s.leased += q.GetLeased()
	s.delayed += q.GetDelayed()
	s.dead += q.GetDead()
	s.maxLength += q.GetSettings().GetMaxLength()
	s.longPolls += uint64(longPolls)
	s.expired += q.GetExpired()
	s.finished += q.GetFinished()
	s.trimmed += q.GetTrimmed()
	s.waiting += q.GetWaiting()
	s.published += q.GetTopics().GetPublished()
	s.unheard += q.GetTopics().GetUnheard()
	s.missed += q.GetTopics().GetMissed()
	s.hasTopic = s.hasTopic || q.GetSettings().GetTopic() != 0
	s.hasSubscriber = s.hasSubscriber || len(q.GetSettings().GetTopics()) > 0
}

// Collect implements prometheus.Collector.
func (c *queueCollector) Collect(out chan<- prometheus.Metric) {
	r := c.n.replica.Load()
	if r == nil || c.n.config.Standby { // the old numbers of a standby that lags would cause alerts
		return
	}
	var waiting map[string]int
	leads := false
	if l := r.Leadership(); l != nil {
		waiting, leads = l.LongPolls(), true
		for queue, idle := range l.TasksWithoutProgress() {
			if c.match == nil || c.match(queue) {
				gauge(out, c.taskIdle, idle.Seconds(), queue)
			}
		}
	}
	for queue, failing := range r.FSM().FailingSchedules() {
		if c.match == nil || c.match(queue) {
			gauge(out, c.schedules, float64(failing), queue)
		}
	}
	v := r.FSM().View()
	defer v.Close()
	shown, summed := 0, 0
	var others queueSum
	after, more := "", true
	for more {
		var page []*fsmpb.QueueInfo
		page, more = v.Queues(&fsmpb.ListQueues{After: after, Limit: queuePage})
		for _, q := range page {
			after = q.GetName()
			switch {
			case c.match != nil && !c.match(q.GetName()):
			case shown < maxQueueSeries && q.GetName() != otherQueues: // queues may have this name too
				var s queueSum
				s.add(q, waiting[q.GetName()])
				c.show(out, q.GetName(), s, leads)
				gauge(out, c.oldest, c.age(v, q), q.GetName())
				gauge(out, c.paused, float64(q.GetSettings().GetPaused()), q.GetName())
				shown++
			default:
				others.add(q, waiting[q.GetName()])
				summed++
			}
		}
	}
	if summed > 0 {
		c.show(out, otherQueues, others, leads)
	}
}

func (c *queueCollector) show(out chan<- prometheus.Metric, queue string, s queueSum, leads bool) {
	gauge(out, c.messages, float64(s.ready), queue, "ready")
	gauge(out, c.messages, float64(s.leased), queue, "leased")
	gauge(out, c.messages, float64(s.delayed), queue, "delayed")
	gauge(out, c.messages, float64(s.dead), queue, "dead")
	gauge(out, c.maxLength, float64(s.maxLength), queue)
	out <- prometheus.MustNewConstMetric(c.expired, prometheus.CounterValue, float64(s.expired), queue)
	gauge(out, c.finished, float64(s.finished), queue)
	gauge(out, c.waiting, float64(s.waiting), queue)
	out <- prometheus.MustNewConstMetric(c.trimmed, prometheus.CounterValue, float64(s.trimmed), queue)
	if s.hasTopic {
		out <- prometheus.MustNewConstMetric(c.published, prometheus.CounterValue, float64(s.published), queue)
		out <- prometheus.MustNewConstMetric(c.unheard, prometheus.CounterValue, float64(s.unheard), queue)
	}
	if s.hasTopic || s.hasSubscriber || s.missed > 0 { // from 0, so that an alert sees the first increase
		out <- prometheus.MustNewConstMetric(c.missed, prometheus.CounterValue, float64(s.missed), queue)
	}
	if leads {
		gauge(out, c.longPolls, float64(s.longPolls), queue)
	}
}

// age returns the age in seconds of the oldest ready message.
func (c *queueCollector) age(v *fsm.View, q *fsmpb.QueueInfo) float64 {
	if q.GetReady()+q.GetLeased()+q.GetDelayed()+q.GetDead() == 0 {
		return 0
	}
	oldest := v.Queue(q.GetName()).GetOldestMs()
	if oldest == 0 {
		return 0
	}
	return max(0, c.n.config.Wall().Sub(time.UnixMilli(oldest)).Seconds())
}
