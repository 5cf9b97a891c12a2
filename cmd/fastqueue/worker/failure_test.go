package worker

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// postTrial is a queue whose first jobs, or all jobs for some time, fail in one way.
type postTrial struct {
	status       int
	takes, down  time.Duration // of a failing request, and of the outage
	bad, healthy int
	maxAttempts  int64
	isFIFO       bool
}

type postTotals struct {
	dead, failures, reasons int
	lastSuccess             time.Duration
}

// run works for up to two hours of virtual time, always on the first job that is ready.
func (c postTrial) run() (got postTotals) {
	type job struct {
		id, attempts int
		readyAt      time.Time
	}
	var left []*job
	for id := range c.bad + c.healthy {
		left = append(left, &job{id: id})
	}
	p, start := poster{log: func(string) {}}, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for now := start; len(left) > 0 && now.Sub(start) < 2*time.Hour; now = now.Add(250 * time.Millisecond) {
		i := slices.IndexFunc(left, func(j *job) bool { return !j.readyAt.After(now) })
		if i < 0 || c.isFIFO && i > 0 || p.outage.slots(now, 1) == 0 {
			continue
		}
		j := left[i]
		d := &client.Delivery{MessageID: strconv.Itoa(j.id), SystemAttributes: map[string]string{"ApproximateReceiveCount": strconv.Itoa(j.attempts + 1)}}
		if j.id >= c.bad && now.Sub(start) >= c.down {
			p.succeeded(d, now, now)
			left, got.lastSuccess = slices.Delete(left, i, i+1), now.Sub(start)
			continue
		}
		f := postFailure{status: c.status, began: now, ended: now.Add(c.takes)}
		now = f.ended
		q := client.QueueDetails{Queue: client.Queue{Name: "jobs"}, MaxAttempts: c.maxAttempts, FIFO: c.isFIFO, RetryDelay: 5, MaxRetryDelay: 300}
		for _, other := range left {
			if other != j && !other.readyAt.After(now) {
				q.Ready++
			}
		}
		v := p.failed(d, f)
		got.failures++
		if j.readyAt = now.Add(v.delay); f.usesAttempt(v, &q, j.attempts+1) {
			j.attempts++
			got.reasons++
			if j.readyAt = now.Add(max(v.delay, retryDelayOf(&q, j.attempts))); int64(j.attempts) == c.maxAttempts {
				left, got.dead = slices.Delete(left, i, i+1), got.dead+1
			}
		}
	}
	return got
}

func TestPostedJobsThatMayHaveRunEnd(t *testing.T) {
	for status, takes := range map[int]time.Duration{statusBroken: 0, 504: 0, 520: 0, 524: 100 * time.Second, 502: 2 * time.Second, 503: 30 * time.Second} {
		for bad, runs := range map[int]int{1: 4, 3: 10} {
			if got := (postTrial{status: status, takes: takes, bad: bad, maxAttempts: 2}).run(); got.dead != bad || got.failures > bad*runs {
				t.Errorf("%d jobs with status %d: %+v", bad, status, got)
			}
		}
		if got := (postTrial{status: status, takes: takes, bad: 1}).run(); got.reasons != got.failures {
			t.Errorf("status %d without max_attempts: %+v", status, got)
		}
	}
	for status, dead := range map[int]int{502: 1, 429: 0, 503: 0, 521: 0} {
		if got := (postTrial{status: status, bad: 1, maxAttempts: 1}).run(); got.dead != dead {
			t.Errorf("status %d at once: %+v", status, got)
		}
	}
}

func TestPostOutageKillsNoBacklog(t *testing.T) {
	trials := []postTrial{
		{status: 504, takes: time.Minute, down: time.Hour, healthy: 20, maxAttempts: 1},
		{status: 504, down: 9 * time.Minute, healthy: 2, maxAttempts: 1},
		{status: 504, down: 9 * time.Minute, healthy: 20, maxAttempts: 1, isFIFO: true},
	}
	for _, status := range []int{statusBroken, 502, 504, 521, 522, 524, 530} {
		trials = append(trials, postTrial{status: status, down: time.Hour, healthy: 10, maxAttempts: 1})
	}
	for _, status := range []int{statusTimeLimit, 302, 401, 404, 500} {
		trials = append(trials, postTrial{status: status, down: 9 * time.Minute, healthy: 50, maxAttempts: 2})
	}
	for _, c := range trials {
		if got := c.run(); got.dead > 0 || got.lastSuccess < c.down || got.lastSuccess > c.down+aloneTime {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestPostBrakeLetsBadJobsDieAndOthersRun(t *testing.T) {
	for c, within := range map[postTrial][2]time.Duration{
		{status: 500, bad: 50, maxAttempts: 1}:             {0, 0},
		{status: 500, bad: 50, healthy: 1, maxAttempts: 1}: {40 * time.Second, 2 * time.Minute},
		{status: 422, bad: 50, healthy: 1, maxAttempts: 1}: {time.Second, 13 * time.Second},
	} {
		if got := c.run(); got.dead != c.bad || got.lastSuccess < within[0] || got.lastSuccess > within[1] {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestJobWithOneAttemptReachesItsHandlerOnce(t *testing.T) {
	for _, status := range []int{statusTimeLimit, 400, 408, 410, 500, 501} {
		got := postTrial{status: status, bad: 25, maxAttempts: 1}.run()
		if got.failures != 25 || got.dead != 25 {
			t.Errorf("status %d: %+v, want 25 posts and 25 dead jobs", status, got)
		}
	}
	for _, status := range []int{302, 401, 403, 404, 405} {
		got := postTrial{status: status, down: 9 * time.Minute, healthy: 25, maxAttempts: 1}.run()
		if got.dead >= smallestBacklog {
			t.Errorf("status %d has made the backlog dead: %+v", status, got)
		}
	}
}
