package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

const (
	aheadTime           = 100 * time.Millisecond // a worker receives the messages that it can start within this time
	longestReceivePause = 5 * time.Second
	// unsubscribeTime is how long a worker that stops waits for the jobs that are on their way, to return them.
	unsubscribeTime = 2 * time.Second
)

// receive gets jobs until ctx ends or an error is final.
func (w *worker) receive(ctx context.Context) error {
	switch {
	case w.queue == "":
		return errors.New("no queue to work on: its name is empty")
	case w.c.mustNotWrite(ctx):
		return errReadOnly
	}
	w.c.jobs.ReactWithin(w.o.VisibilityTimeout / stepsPerLease)
	s := w.c.jobs.Join()
	defer s.Leave()
	s.ReactWithin(w.o.VisibilityTimeout / stepsPerLease)
	for pause, hasConnected := retry.FirstPause, false; ; {
		began := time.Now()
		l, err := s.Connect(ctx)
		if err == nil {
			hasConnected = true
			err = w.subscribe(ctx, l)
		}
		err = streamError(ctx, err)
		if failed, ok := errors.AsType[heartbeatError](context.Cause(ctx)); ok {
			err = failed.error
		} else if ctx.Err() != nil {
			return nil
		}
		if err == nil || time.Since(began) > longestReceivePause {
			pause = retry.FirstPause
		}
		isProxyBroken := hasConnected && hasCode(err, codeWebSocketRequired)
		switch {
		case isFinal(err) && !isProxyBroken:
			return fmt.Errorf("receive from %s: %w", w.queue, err)
		case err != nil:
			w.o.OnError(fmt.Errorf("receive from %s: %w", w.queue, err))
			if !pauseAfter(ctx, err, pause) {
				<-ctx.Done()
			}
			pause = min(2*pause, longestReceivePause)
		}
	}
}

// subscribe gets jobs from the stream, until ctx or the subscription ends.
func (w *worker) subscribe(ctx context.Context, l *stream.Link) error {
	u := &stream.Subscription{}
	var frame jobFrame
	got := 0 // The mutex of the worker guards this count of jobs.
	u.Credit = func() (int, int) { return w.credit(&got) }
	u.Deliver = func(jobs stream.Jobs, leased time.Time) error {
		if err := frame.decode(jobs); err != nil {
			return err
		}
		defer clear(frame.Messages)
		if w.add(&got, frame.Messages, leased); time.Since(leased) > w.o.VisibilityTimeout/2 {
			u.Unsubscribe() // the jobs return, and the next subscription corrects the clock of the link if it is wrong
		}
		return nil
	}
	fields, err := newEntry("Worker", w.name)
	if err != nil {
		return err
	}
	fields = fields.withNumber("Slots", int64(min(w.o.Concurrency, maxSlots))).withNumber("VisibilityTimeout", seconds(w.o.VisibilityTimeout))
	fields = append(fields, `,"Steps":true,"Patient":true`...)
	if w.pool != nil {
		fields, _ = fields.withText("Pool", w.pool.name) // a number
		fields = fields.withNumber("PoolSlots", int64(min(w.pool.size, maxSlots)))
	}
	if !l.Subscribe(u, w.queue, fields) {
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
		if failed.Status == http.StatusUnauthorized || failed.Code == codeMove {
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

func (w *worker) setSource(u *stream.Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.source = u
}

// credit returns how many jobs a subscription may push in all for the free slots, and how many more the worker can begin soon.
func (w *worker) credit(got *int) (credit, ahead int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return *got + min(w.need(), w.left), w.ahead()
}

// need returns how many jobs to ask a node for, without those ahead. The caller holds the mutex.
func (w *worker) need() int {
	if w.pool == nil {
		return w.room()
	}
	w.pool.asked(w)
	return min(w.room(), w.offer.slots)
}

// ahead returns how many jobs can start within aheadTime. A worker with a Limit fetches none, because
// a node can apply a lower number late. The caller holds the mutex.
func (w *worker) ahead() int {
	if w.jobTime == 0 || w.batches != nil || w.o.Limit > 0 || w.slots() < w.o.Concurrency {
		return 0
	}
	n := int(min(int64(w.o.Concurrency)*int64(aheadTime)/int64(w.jobTime), MaxBatch))
	if w.pool != nil {
		n = min(n, w.offer.ahead)
	}
	return n
}

// forgetPace lets a worker that has run out of jobs fetch none ahead, because it may be frozen when the next ones come. The caller
// holds the mutex.
func (w *worker) forgetPace(now time.Time) {
	if w.jobTime != 0 && w.held <= len(w.running) && len(w.running) < w.o.Concurrency &&
		!slices.ContainsFunc(w.running, func(j *job) bool { return now.Sub(j.began) < aheadTime }) {
		w.jobTime = 0
		w.wake()
	}
}

// wake tells the source of jobs that the worker may want more. The caller holds the mutex.
func (w *worker) wake() {
	if w.pool != nil {
		w.pool.plan()
	}
	w.source.CreditChanged()
}
