package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// longestReceivePause limits the pause between two attempts of a worker.
const longestReceivePause = 5 * time.Second

// consumer connects a worker.Worker to its client and its handler. It implements worker.Host.
type consumer struct {
	*worker.Worker
	c     *Client
	queue string
	name  string
	o     WorkerOptions
	job   func(context.Context, Delivery) error

	pauseMu     sync.Mutex // also guards the sentPauses of the jobs
	pauseLogged time.Time  // when a pause was last logged
}

func (c *Client) newConsumer(
	ctx context.Context, queue string, o WorkerOptions, job func(context.Context, Delivery) error, batch apphook.Batch,
) *consumer {
	if o.OnError == nil {
		o.OnError = func(err error) { c.warnings.log().Warn("fastqueue: worker", "queue", queue, "error", err) }
	}
	if batch.Size == 0 {
		job = o.Middleware.around(queue, job)
	}
	w := &consumer{c: c, queue: queue, name: workerName(), o: o, job: job}
	w.Worker = worker.New(ctx, w, worker.Options{
		Queue: queue, Name: w.name, Concurrency: o.Concurrency, Limit: o.Limit, UntilEmpty: o.UntilEmpty, KeepSlot: o.KeepSlot,
		Wait: o.Wait, VisibilityTimeout: o.VisibilityTimeout, DrainTime: o.DrainTime, TimeLimit: o.TimeLimit,
		Throttle: o.Throttle, OnError: o.OnError, RequestTimeout: c.timeout, Batch: batch, IgnoreInterrupts: o.IgnoreInterrupts,
	})
	return w
}

// Receive implements worker.Host.
func (w *consumer) Receive(ctx context.Context) error {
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
			err = w.Subscribe(ctx, l, w.newDecoder())
		}
		if ctx.Err() != nil {
			return nil
		}
		err = streamError(ctx, err)
		if err == nil || time.Since(began) > longestReceivePause {
			pause = retry.FirstPause
		}
		isProxyBroken := hasConnected && hasCode(err, codeWebSocketRequired)
		switch {
		case isFinal(err) && !isProxyBroken:
			return err
		case err != nil:
			w.o.OnError(fmt.Errorf("receive from %s: %w", w.queue, err))
			if !pauseAfter(ctx, err, pause) {
				<-ctx.Done()
			}
			pause = min(2*pause, longestReceivePause)
		}
	}
}

// newDecoder returns the function that reads the jobs of one subscription.
func (w *consumer) newDecoder() worker.Decoder {
	var frame jobFrame
	return func(jobs []*worker.Job, pushed stream.Jobs) ([]*worker.Job, error) {
		if err := frame.decode(pushed); err != nil {
			return nil, err
		}
		for i := range frame.Messages {
			jobs = append(jobs, &w.newJob(&frame.Messages[i]).lease)
		}
		clear(frame.Messages)
		return jobs, nil
	}
}

// IsQueueEmpty implements worker.Host.
func (w *consumer) IsQueueEmpty(ctx context.Context) (isEmpty, isKnown bool) {
	q, err := w.c.Queue(ctx, w.queue)
	if err != nil && ctx.Err() == nil && !isFinal(err) { // a final one ends the worker
		w.o.OnError(fmt.Errorf("check whether %s is empty: %w", w.queue, err))
	}
	return err == nil && (q.Paused || q.Ready+q.Leased == 0), err == nil
}

// IsGone implements worker.Host.
func (*consumer) IsGone(err error) bool { return isGone(err) }

// Explain implements worker.Host.
func (w *consumer) Explain(err *stream.Error) error { return streamError(w.Values, err) }

// isGone reports whether the worker no longer has the message.
func isGone(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Status == http.StatusNotFound && !e.foreign || e.Code == CodeMessageNotLeased)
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
	if e.outage || e.foreign && e.Status == http.StatusNotFound { // a proxy that knows no node at the moment
		return false
	}
	return e.Status >= 300 && e.Status < 500
}

// maxReleaseBytes is the length of a full Git hash.
const maxReleaseBytes = 40

// workerName names this process for operators, such as "payments-1/4711@v1.2.3".
func workerName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return nameOfProcess(host, os.Getpid(), os.Getenv("FASTQUEUE_RELEASE"))
}

// nameOfProcess returns a name that nodes accept, whatever the host and the release contain.
func nameOfProcess(host string, pid int, release string) string {
	release = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == utf8.RuneError {
			return -1
		}
		return r
	}, release)
	suffix := "/" + strconv.Itoa(pid)
	if release = strings.TrimSpace(release); release != "" {
		// The end of a name, such as the tag of an image, tells releases apart.
		suffix += "@" + strings.ToValidUTF8(release[max(0, len(release)-maxReleaseBytes):], "")
	}
	return firstBytes(host, MaxWorkerBytes-len(suffix)) + suffix
}

// firstBytes cuts a text between two characters.
func firstBytes(text string, most int) string {
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}
