package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	benchVisibility  = 30 * time.Second
	drainCallers     = 16
	cleanUpTime      = 10 * time.Second
	drainTimeout     = 2 * benchVisibility // without receiving anything
	progressInterval = time.Second         // between two lines of progress
	fillTime         = 6 * time.Hour       // for mode fill, which ends when its messages are sent
)

// bench is one run. The counters are shared by all callers.
type bench struct {
	o        *Options
	client   *client.Client
	nodes    []*client.Client // one for each node, which all callers share
	queue    string
	ledger   *ledger
	schedule *schedule

	operations               histogram // whole operations, from their scheduled start
	sends, receives, deletes histogram // the parts of a loop
	sent                     atomic.Int64
	failed                   atomic.Int64
	lateMessages             atomic.Bool // a receive failed: leased messages may be received late
	repeats                  atomic.Bool // a request of a worker failed: messages may be received twice
	lastError                atomic.Pointer[error]
}

// Run measures, drains, checks and cleans up. It fails when something was lost, duplicated or
// out of order.
func Run(ctx context.Context, o *Options, c *client.Client, out, progress io.Writer) (err error) {
	queue := "bench-" + rand.Text()
	b := &bench{o: o, client: c, queue: queue, ledger: newLedger(o.Callers)}
	if err := b.connect(); err != nil {
		return err
	}
	defer b.disconnect()
	settings := client.QueueSettings{MaxLength: QueueLength, VisibilityTimeout: int64(benchVisibility / time.Second)}
	if _, err := c.CreateQueue(ctx, queue, settings); err != nil {
		return fmt.Errorf("bench queue: %w", err)
	}
	if o.Mode == ModeFill {
		return b.fill(ctx, out, progress)
	}
	defer func() {
		if cleanErr := b.cleanUp(ctx); cleanErr != nil && errors.Is(err, ErrStopped) {
			err = cleanErr
		} else {
			err = errors.Join(err, cleanErr)
		}
	}()
	elapsed, err := b.load(ctx, progress)
	if err != nil {
		return err
	}
	left, err := int64(0), ctx.Err()
	if err == nil {
		left, err = b.drain(ctx, progress)
	}
	switch {
	case ctx.Err() != nil:
		return b.reportInterrupted(out, elapsed)
	case err != nil:
		return err
	}
	return b.report(out, elapsed, left)
}

// fill sends the messages and leaves them there.
func (b *bench) fill(ctx context.Context, out, progress io.Writer) error {
	elapsed, err := b.load(ctx, progress)
	if err != nil {
		return err
	}
	sent := b.sent.Load()
	_, err = fmt.Fprintf(out, "%d messages of %d bytes are in the queue %s after %s, %.0f/s\n",
		sent, b.o.Size, b.queue, shown(elapsed), float64(sent)/elapsed.Seconds())
	if err == nil && sent < int64(b.o.Messages) {
		err = fmt.Errorf("%d of %d messages were sent", sent, b.o.Messages)
		if e := b.lastError.Load(); e != nil {
			err = fmt.Errorf("%w; the last failure: %w", err, *e)
		}
	}
	return err
}

// cleanUp deletes the bench's queue, also when the run was interrupted.
func (b *bench) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTime)
	defer cancel()
	if err := b.client.DeleteQueue(ctx, b.queue); err != nil {
		return fmt.Errorf("delete bench queue %s: %w", b.queue, err)
	}
	return nil
}

// newCallers returns n callers, spread over the nodes.
func (b *bench) newCallers(ctx context.Context, n int) ([]*caller, error) {
	token, err := b.client.Token(ctx)
	if err != nil {
		return nil, fmt.Errorf("login: %w", err)
	}
	filler := newFiller(b.o.Size - labelBytes)
	callers := make([]*caller, n)
	for i := range callers {
		callers[i] = &caller{b: b, id: i, api: b.nodes[i%len(b.nodes)], filler: filler, newest: make([]int, b.o.Callers), handled: make(chan int, 1)}
		if b.o.HTTP {
			conn, err := NewConn(b.o.URLs, b.o.TLS, i)
			if err != nil {
				return nil, err
			}
			callers[i].http = &httpCaller{conn: conn, path: "/v1/queue/" + b.queue, login: b.client, token: token}
		}
	}
	return callers, nil
}

// load runs the operations, until their time is over or ctx ends, and returns how long they took.
func (b *bench) load(ctx context.Context, progress io.Writer) (time.Duration, error) {
	callers, err := b.newCallers(ctx, b.o.Callers)
	if err != nil {
		return 0, err
	}
	if b.o.Mode == ModeLoop && !b.o.HTTP {
		defer b.startWorkers(ctx, callers)()
	}
	start := time.Now()
	b.schedule = newSchedule(start, b.o.Duration, b.o.Rate)
	if b.o.Mode == ModeFill {
		b.schedule = newSchedule(start, fillTime, b.o.Rate)
		b.schedule.most = int64(b.o.Messages)
	}
	var running sync.WaitGroup
	for _, c := range callers {
		running.Go(func() {
			c.load(ctx)
			if c.http != nil {
				c.http.conn.Close()
			}
		})
	}
	done := make(chan struct{})
	go func() {
		running.Wait()
		close(done)
	}()
	b.showProgress(progress, start, done)
	return time.Since(start), nil
}

// drain receives and deletes until the queue holds nothing, and returns how many messages it could
// not get.
func (b *bench) drain(ctx context.Context, progress io.Writer) (left int64, err error) {
	if _, err := fmt.Fprintln(progress, "draining"); err != nil {
		return 0, fmt.Errorf("progress: %w", err)
	}
	callers, err := b.newCallers(ctx, min(drainCallers, b.o.Callers))
	if err != nil {
		return 0, err
	}
	for lastProgress := time.Now(); ; {
		var got atomic.Int64
		var running sync.WaitGroup
		for _, c := range callers {
			running.Go(func() { got.Add(c.drain(ctx)) })
		}
		running.Wait()
		if got.Load() > 0 {
			lastProgress = time.Now()
		}
		left, err = b.messagesLeft(ctx)
		if err != nil || left == 0 || time.Since(lastProgress) > drainTimeout {
			return left, err
		}
	}
}

// messagesLeft returns how many messages the queue holds, leased ones included.
func (b *bench) messagesLeft(ctx context.Context) (int64, error) {
	queues, err := b.client.Queues(ctx)
	if err != nil {
		return 0, fmt.Errorf("bench queue: %w", err)
	}
	for _, q := range queues {
		if q.Name == b.queue {
			return q.MessageCount, nil
		}
	}
	return 0, fmt.Errorf("bench queue: %s has disappeared", b.queue)
}

func (b *bench) rememberError(err error) { b.lastError.Store(&err) }

// forgive records that messages may be received again.
func (b *bench) forgive(deliveries []client.Delivery) {
	for _, d := range deliveries {
		if m, ok := parseLabel(d.Body); ok {
			b.ledger.mark(m, mayReturn)
		}
	}
}

// schedule says when operations start. It is shared by all callers.
type schedule struct {
	start, end time.Time
	interval   time.Duration // between two starts of all callers; 0: at once
	most       int64         // operations in all; 0: no limit
	taken      atomic.Int64
}

func newSchedule(start time.Time, length time.Duration, rate float64) *schedule {
	s := &schedule{start: start, end: start.Add(length)}
	if rate > 0 {
		s.interval = time.Duration(float64(time.Second) / rate)
	}
	return s
}

// next waits until the caller's next operation is due and returns the time from which it counts. It
// returns false when the run is over.
func (s *schedule) next(ctx context.Context) (time.Time, bool) {
	now := time.Now()
	taken := s.taken.Add(1)
	if s.most > 0 && taken > s.most {
		return now, false
	}
	if s.interval == 0 {
		return now, now.Before(s.end) && ctx.Err() == nil
	}
	due := s.start.Add(time.Duration(taken-1) * s.interval)
	if !due.Before(s.end) {
		return due, false
	}
	if wait := due.Sub(now); wait > 0 {
		_ = cli.PauseFor(ctx, wait)
	}
	return due, ctx.Err() == nil
}
