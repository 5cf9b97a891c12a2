package worker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// The causes with which the context of a job ends. Package client explains them.
var (
	ErrLeaseLost   = errors.New("the lease of the message was lost")
	ErrDrained     = errors.New("the worker is stopping, and the job took too long")
	ErrTimeLimit   = errors.New("the job has reached its time limit")
	ErrInterrupted = errors.New("the job was stopped or replaced")
)

// Options has the settings of a worker, without defaults. client.WorkerOptions explains most of them.
type Options struct {
	Queue, Name                                   string
	Concurrency, Limit                            int
	UntilEmpty, KeepSlot, IgnoreInterrupts        bool
	Wait, VisibilityTimeout, DrainTime, TimeLimit time.Duration
	Throttle                                      func() int
	OnError                                       func(error)

	RequestTimeout time.Duration
	Batch          apphook.Batch // With a Size of 0, each job runs by itself.
}

// Host is the client for which a worker runs.
type Host interface {
	// Receive calls Subscribe until ctx ends or an error is final.
	Receive(ctx context.Context) error
	// IsQueueEmpty reports whether the queue has no job to wait for, and whether the cluster has answered.
	IsQueueEmpty(ctx context.Context) (isEmpty, isKnown bool)
	// IsGone reports whether an error of Runner.Renew means that the worker no longer has the message.
	IsGone(error) bool
	// Explain returns an error of the stream as users get it.
	Explain(*stream.Error) error
	// NoteLongJob is called once for a job that has run for ten minutes.
	NoteLongJob(id string)
}

// Worker runs the jobs of one queue. One goroutine gets jobs (source.go), one watches their times
// (lease.go), and each running job has one (job.go).
type Worker struct {
	Values    context.Context // for the jobs; it never ends
	Receiving context.Context // ends when no more jobs may begin
	Retries   context.Context // ends with the drain time
	Requests  context.Context // for deleting and returning messages; ends later

	host Host
	o    Options
	stop context.CancelCauseFunc // ends Receiving

	changed   chan struct{} // holds a token after held has fallen
	roused    chan struct{} // see rest
	stopped   chan struct{} // closed when the context of Work has ended
	stoppedAt time.Time     // set before that

	pool    *pool    // nil: the worker has its slots to itself
	batches *batcher // nil: each job runs by itself

	mu       *sync.Mutex // the workers of a pool share it
	offer    offer       // of the pool
	received int         // messages so far
	blocked  int         // jobs in running that wait for room for their follow-up messages
	waiting  []*Job
	running  []*Job               // one for each slot in use
	held     int                  // messages that are not yet deleted, returned or lost
	starting bool                 // a goroutine is about to take the next job
	left     int                  // messages until the limit of the worker
	jobTime  time.Duration        // moving average; 0: unknown
	source   *stream.Subscription // nil: none
	latest   *stream.Subscription // It stays after its end, for the heartbeats of a drain.

	throttled bool // Throttle has taken slots since the latest check
	pausing   int  // requests for a pause that the node has not answered
}

// New returns a worker that stops when ctx ends. Give the same context to Work or WorkTogether.
func New(ctx context.Context, host Host, o Options) *Worker {
	w := &Worker{
		host: host, o: o, mu: new(sync.Mutex), Values: context.WithoutCancel(ctx), left: math.MaxInt,
		changed: make(chan struct{}, 1), roused: make(chan struct{}, 1), stopped: make(chan struct{}),
	}
	if o.Limit > 0 {
		w.left = o.Limit
	}
	if o.Batch.Size > 0 {
		w.batches = newBatcher(w, o.Batch)
	}
	w.Receiving, w.stop = context.WithCancelCause(ctx)
	return w
}

// Work returns when the worker has ended.
func (w *Worker) Work(ctx context.Context) error {
	defer stopWhenEmpty([]*Worker{w})()
	return w.work(ctx, func() {})
}

// WorkTogether is Work for several workers, and calls stop if one fails. Those without batches share
// a number of slots, unless that is 0.
func WorkTogether(ctx context.Context, stop func(), workers []*Worker, slots int, inOrder bool) error {
	for _, w := range workers {
		w.mu = workers[0].mu
	}
	single := slices.DeleteFunc(slices.Clone(workers), func(w *Worker) bool { return w.batches != nil })
	if slots > 0 && len(single) > 1 {
		shareSlots(single, slots, inOrder)
	}
	defer stopWhenEmpty(workers)()
	errs := make([]error, len(workers))
	var running sync.WaitGroup
	for i, w := range workers {
		running.Go(func() { errs[i] = w.work(ctx, stop) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// work returns when the worker has ended. If the cause is an error, it calls onFailure before it waits for the jobs.
func (w *Worker) work(ctx context.Context, onFailure func()) error {
	var endRetries, endRequests context.CancelFunc
	w.Requests, endRequests = context.WithCancel(retry.WithLease(w.Values, w.o.VisibilityTimeout))
	w.Retries, endRetries = context.WithCancel(w.Requests)
	defer endRetries()
	var helpers sync.WaitGroup
	helpers.Go(w.watch)
	if w.o.Limit > 0 {
		helpers.Go(w.stopWithoutJobs)
	}
	helpers.Go(func() {
		select {
		case <-ctx.Done():
			w.stoppedAt = time.Now()
			close(w.stopped)
		case <-w.Requests.Done():
			return
		}
		defer time.AfterFunc(w.o.DrainTime, endRetries).Stop()
		for again := true; again; again = w.Retries.Err() == nil && w.runsJobs() { // a last delete has found a full queue
			for w.runsJobs() && retry.Sleep(w.Retries, watchStep) {
			}
			w.drain()
			retry.Sleep(w.Requests, w.o.RequestTimeout)
		}
		endRequests()
	})
	context.AfterFunc(w.Receiving, w.startNoMore)
	err := w.host.Receive(w.Receiving)
	if failed, ok := errors.AsType[heartbeatError](context.Cause(w.Receiving)); ok {
		err = failed.error
	}
	w.stop(nil)
	if ctx.Err() != nil {
		err = nil
	} else if err != nil {
		err = fmt.Errorf("receive from %s: %w", w.o.Queue, err)
		onFailure()
	}
	w.awaitSettled()
	endRequests()
	helpers.Wait()
	return err
}

// awaitSettled waits until all messages are deleted, returned or lost.
func (w *Worker) awaitSettled() {
	for w.heldMessages() > 0 {
		<-w.changed
	}
}

// slots returns how many jobs may run now. The caller holds the mutex.
func (w *Worker) slots() int {
	if !process.wantsJobs(w) {
		return 0
	}
	return w.ownSlots()
}

// room returns how many more jobs the worker needs for its slots. The caller holds the mutex.
func (w *Worker) room() int {
	if w.batches != nil && w.slots() > 0 {
		return w.batches.room()
	}
	return w.slots() - len(w.running) - len(w.waiting)
}

// ownSlots is like slots, but ignores jobs that must run alone.
func (w *Worker) ownSlots() int {
	if w.pausing > 0 {
		return 0
	}
	if w.o.Throttle == nil {
		return w.o.Concurrency
	}
	n := min(max(w.o.Throttle(), 0), w.o.Concurrency)
	w.throttled = w.throttled || n < w.o.Concurrency
	return n
}

func (w *Worker) runsJobs() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	hasOpenBatch := w.batches != nil && len(w.waiting) > 0
	return hasOpenBatch || slices.ContainsFunc(w.running, func(j *Job) bool { return !j.over || j.blocked })
}

func (w *Worker) heldMessages() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held
}
