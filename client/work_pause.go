package client

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// PauseQueue is RetryAfter, and also stops the queue's deliveries to all workers for that time, from
// a second to a day. Use it if an API answers 429.
func PauseQueue(wait time.Duration, err error) error {
	return &jobError{err: err, wait: max(wait, time.Second), pause: ScopeQueue}
}

// PauseGroup is PauseQueue for the job's group. The jobs without a group count as one.
func PauseGroup(wait time.Duration, err error) error {
	return &jobError{err: err, wait: max(wait, time.Second), pause: ScopeGroup}
}

// longestPauseIn searches err at any depth. It returns nil if there is no pause with the scope.
func longestPauseIn(err error, scope PauseScope) (longest *jobError) {
	causes := []error{errors.Unwrap(err)}
	switch e := err.(type) {
	case nil:
		return nil
	case *jobError:
		if e.pause == scope {
			longest = e
		}
	case batchError:
		causes[0] = e.error
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	for _, cause := range causes {
		if e := longestPauseIn(cause, scope); e != nil && (longest == nil || e.wait > longest.wait) {
			longest = e
		}
	}
	return longest
}

// pause implements stepHost.
func (j *job) pause(err error) {
	queue, group := longestPauseIn(err, ScopeQueue), longestPauseIn(err, ScopeGroup)
	if queue == nil && group == nil || !j.lease.Hold() {
		return
	}
	w := j.worker
	defer w.Settled()
	for _, e := range []*jobError{queue, group} {
		isNew, isLogDue := j.notePause(e)
		if !isNew {
			continue
		}
		isAffected := func(other string) bool { return e == queue || other == j.Group() }
		w.Pause(isAffected, func() { w.requestPause(j, Pause{e.pause, e.wait}) })
		if isLogDue {
			w.c.warnings.log().Info("fastqueue: a job has asked for a pause of its "+string(e.pause),
				"queue", w.queue, "group", j.Group(), "seconds", seconds(e.wait))
		}
	}
}

// notePause reports whether a pause must be sent, and whether it must be logged. e can be nil.
func (j *job) notePause(e *jobError) (isNew, isLogDue bool) {
	w := j.worker
	w.pauseMu.Lock()
	defer w.pauseMu.Unlock()
	if e == nil || slices.Contains(j.sentPauses, e) { // a handler returns the error of its step
		return false, false
	}
	j.sentPauses = append(j.sentPauses, e)
	isLogDue = time.Since(w.pauseLogged) >= time.Minute
	if isLogDue {
		w.pauseLogged = time.Now()
	}
	return true, isLogDue
}

// requestPause uses a renewal, so that the return or save that follows does not depend on it.
func (w *consumer) requestPause(j *job, p Pause) {
	what := fmt.Sprintf("pause the %s of message %s", p.Scope, j.MessageID)
	fields, _ := newEntry("ReceiptHandle", j.ReceiptHandle) // it is ASCII
	fields = fields.withNumber("VisibilityTimeout", seconds(w.o.VisibilityTimeout)).withPause(p)
	_ = w.retry(what, false, func() error {
		err := w.c.named(j.endContext(), ByReceipt(j.ReceiptHandle), operation{w.queue, renewLease, true}, fields).Err
		if !isInvalid(err) {
			return err
		}
		if w.c.warnings.isFirst(w.queue, "pause") {
			w.o.OnError(fmt.Errorf("cannot %s, so only the job is delayed: %w", what, err))
		}
		return nil
	})
}
