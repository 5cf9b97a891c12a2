package worker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/batchcall"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// Runner is the client's side of a job.
type Runner interface {
	// Run calls the handler, and then EndContext, End and Leave. Settled must follow sooner or later, and counts them in got.
	Run(ctx context.Context)
	// Abandon returns the message of a job that has not returned after the end of its context, and calls Settled.
	Abandon(cause error)
	// ReturnUnused returns the message of a job that has not begun. delay can be nil.
	ReturnUnused(delay *time.Duration)
	// Renew extends the lease, and stores the progress and the output.
	Renew(ctx context.Context) error

	// The worker can hold its mutex while it calls these methods.

	HasNewProgress() bool
	HasDueOutput(now time.Time) bool
	PausedTime(now time.Time) time.Duration // It does not count for the time limit.
	Group() string
	ReceiveCount() int
	IsLastAttempt() bool
}

// Job is a message that a worker holds. The mutex of the worker guards the fields after worker.
type Job struct {
	Runner      Runner
	ID, Receipt string
	SkippedMs   int64 // how far the clock of a test node is ahead
	Confirm     bool  // a last attempt, which begins after its lease is renewed
	Alone       bool  // no other job may run in the process
	worker      *Worker

	arrived  time.Time
	leased   time.Time // when the latest lease began, at the earliest
	renewAt  time.Time // zero: a renewal is under way
	reported time.Time // when a renewal last took its progress
	began    time.Time // zero: not yet
	giveUpAt time.Time // when the worker stops waiting for a job whose context has ended; zero: never
	slot     int       // index in running; -1: it has none
	ctx      context.Context
	cancel   context.CancelCauseFunc

	over      bool // the job has returned, or the worker has given up on it
	blocked   bool // it waits for room for its follow-up messages, or those of a step
	lost      bool // its lease
	hasWaited bool // for its batch, so long that it may have been cancelled
	isLong    bool // the host knows that it runs long
	isFailing bool // its latest renewal has failed, so output must wait for renewAt

	interrupted atomic.Bool

	blockedSaves int16           // steps that wait for room for their messages
	batch        *batchcall.Call // nil: it runs by itself, or still waits

	inGate int                // index in the running jobs of the gate, whose mutex guards it
	turn   chan time.Duration // of a lone job: 0 if it can run, or the delay for its return
}

// Context returns the context of a job that has begun.
func (j *Job) Context() context.Context { return j.ctx }

// Began returns when the job began.
func (j *Job) Began() time.Time { return j.began }

// IsInterrupted reports whether a node has said that the job is stopped, but still leased.
func (j *Job) IsInterrupted() bool { return j.interrupted.Load() }

// signalDelay is how much later than its child a process can notice a signal for both.
const signalDelay = 300 * time.Millisecond

// errNotBegun ends the wait of a job for its start.
var errNotBegun = errors.New("the job has waited too long")

// add takes received messages whose leases have begun at a time or later, and counts them in got.
func (w *Worker) add(got *int, jobs []*Job, leased time.Time) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, j := range jobs {
		j.worker, j.slot = w, -1
		j.arrived, j.leased, j.renewAt = now, leased, leased.Add(w.o.VisibilityTimeout/2)
		switch {
		case w.Receiving.Err() != nil:
			go w.returnUnused(j, nil)
		case !j.Alone:
			j.cancel = func(error) {} // it can lose its lease before it has a context
			w.waiting = append(w.waiting, j)
		case w.ownSlots() > 0:
			w.addAlone(j)
		default:
			go w.returnUnused(j, nil)
		}
	}
	w.rouse()
	w.held += len(jobs)
	w.left -= len(jobs)
	w.received += len(jobs)
	*got += len(jobs)
	if w.pool != nil {
		w.pool.delivered(w, len(jobs))
	}
	if w.batches != nil {
		time.AfterFunc(w.batches.Wait, w.resume)
	}
	w.startNext()
}

// startNext starts a goroutine if a job waits and a slot is free. Each one starts the next, so short jobs need few of them. The
// caller holds the mutex.
func (w *Worker) startNext() {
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
func (w *Worker) chosen() *Worker {
	switch {
	case w.pool != nil:
		return w.pool.chosen()
	case w.canStart():
		return w
	}
	return nil
}

func (w *Worker) canStart() bool { return len(w.waiting) > 0 && len(w.running) < w.slots() }

// next gives a slot to the first job that waits. The goroutine must end if it returns nil.
func (w *Worker) next(isFirst bool) *Job {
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
func (w *Worker) giveSlot(j *Job) {
	j.slot, w.running = len(w.running), append(w.running, j)
	j.ctx, j.cancel = context.WithCancelCause(w.Values)
}

// freeSlot takes a job from the running ones. It returns false if that has happened before. The caller holds the mutex.
func (w *Worker) freeSlot(j *Job) bool {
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

// run runs a job that has a slot.
func (w *Worker) run(j *Job) {
	if begins, isLeased := w.begin(j); !begins {
		w.notBegun(j, isLeased)
		return
	}
	hasReturned := false
	defer func() {
		if !hasReturned { // runtime.Goexit ends this goroutine, so the next job needs another one
			w.resume()
		}
	}()
	j.Runner.Run(j.ctx)
	hasReturned = true
}

// begin reports whether a job can begin, and otherwise whether its message must be returned. The cluster first confirms
// a last attempt, and a job that may have been cancelled while it waited for its batch.
func (w *Worker) begin(j *Job) (begins, isLeased bool) {
	if j.Confirm || j.hasWaited {
		if err := j.Renew(j.ctx); err != nil {
			if j.ctx.Err() == nil {
				w.o.OnError(fmt.Errorf("extend lease of message %s before its job begins: %w", j.ID, err))
			}
			return false, !w.host.IsGone(err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if j.ctx.Err() != nil || w.Receiving.Err() != nil && j.batch == nil || w.isHalfOver(j, now) { // the process may have been paused
		return false, true
	}
	j.began = now
	return true, true
}

// isHalfOver reports whether a lease is too old for its job to begin. The caller holds the mutex.
func (w *Worker) isHalfOver(j *Job, now time.Time) bool {
	return stream.Elapsed(j.leased, now) > w.o.VisibilityTimeout/2
}

// notBegun gives up the slot and the message of a job that cannot begin.
func (w *Worker) notBegun(j *Job, isLeased bool) {
	j.cancel(nil)
	process.leave(j)
	w.mu.Lock()
	w.freeSlot(j)
	w.jobTime = 0 // no more jobs ahead
	w.mu.Unlock()
	if isLeased {
		go w.returnUnused(j, nil)
	} else {
		w.Settled()
	}
}
