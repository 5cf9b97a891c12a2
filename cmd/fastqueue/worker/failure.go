package worker

import (
	"fmt"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// The statuses of requests without a response.
const (
	statusBroken    = -1 // the connection
	statusTimeLimit = -2
)

const (
	// A proxy responds with 502 at once if the application is down, and later if it crashes amid the job.
	lateBadGateway = time.Second
	// Some proxies respond with 503 after their timeout.
	lateUnavailable = 10 * time.Second

	// maxDoubtfulRuns is how often a job may have run before it can lose its last attempt without any evidence.
	maxDoubtfulRuns = 4
	// smallestBacklog is the number of jobs from which a common failure is taken for an outage.
	smallestBacklog = 10
)

// postFailure is a request that had a connection, but no status of 2xx.
type postFailure struct {
	status       int
	began, ended time.Time
	wait         time.Duration // of Retry-After, or 0
}

// isRejection reports whether a failure is usually about the application and not about the job. CDNs use 520 to 530 for that.
func (f postFailure) isRejection() bool {
	switch f.status {
	case statusBroken, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return f.status >= 520 && f.status <= 530
}

// mayHaveRun reports whether the application may have worked on a rejected job.
func (f postFailure) mayHaveRun() bool {
	switch f.status {
	case statusBroken, http.StatusGatewayTimeout, 520, 524: // the last two are a CDN's names for the first two
		return true
	case http.StatusBadGateway:
		return f.ended.Sub(f.began) >= lateBadGateway
	case http.StatusServiceUnavailable:
		return f.ended.Sub(f.began) >= lateUnavailable && f.wait == 0
	}
	return false
}

// isAboutBody reports whether a failure is that of its job, however many other jobs have it.
func (f postFailure) isAboutBody() bool {
	return f.status == http.StatusConflict || f.status == http.StatusRequestEntityTooLarge || f.status == http.StatusUnprocessableEntity
}

// hasReachedHandler reports whether the failure comes from the application's handler for the job,
// and not from its router, its login or a proxy.
func (f postFailure) hasReachedHandler() bool {
	switch f.status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed:
		return false
	}
	return f.status/100 != 3 && !f.isRejection()
}

// usesAttempt reports whether a failure counts as an attempt, which also stores its reason. q is empty if no node has responded.
func (f postFailure) usesAttempt(v verdict, q *client.QueueDetails, attempt int) bool {
	switch {
	case v.counts, v.isAlone && (q.FIFO || f.status == http.StatusBadGateway && q.Ready == 0):
		return true
	case q.MaxAttempts == 1 && f.hasReachedHandler(): // the user has asked for a single run
		return true
	case q.Name == "", f.isRejection() && !f.mayHaveRun():
		return false
	case int64(attempt) < q.MaxAttempts || q.MaxAttempts == 0: // the job survives it
		return true
	}
	// A job that always times out looks like an outage. So it ends only if no backlog could die after it.
	affected := int64(v.rejectedJobs) + q.Ready
	return v.runs >= maxDoubtfulRuns && (affected == 1 || affected < smallestBacklog && v.isOld)
}

// succeeded records a status of 2xx.
func (p *poster) succeeded(d *client.Delivery, began, now time.Time) {
	p.outage.responded(d.MessageID, began, now, true)
	p.streak.succeeded(began)
}

// failed records a failure, and pauses the worker if other jobs would probably fail, too.
func (p *poster) failed(d *client.Delivery, f postFailure) verdict {
	if f.isRejection() {
		return p.outage.rejected(d.MessageID, f)
	}
	var since time.Time
	var isNew bool
	if !f.isAboutBody() {
		since, isNew = p.streak.failed(d.MessageID, f.ended)
	}
	switch {
	case since.IsZero() && f.status != statusTimeLimit:
		p.outage.responded(d.MessageID, f.began, f.ended, false)
	case !since.IsZero() && isNew && d.ReceiveCount() <= 1: // pauses for retries would let bad jobs keep all others out
		p.outage.brake(f.began, f.ended)
		p.log(fmt.Sprintf("%d or more jobs in a row have failed, so the worker slows down until one succeeds", smallestBacklog))
	}
	if age := f.ended.Sub(since); !since.IsZero() && age < aloneTime {
		return verdict{delay: max(age, 2*firstOutagePause, f.wait).Round(time.Second)}
	}
	return verdict{counts: true, delay: f.wait}
}
