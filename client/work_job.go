package client

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime/debug"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/batchcall"
	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// job is a message that a worker holds. The mutex of the worker guards the fields after made.
type job struct {
	pushedJob
	worker   *worker
	trace    map[string]string // from the Tracer, for follow-up messages
	endTrace func(error)       // nil: the job has no span
	made     jobOutput

	arrived  time.Time
	leased   time.Time // when the latest lease began, at the earliest
	renewAt  time.Time // zero: a renewal is under way
	reported time.Time // when a renewal last took its progress
	began    time.Time // zero: not yet
	giveUpAt time.Time // when the worker stops waiting for a job whose context has ended; zero: never
	slot     int       // index in running; -1: it has none
	over     bool      // the job has returned, or the worker has given up on it
	blocked  bool      // it waits for room for its follow-up messages, or those of a step
	lost     bool      // its lease
	ctx      context.Context
	cancel   context.CancelCauseFunc

	hasWaited bool // for its batch, so long that it may have been cancelled
	verifying bool // see verify
	isLong    bool // see warnIfLong

	blockedSaves int16 // steps that wait for room for their messages
	sentPauses   []*jobError
	batch        *batchcall.Call // nil: it runs by itself, or still waits

	inGate int                // index in the running jobs of the gate, whose mutex guards it
	turn   chan time.Duration // of a lone job: 0 if it can run, or the delay for its return
}

// signalDelay is how much later than its child a process can notice a signal for both.
const signalDelay = 300 * time.Millisecond

// errNotBegun ends the wait of a job for its start.
var errNotBegun = errors.New("the job has waited too long")

// add takes received messages whose leases have begun at a time or later.
func (w *worker) add(got *int, messages []pushedJob, leased time.Time) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range messages {
		j := new(job) // in one slice, a long job would keep the bodies of the others in memory
		j.pushedJob, j.slot, j.output = messages[i], -1, &j.made
		j.worker, j.made.host, j.LastAttempt = w, j, j.LastAttempt || j.Confirm
		j.arrived, j.leased, j.renewAt = now, leased, leased.Add(w.o.VisibilityTimeout/2)
		switch {
		case w.receiving.Err() != nil:
			go w.returnUnused(j)
		case !j.Alone:
			j.cancel = func(error) {} // it can lose its lease before it has a context
			w.waiting = append(w.waiting, j)
		case w.ownSlots() > 0:
			w.addAlone(j)
		default:
			go w.returnUnused(j)
		}
	}
	w.rouse()
	w.held += len(messages)
	w.left -= len(messages)
	w.received += len(messages)
	*got += len(messages)
	if w.pool != nil {
		w.pool.delivered(w, len(messages))
	}
	if w.batches != nil {
		time.AfterFunc(w.batches.Wait, w.resume)
	}
	w.startNext()
}

// startNext starts a goroutine if a job waits and a slot is free. Each one starts the next, so short jobs need few of them. The
// caller holds the mutex.
func (w *worker) startNext() {
	if w.batches != nil {
		w.batches.advance()
	} else if !w.starting && w.chosen() != nil {
		w.starting = true
		go func() {
			for j := w.next(true); j != nil; j = w.next(false) {
				j.worker.run(j)
			}
		}()
	}
}

// chosen returns the worker whose job can begin now, or nil. In a pool, it can be another one. The caller holds the mutex.
func (w *worker) chosen() *worker {
	switch {
	case w.pool != nil:
		return w.pool.chosen()
	case w.canStart():
		return w
	}
	return nil
}

func (w *worker) canStart() bool { return len(w.waiting) > 0 && len(w.running) < w.slots() }

// next gives a slot to the first job that waits. The goroutine must end if it returns nil.
func (w *worker) next(isFirst bool) *job {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isFirst {
		w.starting = false
	}
	if w = w.chosen(); w == nil || !process.enter(w, w.waiting[0]) {
		return nil
	}
	j := w.waiting[0]
	w.waiting[0], w.waiting = nil, w.waiting[1:]
	if w.giveSlot(j); w.pool != nil {
		w.pool.served(w)
	}
	w.startNext()
	return j
}

// giveSlot adds a job to the running ones. The caller holds the mutex.
func (w *worker) giveSlot(j *job) {
	j.slot, w.running = len(w.running), append(w.running, j)
	j.ctx, j.cancel = context.WithCancelCause(w.values)
}

// freeSlot takes a job from the running ones. It returns false if that has happened before. The caller holds the mutex.
func (w *worker) freeSlot(j *job) bool {
	if j.slot < 0 {
		return false
	}
	if j.blocked {
		w.blocked--
	}
	if j.batch != nil {
		w.batches.release(j)
	}
	last := len(w.running) - 1
	w.running[j.slot], w.running[last].slot = w.running[last], j.slot
	w.running[last], w.running, j.slot = nil, w.running[:last], -1
	w.wake()
	return true
}

// run runs a job that has a slot, and deletes or returns its message.
func (w *worker) run(j *job) {
	if begins, isLeased := w.begin(j); !begins {
		w.notBegun(j, isLeased)
		return
	}
	err, returned := errors.New("the job has called runtime.Goexit"), false
	defer func() {
		p := recover()
		if p != nil {
			err = &PanicError{Value: p, Stack: debug.Stack()}
		}
		if w.ended(j, err); !returned && p == nil { // this goroutine ends
			w.mu.Lock()
			defer w.mu.Unlock()
			w.startNext()
		}
	}()
	ctx := j.withLabel(j.ctx, w.queue)
	if w.c.tracer != nil {
		ctx, j.trace, j.endTrace = w.c.tracer.StartJob(ctx, w.queue, j.Delivery)
	}
	if err = w.job(ctx, j.Delivery); err != nil {
		_ = err.Error() // that of a nil pointer panics, and here this fails only the job
	}
	returned = true
}

// begin reports whether a job can begin, and otherwise whether its message must be returned. A last attempt begins when the cluster
// has confirmed it.
func (w *worker) begin(j *job) (begins, isLeased bool) {
	if j.Confirm {
		if err := w.renew(j.ctx, j, 0); err != nil {
			if j.ctx.Err() == nil {
				w.o.OnError(fmt.Errorf("begin the last attempt of message %s: %w", j.MessageID, err))
			}
			return false, !isGone(err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if j.hasWaited && !j.Confirm {
		if err := w.verify(j); err != nil {
			return false, !isGone(err)
		}
	}
	now := time.Now()
	if j.ctx.Err() != nil || w.receiving.Err() != nil && j.batch == nil || w.isHalfOver(j, now) { // the process may have been paused
		return false, true
	}
	j.began = now
	return true, true
}

// isHalfOver reports whether a lease is too old for its job to begin. The caller holds the mutex.
func (w *worker) isHalfOver(j *job, now time.Time) bool {
	return stream.Elapsed(j.leased, now) > w.o.VisibilityTimeout/2
}

// verify renews the lease of a job that has waited for its batch, and may have been cancelled meanwhile. If the renewal is late, too,
// a second one asks for that much more time. The caller holds the mutex, which verify unlocks in between.
func (w *worker) verify(j *job) (err error) {
	var extra time.Duration
	for try := 0; try < 2 && err == nil && (try == 0 || w.isHalfOver(j, time.Now())); try++ {
		j.verifying = true
		w.mu.Unlock()
		if err = w.renew(j.ctx, j, extra); err != nil && j.ctx.Err() == nil {
			w.o.OnError(fmt.Errorf("extend lease of message %s before its job begins: %w", j.MessageID, err))
		}
		w.mu.Lock()
		j.verifying, extra = false, min(time.Since(j.leased), w.c.timeout).Round(time.Second)
	}
	return err
}

// notBegun gives up the slot and the message of a job that cannot begin.
func (w *worker) notBegun(j *job, isLeased bool) {
	j.cancel(nil)
	process.leave(j)
	w.mu.Lock()
	w.freeSlot(j)
	w.jobTime = 0 // no more jobs ahead
	w.mu.Unlock()
	if isLeased {
		go w.returnUnused(j)
	} else {
		w.settled()
	}
}

// ended handles the result of a job, unless the worker has given up on it.
func (w *worker) ended(j *job, err error) {
	j.made.succeeded.Store(err == nil)
	if err != nil {
		j.pause(err)
	}
	wait, err := j.flowIfAny().outcome(err)
	cause := context.Cause(j.ctx)
	j.cancel(nil)
	took := max(time.Since(j.began), time.Microsecond)
	followUps, result, unfit := j.final()
	if err == nil && wait == nil {
		err = unfit
	}
	j.endSpan(err)
	keepsSlot := j.Confirm || len(followUps) > 0 || wait != nil && len(wait.Wait.Children) > 0 // a crash must not make a finished job dead
	var returned ReturnOptions
	if j.batch != nil && err != nil {
		returned = returnAfter(err)
	}
	w.mu.Lock()
	if w.pool != nil {
		w.pool.ended(took)
	}
	isOurs := j.slot >= 0 && !j.over
	if isOurs && j.batch != nil {
		w.batches.noteEnd(j, returned)
	}
	if j.over = true; isOurs && !keepsSlot {
		w.freeSlot(j)
	}
	if w.jobTime == 0 {
		w.jobTime = took
	}
	w.jobTime += (took - w.jobTime) / 8
	// A receipt works until another worker has the message. Work must not have returned.
	isLateSuccess := !isOurs && err == nil && wait == nil && cause == ErrLeaseLost && (w.held > 0 || w.receiving.Err() == nil)
	if isLateSuccess {
		w.held++
	}
	w.mu.Unlock()
	if isLateSuccess {
		w.finish(j, result, followUps, false)
	}
	if !isOurs {
		return
	}
	switch {
	case wait != nil && keepsSlot:
		w.suspend(j, wait)
	case wait != nil:
		go w.suspend(j, wait)
	case err == nil && keepsSlot:
		w.finish(j, result, followUps, false)
	case err == nil:
		w.deleteSoon(j, result)
	case keepsSlot:
		w.failed(j, err, cause)
	default:
		go w.failed(j, err, cause)
	}
	if process.leave(j); keepsSlot {
		w.mu.Lock()
		w.freeSlot(j)
		w.mu.Unlock()
	}
}

// failed returns the message of a job that has not succeeded. cause is why its context had ended, or nil.
func (w *worker) failed(j *job, err, cause error) {
	if cause == ErrLeaseLost {
		w.o.OnError(fmt.Errorf("job of message %s, which another worker can receive: %w", j.MessageID, err))
		w.settled()
		return
	}
	if cause == ErrTimeLimit && !errors.Is(err, ErrTimeLimit) {
		err = fmt.Errorf("%w: %w", ErrTimeLimit, err)
	}
	o := returnAfter(err)
	if o.Error != "" || errors.Is(err, errAwaitUpgrade) {
		w.o.OnError(fmt.Errorf("job of message %s: %w", j.MessageID, err))
	}
	if !o.Dead && (cause == ErrDrained || cause == nil && w.isSharedStop(err)) {
		o = ReturnOptions{} // the worker has stopped the job
	}
	w.returnMessage(j, o, err)
}

// abandon returns the message of a job that has not returned after the end of its context. If its steps have decided
// how the run ends, that holds.
func (w *worker) abandon(j *job) {
	cause := context.Cause(j.ctx)
	hang := fmt.Errorf("%w, and has not returned", cause)
	ended := j.begunFlow().earlyEnd(hang)
	if ended == nil || cause == ErrLeaseLost {
		w.failed(j, hang, cause)
		return
	}
	if w.o.OnError(fmt.Errorf("job of message %s: %w", j.MessageID, hang)); ended.wait != nil {
		w.suspend(j, ended.wait)
	} else {
		w.failed(j, ended.err, cause)
	}
}

// isSharedStop reports whether a child process of a job has failed because the signal that stops the worker has also reached it.
func (w *worker) isSharedStop(err error) bool {
	child, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	if code := child.ExitCode(); code == -1 || code > 128 { // a signal, which this process may not have noticed yet
		retry.Sleep(w.receiving, signalDelay)
	}
	if w.receiving.Err() == nil {
		return false
	}
	select {
	case <-w.stopped:
		return time.Since(w.stoppedAt) <= time.Second
	case <-time.After(watchStep): // an error has ended receiving
		return false
	}
}

// settled records that a message is deleted, returned or lost.
func (w *worker) settled() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held--
	if w.held == 0 && w.left <= 0 {
		w.stop(nil)
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}
