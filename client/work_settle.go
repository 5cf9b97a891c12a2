package client

import (
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
)

// deleteSoon deletes the message of a job that succeeded, and does not wait. On the stream, this needs no goroutine.
func (w *consumer) deleteSoon(j *job, result string) {
	if s := w.c.streams; s != nil && j.unreadSignals() == nil {
		fields, _ := deleteEntry(j.ReceiptHandle, result) // both are UTF-8
		fields = fields.withOutput(j.unconfirmedOutput())
		l, _ := s.Submit(&stream.Request{Queue: w.queue, Action: deleteMessage, Fields: fields, Done: func(r *stream.Request) {
			s.CloseWrite(r)
			switch {
			case r.Err != nil:
				go w.finish(j, result, nil, r.Doubt)
			case r.Result.Warnings != nil:
				go func() { // a logger can block
					w.reportWarnings(j.MessageID, *warningsOf(&r.Result)...)
					w.Settled()
				}()
			default:
				w.Settled()
			}
		}})
		if l != nil {
			return
		}
	}
	go w.finish(j, result, nil, false)
}

// finish deletes the message of a job that succeeded, and sends its follow-up messages. With doubt, an earlier delete may have
// been applied.
func (w *consumer) finish(j *job, result string, followUps []FollowUp, doubt bool) {
	e := &ending{result: result, followUps: followUps, unread: j.unreadSignals(), overflow: true}
	if len(followUps) > 0 {
		w.finishAndSend(j, e)
		return
	}
	var err error
	_ = w.retry(deleteOf(j), doubt, func() error {
		if err = w.deleteTraced(j, e); lacksRoom(err) {
			return nil // the cluster has decided
		}
		return err
	})
	if lacksRoom(err) { // for the result
		w.finishAndSend(j, e)
		return
	}
	w.Settled()
}

func deleteOf(j *job) string {
	return "delete message " + j.MessageID + ", which may be received again"
}

// isDeleted reports whether a message has left its queue. With doubt, an earlier attempt may have been applied.
func isDeleted(err error, doubt bool) bool {
	return err == nil || (doubt || OutcomeOf(err) == Unknown) && hasCode(err, CodeMessageNotFound)
}

// returnMessage returns a message whose job has failed. cause is the job's error, or nil if
// the worker returns the message for a reason of its own.
func (w *consumer) returnMessage(j *job, o ReturnOptions, cause error) {
	var more entry
	if o.Error != "" || o.Dead {
		more = more.withFlag("RollBack", rollsBack(cause) && j.flowIfAny().hasCompensation())
		more = more.withFlag("Technical", o.Dead && !isDecision(cause))
		if slices.ContainsFunc(j.Steps, func(e StepEntry) bool { return e.Kind == KindSignal && e.Sent > 0 }) {
			more = more.withUnread(j.unreadSignals())
		}
	}
	w.requestReturn(j, o, more.withOutput(j.unconfirmedOutput()))
	w.Settled()
}

// ReturnUnused implements worker.Runner.
func (j *job) ReturnUnused(delay *time.Duration) {
	if j.lease.IsInterrupted() {
		j.worker.requestReturn(j, ReturnOptions{}, entry(`,"Stopped":true`))
		return
	}
	j.worker.requestReturn(j, ReturnOptions{Delay: delay, NotBegun: true}, nil)
}

// requestReturn can add more fields, each of which begins with a comma.
func (w *consumer) requestReturn(j *job, o ReturnOptions, more entry) {
	_ = w.retry("return message "+j.MessageID+", which is ready again when its lease expires", false, func() error {
		if len(more) > 0 {
			fields, _ := returnEntry(ByReceipt(j.ReceiptHandle), o) // its texts are UTF-8
			return w.c.unbatched(j.endContext(), operation{w.queue, returnMessage, true}, append(fields, more...))
		}
		_, err := w.c.returnMessage(j.endContext(), w.queue, ByReceipt(j.ReceiptHandle), o)
		return err
	})
}

// retry repeats the last request for a message until the lease may have expired or the drain time is over. It returns the last
// error, which OnError has got. With doubt, an earlier attempt may have been applied.
func (w *consumer) retry(what string, doubt bool, request func() error) error {
	finished := time.Now()
	for pause := retry.FirstPause; ; pause = min(2*pause, longestReceivePause) {
		err := request()
		if isDeleted(err, doubt) {
			return nil
		}
		w.o.OnError(fmt.Errorf("%s: %w", what, err))
		if isFinal(err) || isGone(err) || time.Since(finished) > w.o.VisibilityTimeout || !pauseAfter(w.Retries, err, pause) {
			return err
		}
		doubt = doubt || OutcomeOf(err) == Unknown
	}
}
