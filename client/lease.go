package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// longestLeasePause limits the time between two attempts to extend a lease.
const longestLeasePause = time.Second

// work runs one job and extends its lease. Then it deletes the message or returns it. In a FIFO queue, it reports whether the
// message is deleted.
func (w *worker) work(jobs context.Context, l leased) (deleted bool) {
	l.followUps = &followUps{} // before keepLease reads l
	ctx, end := context.WithCancelCause(jobs)
	kept := make(chan struct{})
	renewal := time.AfterFunc(time.Until(l.since.Add(w.o.VisibilityTimeout/2)), func() {
		defer close(kept)
		w.keepLease(ctx, end, l)
	})
	err := w.job(ctx, l.Delivery)
	lost := errors.Is(context.Cause(ctx), ErrLeaseLost)
	end(nil)
	if !renewal.Stop() {
		<-kept
	}
	switch {
	case err == nil:
		return w.finish(jobs, l.Delivery, l.followUps.all())
	case lost:
		w.o.OnError(fmt.Errorf("job of message %s, which another worker can receive: %w", l.MessageID, err))
	default:
		o := w.o.withBackoff(returnAfter(err), &l.Delivery)
		if o.Error != "" {
			w.o.OnError(fmt.Errorf("job of message %s: %w", l.MessageID, err))
		}
		if errors.Is(context.Cause(jobs), ErrDrained) && !o.Dead {
			o = ReturnOptions{} // the worker has stopped the job
		}
		w.jobs.Go(func() { w.returnMessage(jobs, l.Delivery, o) })
	}
	return false
}

// finish deletes the message of a job that succeeded, and sends its follow-up messages. It waits for
// the response in a FIFO queue, and with follow-up messages, because the client cannot combine such
// requests.
func (w *worker) finish(jobs context.Context, d Delivery, followUps []FollowUp) (deleted bool) {
	if len(followUps) == 0 && !*w.isFIFO {
		w.jobs.Go(func() { _ = w.deleteMessage(jobs, d, nil) })
		return false
	}
	err := w.deleteMessage(jobs, d, followUps)
	if len(followUps) > 0 && isRejected(err) {
		w.returnMessage(jobs, d, ReturnOptions{Error: reason(fmt.Errorf("follow-up message to %s rejected: %w", targets(followUps), err))})
	}
	return err == nil
}

// targets returns the names of the queues to which messages go.
func targets(followUps []FollowUp) string {
	var queues []string
	for _, f := range followUps {
		queues = append(queues, f.Queue)
	}
	slices.Sort(queues)
	return strings.Join(slices.Compact(queues), " or ")
}

// isRejected reports whether the cluster has rejected the follow-up messages of a delete, and not the
// delete itself.
func isRejected(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return err != nil // not UTF-8 text
	}
	switch e.Code {
	case CodeMessageNotFound, CodeReceiptSuperseded, CodeMessageNotLeased:
		return false
	case CodeQueueFull:
		return e.Outcome == NotApplied
	}
	return isFinal(err) && e.Outcome == NotApplied
}

// deleteMessage deletes the message of a finished job. It returns the last error.
func (w *worker) deleteMessage(jobs context.Context, d Delivery, followUps []FollowUp) error {
	return w.retry(jobs, "delete message "+d.MessageID+", which may be received again", func() error {
		return w.c.Delete(w.requests, w.queue, d.ReceiptHandle, followUps...)
	})
}

// returnMessage returns a message whose job has failed or has not started.
func (w *worker) returnMessage(jobs context.Context, d Delivery, o ReturnOptions) {
	_ = w.retry(jobs, "return message "+d.MessageID+", which is ready again when its lease expires", func() error {
		_, err := w.c.Return(w.requests, w.queue, ByReceipt(d.ReceiptHandle), o)
		return err
	})
}

// retry repeats the last request for a message until the lease may have expired or the jobs must end. It
// returns the last error, which OnError has got.
func (w *worker) retry(jobs context.Context, what string, request func() error) error {
	finished := time.Now()
	unsure := false // an earlier attempt may have been applied
	for pause := firstPause; ; pause = min(2*pause, longestReceivePause) {
		err := request()
		if e, ok := errors.AsType[*Error](err); err == nil || ok && (unsure || e.Outcome == Unknown) && e.Code == CodeMessageNotFound {
			return nil // the message has left the queue
		}
		w.o.OnError(fmt.Errorf("%s: %w", what, err))
		if isFinal(err) || isRejected(err) || time.Since(finished) > w.o.VisibilityTimeout || !pauseAfter(jobs, err, pause) {
			return err
		}
		unsure = unsure || OutcomeOf(err) == Unknown
	}
}

// keepLease extends the lease until ctx ends, each time after half of the visibility timeout. It
// ends ctx if the lease is lost.
func (w *worker) keepLease(ctx context.Context, end context.CancelCauseFunc, l leased) {
	length := w.o.VisibilityTimeout
	over, next := l.since.Add(length), l.since.Add(length/2)
	for sleep(ctx, time.Until(next)) {
		asked := time.Now()
		attempt, cancel := context.WithDeadline(ctx, over)
		err := w.c.ChangeVisibility(attempt, w.queue, l.ReceiptHandle, length)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			over, next = asked.Add(length), asked.Add(length/2)
			continue
		case isGone(err), !time.Now().Before(over):
			w.o.OnError(fmt.Errorf("extend lease of message %s: %w", l.MessageID, err))
			end(ErrLeaseLost)
			return
		}
		w.o.OnError(fmt.Errorf("extend lease of message %s, will retry: %w", l.MessageID, err))
		next = time.Now().Add(min(length/10, longestLeasePause))
		if next.After(over) {
			next = over
		}
	}
}

// isGone reports whether the worker no longer has the message.
func isGone(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && (e.Status == http.StatusNotFound || e.Status == http.StatusConflict)
}
