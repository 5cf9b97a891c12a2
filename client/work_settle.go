package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// deleteSoon deletes the message of a job that succeeded, and does not wait. On the stream, this needs no goroutine.
func (w *worker) deleteSoon(j *job, result string) {
	if s := w.c.streams; s != nil {
		fields, _ := deleteEntry(j.ReceiptHandle, result) // both are UTF-8
		l, _ := s.submit(&request{operation: operation{queue: w.queue, action: deleteMessage}, fields: fields, done: func(r *request) {
			if s.closeWrite(r); r.err == nil {
				w.settled()
			} else {
				go w.finish(j, result, nil, r.doubt)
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
func (w *worker) finish(j *job, result string, followUps []FollowUp, doubt bool) {
	err := w.retry("delete message "+j.MessageID+", which may be received again", doubt, func() error {
		return w.deleteTraced(j, result, followUps)
	})
	if len(followUps) > 0 && isRejected(err) {
		w.returnMessage(j, ReturnOptions{Error: reason(fmt.Errorf("follow-up message to %s rejected: %w", targets(followUps), err))})
		return
	}
	w.settled()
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
	case CodeQueueFull, CodeSetSealed:
		return e.Outcome == NotApplied
	}
	return isFinal(err) && e.Outcome == NotApplied
}

// returnMessage returns a message whose job has failed.
func (w *worker) returnMessage(j *job, o ReturnOptions) {
	w.requestReturn(j, o)
	w.settled()
}

// returnUnused returns a message whose job has not begun. A worker with a limit can then receive it again.
func (w *worker) returnUnused(j *job) {
	w.requestReturn(j, ReturnOptions{})
	w.mu.Lock()
	w.left++
	w.mu.Unlock()
	w.settled()
}

func (w *worker) requestReturn(j *job, o ReturnOptions) {
	_ = w.retry("return message "+j.MessageID+", which is ready again when its lease expires", false, func() error {
		_, err := w.c.Return(w.requests, w.queue, ByReceipt(j.ReceiptHandle), o)
		return err
	})
}

// retry repeats the last request for a message until the lease may have expired or the drain time is over. It returns the last
// error, which OnError has got. With doubt, an earlier attempt may have been applied.
func (w *worker) retry(what string, doubt bool, request func() error) error {
	finished := time.Now()
	for pause := firstPause; ; pause = min(2*pause, longestReceivePause) {
		err := request()
		if e, ok := errors.AsType[*Error](err); err == nil || ok && (doubt || e.Outcome == Unknown) && e.Code == CodeMessageNotFound {
			return nil // the message has left the queue
		}
		w.o.OnError(fmt.Errorf("%s: %w", what, err))
		if isFinal(err) || isRejected(err) || isGone(err) || time.Since(finished) > w.o.VisibilityTimeout || !pauseAfter(w.retries, err, pause) {
			return err
		}
		doubt = doubt || OutcomeOf(err) == Unknown
	}
}
