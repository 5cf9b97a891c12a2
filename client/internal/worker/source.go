package worker

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

const (
	aheadTime = 100 * time.Millisecond // a worker receives the messages that it can start within this time
	// maxBatch limits the jobs ahead, and the handles in a heartbeat.
	maxBatch = 1000
	// unsubscribeTime is how long a worker that stops waits for the jobs that are on their way, to return them.
	unsubscribeTime = 2 * time.Second
)

// Decoder appends the jobs of a frame to a list.
type Decoder func([]*Job, stream.Jobs) ([]*Job, error)

// Subscribe gets jobs from a link, until ctx or the subscription ends.
func (w *Worker) Subscribe(ctx context.Context, l *stream.Link, decode Decoder) error {
	var jobs []*Job
	got := 0 // The mutex of the worker guards this count of jobs.
	u := &stream.Subscription{Credit: func() (int, int) { return w.credit(&got) }}
	u.Deliver = func(frame stream.Jobs, leased time.Time) (err error) {
		if jobs, err = decode(jobs[:0], frame); err != nil {
			return err
		}
		defer clear(jobs)
		if w.add(&got, jobs, leased); time.Since(leased) > w.o.VisibilityTimeout/2 {
			u.Unsubscribe() // the jobs return, and the next subscription corrects the clock of the link if it is wrong
		}
		return nil
	}
	fields, _ := jsontext.AppendQuote([]byte(`"Worker":`), w.o.Name) // it is UTF-8
	fields = fmt.Appendf(fields, `,"Slots":%d,"VisibilityTimeout":%.0f,"Steps":true,"Patient":true`,
		min(w.o.Concurrency, maxSlots), math.Ceil(w.o.VisibilityTimeout.Seconds()))
	if w.pool != nil {
		fields = fmt.Appendf(fields, `,"Pool":"%s","PoolSlots":%d`, w.pool.name, min(w.pool.size, maxSlots))
	}
	if !l.Subscribe(u, w.o.Queue, fields) {
		return nil
	}
	w.setSource(u)
	defer w.setSource(nil)
	u.CreditChanged() // a job may have ended before setSource
	began := time.Now()
	select {
	case failed := <-u.Ended:
		if failed == nil {
			return nil
		}
		if failed.Status == http.StatusUnauthorized || failed.Code == stream.CodeMove {
			u.Forget()
			retry.Sleep(ctx, retry.FirstPause-time.Since(began)) // the next attempt to connect renews the token, or has the final error
			return nil
		}
		return failed
	case <-ctx.Done():
	}
	u.Unsubscribe()
	timer := time.NewTimer(unsubscribeTime)
	defer timer.Stop()
	select {
	case <-u.Ended:
	case <-timer.C:
		u.Forget()
	}
	return nil
}

// maxSlots is the largest number that a subscription can announce.
const maxSlots = 100_000

func (w *Worker) setSource(u *stream.Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.source, w.latest = u, cmp.Or(u, w.latest)
}

// credit returns how many jobs a subscription may push in all for the free slots, and how many more the worker can begin soon.
func (w *Worker) credit(got *int) (credit, ahead int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return *got + min(w.need(), w.left), w.ahead()
}

// need returns how many jobs to ask a node for, without those ahead. The caller holds the mutex.
func (w *Worker) need() int {
	if w.pool == nil {
		return w.room()
	}
	w.pool.asked(w)
	return min(w.room(), w.offer.slots)
}

// ahead returns how many jobs can start within aheadTime. A worker with a Limit fetches none, because
// a node can apply a lower number late. The caller holds the mutex.
func (w *Worker) ahead() int {
	if w.jobTime == 0 || w.batches != nil || w.o.Limit > 0 || w.slots() < w.o.Concurrency {
		return 0
	}
	n := int(min(int64(w.o.Concurrency)*int64(aheadTime)/int64(w.jobTime), maxBatch))
	if w.pool != nil {
		n = min(n, w.offer.ahead)
	}
	return n
}

// forgetPace lets a worker that has run out of jobs fetch none ahead, because it may be frozen when the next ones come. The caller
// holds the mutex.
func (w *Worker) forgetPace(now time.Time) {
	if w.jobTime != 0 && w.held <= len(w.running) && len(w.running) < w.o.Concurrency &&
		!slices.ContainsFunc(w.running, func(j *Job) bool { return now.Sub(j.began) < aheadTime }) {
		w.jobTime = 0
		w.wake()
	}
}

// wake tells the source of jobs that the worker may want more. The caller holds the mutex.
func (w *Worker) wake() {
	if w.pool != nil {
		w.pool.plan()
	}
	w.source.CreditChanged()
}
