package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

const (
	aheadTime           = 100 * time.Millisecond // a worker receives the messages that it can start within this time
	longestReceivePause = 5 * time.Second
	// unsubscribeTime is how long a worker that stops waits for the jobs that are on their way, to return them.
	unsubscribeTime = 2 * time.Second
	// settingsLife is how long a worker that uses HTTP relies on the settings of its queue.
	settingsLife = time.Minute
)

// poller is what a worker knows while it receives with HTTP requests.
type poller struct {
	queue    QueueDetails
	asked    time.Time // for queue
	failures int       // attempts to open the stream, since the last success or error of a request
}

// receive gets jobs until ctx ends, the limit is reached or an error is final.
func (w *worker) receive(ctx context.Context) error {
	var p poller
	s := w.c.streams
	if s != nil {
		s.watchLeases(w.o.VisibilityTimeout)
		s = s.join()
		defer s.leave()
		s.watchLeases(w.o.VisibilityTimeout)
	}
	for pause := firstPause; ; {
		began := time.Now()
		more, err := w.receiveSome(ctx, s, &p)
		if failed, ok := errors.AsType[heartbeatError](context.Cause(ctx)); ok {
			err = failed.error
		} else if ctx.Err() != nil {
			return nil
		}
		if err == nil || time.Since(began) > longestReceivePause {
			pause = firstPause
		}
		switch {
		case isFinal(err):
			return fmt.Errorf("receive from %s: %w", w.queue, err)
		case err != nil:
			w.o.OnError(fmt.Errorf("receive from %s: %w", w.queue, err))
			if !pauseAfter(ctx, err, pause) {
				<-ctx.Done()
			}
			pause = min(2*pause, longestReceivePause)
		case !more:
			return nil
		}
	}
}

// receiveSome gets the jobs of one subscription or one request. It returns false if the worker needs no more.
func (w *worker) receiveSome(ctx context.Context, s *streams, p *poller) (more bool, err error) {
	if s != nil && w.o.Limit == 0 && w.queue != "" && (p.failures < 2 || s.mayConnect()) {
		l, err := s.connect(ctx)
		if err == nil {
			*p = poller{}
			return true, w.subscribe(ctx, l)
		}
		if s.forced {
			return true, err
		}
		p.failures++
		if e, ok := errors.AsType[*Error](err); ok && isRefusal(e) && !e.foreign { // a proxy may only have lost its nodes
			p.failures++
		}
	}
	if p.failures == 1 || time.Since(p.asked) > settingsLife {
		if p.queue, err = w.c.Queue(ctx, w.queue); err != nil {
			*p = poller{}
			return true, err
		}
		p.asked = time.Now()
	}
	if p.failures == 1 { // a node may have just come back
		return true, nil
	}
	if more, err = w.poll(ctx, &p.queue); err != nil && p.failures > 0 && s.mayConnect() {
		p.failures = 0
	}
	return more, err
}

// subscribe gets jobs from the stream, until ctx or the subscription ends.
func (w *worker) subscribe(ctx context.Context, l *link) error {
	u := &subscription{deliver: w.deliver, credit: w.credit}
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
	if !l.subscribe(u, w.queue, fields) {
		return nil
	}
	w.setSource(u)
	defer w.setSource(nil)
	u.creditChanged() // a job may have ended before setSource
	began := time.Now()
	select {
	case failed := <-u.ended:
		if failed == nil {
			return nil
		}
		if failed.Status == http.StatusUnauthorized || failed.Code == codeMove {
			u.forget()
			sleep(ctx, firstPause-time.Since(began)) // the next attempt to connect renews the token, or has the final error
			return nil
		}
		return failed
	case <-ctx.Done():
	}
	u.unsubscribe()
	timer := time.NewTimer(unsubscribeTime)
	defer timer.Stop()
	select {
	case <-u.ended:
	case <-timer.C:
		u.forget()
	}
	return nil
}

// deliver takes the jobs of a subscription.
func (w *worker) deliver(u *subscription, messages []pushedJob, leased time.Time) {
	if w.add(u, messages, leased); time.Since(leased) > w.o.VisibilityTimeout/2 {
		u.unsubscribe() // the jobs return, and the next subscription corrects the clock of the link if it is wrong
	}
}

// maxSlots is the largest number that a subscription can announce.
const maxSlots = 100_000

func (w *worker) setSource(u *subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.source = u
}

// credit returns how many jobs a subscription may push in all for the free slots, and how many more the worker can begin soon.
func (w *worker) credit(u *subscription) (credit, ahead int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return u.got + w.need(), w.ahead()
}

// need returns how many jobs to ask a node for, without those ahead. The caller holds the mutex.
func (w *worker) need() int {
	if w.pool == nil {
		return w.room()
	}
	w.pool.asked(w)
	return min(w.room(), w.offer.slots)
}

// ahead returns how many jobs can start within aheadTime. The caller holds the mutex.
func (w *worker) ahead() int {
	if w.jobTime == 0 || w.batches != nil || w.slots() < w.o.Concurrency {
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

// poll receives once with a request, as soon as jobs are needed. A receive counts as an attempt, so it fetches ahead only if attempts
// have no limit. In a FIFO queue, it takes one message, because more would come from the same group.
func (w *worker) poll(ctx context.Context, q *QueueDetails) (more bool, err error) {
	isLimited := q.MaxAttempts > 0 || q.FIFO || q.MaxPerSecond > 0 || q.MaxLeasedPerGroup > 0 || q.MaxLeased > 0 && q.MaxLeased < noLeaseLimit ||
		q.MaxPerPeriod > 0 || q.MaxPerPeriodPerGroup > 0 || q.LimitedBy != ""
	most := w.awaitNeed(ctx, !isLimited)
	if most == 0 {
		return false, nil
	}
	if q.FIFO {
		most = 1
	}
	w.mu.Lock()
	held, left, wait := w.held, w.left, w.o.Wait
	if most > w.o.Concurrency-len(w.running) {
		wait = min(wait, time.Second) // see forgetPace
	}
	w.mu.Unlock()
	asked := time.Now()
	jobs, err := w.c.receiveJobs(ctx, w.queue, ReceiveOptions{
		Max: most, Wait: wait, VisibilityTimeout: &w.o.VisibilityTimeout, SystemAttributes: true, Worker: w.name,
		History: true,
	})
	w.add(nil, jobs, asked)
	if err != nil || len(jobs) > 0 || w.o.Limit == 0 || wait < w.o.Wait {
		return true, err
	}
	if q.FIFO && held > 0 { // its own jobs may hold up their groups
		for w.heldMessages() == held && ctx.Err() == nil {
			w.awaitChange(ctx)
		}
		return true, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left -= left // the queue is empty, so only messages that the worker returns are left
	return true, nil
}

// noLeaseLimit is MaxLeased of a queue without a limit of its own.
const noLeaseLimit = 1_000_000

// awaitNeed returns how many messages to receive, as soon as jobs need more. 0 means that the worker needs no more, or that ctx has
// ended.
func (w *worker) awaitNeed(ctx context.Context, fetchAhead bool) int {
	for ctx.Err() == nil {
		w.mu.Lock()
		ahead := 0
		if fetchAhead {
			ahead = w.ahead()
		}
		n := min(w.need()+ahead, w.left, MaxBatch)
		isStocked := len(w.waiting) > ahead/2 && w.batches == nil // fewer and larger receives
		isDone := w.left <= 0 && w.held == 0
		w.mu.Unlock()
		if isDone || n > 0 && !isStocked {
			return max(n, 0)
		}
		w.awaitChange(ctx)
	}
	return 0
}

func (w *worker) awaitChange(ctx context.Context) {
	select {
	case <-w.changed:
	case <-ctx.Done():
	}
}

// wake tells the source of jobs that the worker may want more. The caller holds the mutex.
func (w *worker) wake() {
	if w.pool != nil {
		w.pool.plan()
	}
	w.wakeSource()
}

func (w *worker) wakeSource() {
	w.source.creditChanged()
	select {
	case w.changed <- struct{}{}:
	default:
	}
}
