package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// queueCounters reports the counters of queues. A plain sum for OtherQueues would fall when a queue
// leaves it, and Prometheus would then count the whole rest again. So those counters start at 0,
// and grow by what their queues have counted since the previous scrape.
type queueCounters struct {
	mu                sync.Mutex               // held during a scrape, so that no scrape sees an older state than the previous one
	previous, current map[queueCounter]float64 // the values above 0 at a scrape; previous is nil at the first one
	others            map[*prometheus.Desc]float64
}

type queueCounter struct {
	queue string
	desc  *prometheus.Desc
}

func (c *queueCounters) beginScrape() {
	c.mu.Lock()
	c.current = map[queueCounter]float64{}
	if c.others == nil {
		c.others = map[*prometheus.Desc]float64{}
	}
}

func (c *queueCounters) endScrape() {
	c.previous = c.current
	c.mu.Unlock()
}

func (c *queueCounters) show(out chan<- prometheus.Metric, q *fsmpb.QueueInfo, h *history.History) {
	c.read(q, h, func(d *prometheus.Desc, value float64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, value, q.Name)
	})
}

func (c *queueCounters) addToOthers(q *fsmpb.QueueInfo, h *history.History) {
	c.read(q, h, func(d *prometheus.Desc, value float64) {
		if c.previous == nil {
			value = 0
		}
		c.others[d] += max(0, value-c.previous[queueCounter{q.Name, d}])
	})
}

func (c *queueCounters) showOthers(out chan<- prometheus.Metric) {
	for d, value := range c.others {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, value, OtherQueues)
	}
}

// read passes on each counter of a queue, and remembers it for the next scrape.
func (c *queueCounters) read(q *fsmpb.QueueInfo, h *history.History, use func(*prometheus.Desc, float64)) {
	counter := func(d *prometheus.Desc, value float64) {
		if value > 0 {
			c.current[queueCounter{q.Name, d}] = value
		}
		use(d, value)
	}
	attempts, topics, isTopic := h.Totals(q.Name), q.GetTopics(), q.GetSettings().GetTopic() != 0
	counter(descQueueExpired, float64(q.GetExpired()))
	counter(descQueueTrimmed, float64(q.GetTrimmed()))
	counter(descQueueRolledBack, float64(q.GetRolledBack()))
	counter(descQueueDone, float64(attempts.Done))
	counter(descQueueFailed, float64(attempts.Failed))
	counter(descQueueRunTime, float64(attempts.RunMS)/1000)
	if isTopic {
		counter(descQueuePublished, float64(topics.GetPublished()))
		counter(descQueueUnheard, float64(topics.GetUnheard()))
	}
	if isTopic || len(q.GetSettings().GetTopics()) > 0 || topics.GetMissed() > 0 { // from 0, so that an alert sees the first increase
		counter(descQueueMissed, float64(topics.GetMissed()))
	}
	if hasNotices(q) {
		counter(descQueueDroppedNotices, float64(q.GetDroppedNotices()))
	}
}

func hasNotices(q *fsmpb.QueueInfo) bool {
	return q.GetSettings().GetOnDead() != "" || q.GetDroppedNotices() > 0
}
