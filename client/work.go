package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"
)

// The defaults of WorkerOptions.
const (
	DefaultWait       = 20 * time.Second
	DefaultVisibility = 30 * time.Second
	DefaultDrainTime  = 30 * time.Second
)

const (
	longestReceivePause = 5 * time.Second
)

var (
	// ErrLeaseLost is the cause with which the context of a job ends if another consumer may
	// receive its message.
	ErrLeaseLost = errors.New("the lease of the message was lost")
	// ErrDrained is the cause with which the context of a job ends after the drain time.
	ErrDrained = errors.New("the worker is stopping, and the job took too long")
)

// WorkerOptions are the options of Work. The zero value runs one job at a time.
type WorkerOptions struct {
	Concurrency int // jobs at a time; 0 means 1
	// Wait is how long a receive waits for messages, in whole seconds up to 20. 0 means
	// DefaultWait, or no wait with a Limit.
	Wait time.Duration
	// VisibilityTimeout is how long a message stays leased if the worker fails, in whole seconds
	// from 2. 0 means DefaultVisibility. Work extends the lease while the job runs, so a job can
	// take longer.
	VisibilityTimeout time.Duration
	// DrainTime is how long jobs can continue after the context of Work has ended. Then their own
	// contexts end, and their messages are ready again at once, without a failed attempt. 0 means
	// DefaultDrainTime.
	DrainTime time.Duration
	// Limit ends Work after this number of messages, or when a receive returns none. 0 means no
	// limit.
	Limit int
	// OnError is called for failed jobs and requests, after which Work continues. Several
	// goroutines may call it at the same time.
	OnError func(error)

	// Batch is the largest number of messages in one receive. 0 means MaxBatch.
	//
	// Deprecated: Work chooses the number from Concurrency and the duration of the jobs.
	Batch int
	// Backoff returns the time until the message of a failed job is ready again. receiveCount is 1
	// the first time. nil means the retry delay of the queue.
	//
	// Deprecated: Set the RetryDelay of the queue, or return RetryAfter from the job.
	Backoff func(receiveCount int) time.Duration
}

// withDefaults returns the options with their defaults.
func (o WorkerOptions) withDefaults() WorkerOptions {
	o.Concurrency = max(o.Concurrency, 1)
	switch {
	case o.Wait != 0:
	case o.Limit == 0:
		o.Wait = DefaultWait
	default:
		o.Wait = -1
	}
	if o.VisibilityTimeout == 0 {
		o.VisibilityTimeout = DefaultVisibility
	}
	o.VisibilityTimeout = max(o.VisibilityTimeout, 2*time.Second)
	if o.DrainTime == 0 {
		o.DrainTime = DefaultDrainTime
	}
	if o.OnError == nil {
		o.OnError = func(error) {}
	}
	return o
}

// workerName returns the name of the host and the process ID, such as "payments-1/4711".
func workerName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	process := "/" + strconv.Itoa(os.Getpid())
	return host[:min(len(host), MaxWorkerBytes-len(process))] + process
}

// worker is one call of Work.
type worker struct {
	c       *Client
	queue   string
	name    string
	o       WorkerOptions
	job     func(context.Context, Delivery) error
	jobs    sync.WaitGroup // and the requests after them
	backlog backlog
	isFIFO  *bool // whether the queue is a FIFO queue; nil: unknown

	requests context.Context // for deleting and returning messages; ends later than the jobs
}

// Work receives messages and calls job for each one, in up to Concurrency goroutines. If job
// returns nil, Work deletes the message. Otherwise it returns the message with the text of the
// error, and the settings of the queue decide when the next attempt begins and how many there are.
// A job can decide itself with RetryAfter and GiveUp, and send follow-up messages with Delivery.Send.
//
// In a FIFO queue, the jobs of a group run one after the other. Each one begins when the last message is
// deleted.
//
// Work extends the lease while the job runs. If it loses the lease, the context of the job ends
// with ErrLeaseLost. A message can be received twice, so jobs must be able to run twice.
//
// If jobs are short, Work also receives the messages that it can start within the next 100 ms. It
// returns those that do not start within a second, so that other workers can run them.
//
// When ctx ends, Work receives no more messages, gives jobs the drain time to finish, and returns
// nil. It returns an error if the queue does not exist or the credentials are rejected.
func (c *Client) Work(ctx context.Context, queue string, o WorkerOptions, job func(ctx context.Context, d Delivery) error) error {
	o = o.withDefaults()
	w := &worker{c: c, queue: queue, name: workerName(), o: o, job: job, backlog: newBacklog(o.Concurrency, o.Limit)}
	receiving, endReceiving := context.WithCancel(ctx)
	jobs, endJobs := context.WithCancelCause(context.WithoutCancel(ctx))
	requests, endRequests := context.WithCancel(context.WithoutCancel(ctx))
	w.requests = requests
	var draining sync.WaitGroup
	draining.Go(func() {
		select {
		case <-ctx.Done():
		case <-requests.Done():
		}
		if sleep(requests, w.o.DrainTime) {
			endJobs(ErrDrained)
		}
		if sleep(requests, c.timeout) {
			endRequests()
		}
	})
	err := w.receive(receiving, jobs)
	endReceiving()
	w.jobs.Wait()
	endRequests()
	draining.Wait()
	endJobs(nil)
	return err
}

// receive starts jobs until ctx ends, the limit is reached or an error is final.
func (w *worker) receive(ctx, jobs context.Context) error {
	pause := firstPause
	for {
		most := w.backlog.wait(ctx)
		if most == 0 {
			return nil
		}
		deliveries, err := w.receiveNext(ctx, most)
		w.start(ctx, jobs, deliveries)
		switch {
		case ctx.Err() != nil:
			return nil
		case isFinal(err):
			return fmt.Errorf("receive from %s: %w", w.queue, err)
		case err != nil:
			w.o.OnError(fmt.Errorf("receive from %s: %w", w.queue, err))
			if !pauseAfter(ctx, err, pause) {
				return nil
			}
			pause = min(2*pause, longestReceivePause)
		case w.o.Limit > 0 && len(deliveries) == 0:
			w.backlog.lastReceived()
		default:
			pause = firstPause
		}
	}
}

// receiveNext receives messages. Before the first time, it asks whether their order matters.
func (w *worker) receiveNext(ctx context.Context, most int) ([]Delivery, error) {
	if w.isFIFO == nil {
		q, err := w.c.Queue(ctx, w.queue)
		if err != nil {
			return nil, err
		}
		if w.isFIFO = &q.FIFO; q.FIFO {
			w.backlog.keepOrder()
		}
	}
	return w.c.Receive(ctx, w.queue, ReceiveOptions{
		Max: w.o.batchOf(most), Wait: w.o.Wait, VisibilityTimeout: &w.o.VisibilityTimeout, SystemAttributes: true, Worker: w.name,
	})
}

// start runs the jobs of received messages as soon as possible. It returns messages that wait for
// too long, and all that wait when ctx ends.
func (w *worker) start(ctx, jobs context.Context, deliveries []Delivery) {
	start, wait := w.backlog.add(deliveries)
	for range start {
		w.jobs.Go(func() {
			for l, ok := w.backlog.next(); ok; l, ok = w.backlog.next() {
				began := time.Now()
				deleted := w.work(jobs, l)
				w.backlog.finished(time.Since(began))
				for _, later := range w.backlog.release(l.Group(), deleted) {
					w.jobs.Go(func() { w.returnMessage(jobs, later.Delivery, ReturnOptions{}) })
				}
			}
		})
	}
	if !wait {
		return
	}
	w.jobs.Go(func() {
		waited := longestAhead
		if !sleep(ctx, longestAhead) {
			waited = 0
		}
		for _, l := range w.backlog.remove(waited) {
			w.jobs.Go(func() { w.returnMessage(jobs, l.Delivery, ReturnOptions{}) })
		}
	})
}

// isFinal reports whether a retry would fail again.
func isFinal(err error) bool {
	if err == nil {
		return false
	}
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return true // the request was never sent
	}
	switch e.Status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		return false
	}
	if e.Status == http.StatusNotFound && e.Code == "" { // a proxy that knows no node at the moment
		return false
	}
	return e.Status >= 300 && e.Status < 500
}
