package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// pauseAfterFailure prevents a busy loop while a node is down.
const pauseAfterFailure = 20 * time.Millisecond

// worker is a client with at most one request in flight.
type worker struct {
	*Load
	number int
	api    *client.Client
	random *rand.Rand
	how    []client.SendOption
	step   func(context.Context) // sends the next requests
	keyed  []keyedSend           // sends that it may repeat
	key    *history.Key          // of api, if it can be revoked

	protocol client.Protocol // of api
	receiver *client.Client  // receives instead of api, if that has no recorder

	patience time.Duration // the worker cancels requests after a random time up to this; 0: never

	repeatsSaves bool // it saves steps over HTTP, through a saveRepeater
}

func (w *worker) work(ctx context.Context) {
	for ctx.Err() == nil {
		w.step(ctx)
		w.awaitInterval(ctx)
	}
}

// fork returns a worker with the same clients, for another goroutine.
func (w *worker) fork() *worker {
	other := *w
	other.random = rand.New(rand.NewPCG(w.random.Uint64(), 0))
	return &other
}

// awaitInterval waits until all workers start their next requests.
func (w *worker) awaitInterval(ctx context.Context) {
	if interval := w.o.Interval; interval > 0 {
		nodes.Pause(ctx, interval-time.Since(w.begin)%interval)
	}
	w.awaitRelease(ctx)
}

// plain sends a message, or receives and deletes some.
func (w *worker) plain(ctx context.Context) {
	if w.random.IntN(2) == 0 {
		w.send(ctx, mainQueue, 0)
		return
	}
	for _, d := range w.receive(ctx, mainQueue, receiveOptions{max: 1 + w.random.IntN(smallBatch), lease: Lease}) {
		w.delete(ctx, d)
	}
}

// smallBatch is the number of messages that a worker deletes one by one within their lease.
const smallBatch = 10

// batchSize returns the size of a batch. It is usually small, and sometimes up to the limit.
func (w *worker) batchSize() int {
	if w.random.IntN(8) == 0 {
		return 1 + w.random.IntN(client.MaxBatch)
	}
	return 1 + w.random.IntN(smallBatch)
}

// upTo returns a random duration.
func (w *worker) upTo(longest time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(longest)))
}

// request runs a request to its end, even if the load stops, so that its outcome is known. Only an abort cancels it.
func (w *worker) request(ctx context.Context, do func(context.Context) error) (history.Span, error) {
	w.inFlight.Add(1)
	defer w.inFlight.Add(-1)
	return w.poll(ctx, do)
}

// confirms sends a request, and reports whether it has certainly succeeded.
func (w *worker) confirms(ctx context.Context, what string, codes expected, do func(context.Context) error) bool {
	_, err := w.request(ctx, do)
	outcome, _ := w.outcomeOf(what, err, codes)
	return outcome == history.OK
}

// poll is like request, but does not count the request as in flight. Long polls use it.
func (w *worker) poll(ctx context.Context, do func(context.Context) error) (history.Span, error) {
	whole, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	defer context.AfterFunc(w.aborted, abort)()
	if w.patience > 0 {
		limited, cancel := context.WithTimeout(whole, w.upTo(w.patience))
		defer cancel()
		whole = limited
	}
	span := history.Span{Start: time.Now()}
	err := do(whole)
	span.End = time.Now()
	if err != nil {
		nodes.Pause(ctx, pauseAfterFailure)
	}
	return span, err
}

// expected contains error codes that are valid because of requests by other workers.
type expected map[string]bool

// messageCodes returns the expected error codes of requests about a received message.
func messageCodes() expected {
	return expected{client.CodeMessageNotFound: true, client.CodeReceiptSuperseded: true, client.CodeMessageNotLeased: true}
}

// outcomeOf returns the outcome of a request and its error code. Errors that are neither temporary
// nor expected are violations, and so is the code invalid after a valid request.
func (w *worker) outcomeOf(what string, err error, expected expected) (history.Outcome, string) {
	if err == nil {
		return history.OK, ""
	}
	e, ok := errors.AsType[*client.Error](err)
	switch {
	case !ok:
		w.history.AddFinding(history.Unexpected, what+": "+err.Error())
		return history.Unknown, ""
	case e.Outcome == client.Unknown && e.Code != client.CodeInvalid:
		w.o.Logf("%s, %s after the start: %v", what, time.Since(w.begin).Round(time.Millisecond), err)
		return history.Unknown, e.Code
	case w.key != nil && history.IsDenied(e.Code): // the history has the time of the revocation
	case !expected[e.Code] && !isTemporary(e):
		w.history.AddFinding(history.Unexpected, what+": "+err.Error())
	}
	return history.Rejected, e.Code
}

// isTemporary reports whether an error means that the cluster is currently unavailable.
func isTemporary(e *client.Error) bool {
	return e.Status == 0 || e.Status == http.StatusServiceUnavailable || e.Code == client.CodeDiskLow
}
