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

// suspension is the end of a run that is neither a success nor a failure: a wait or a call, or else
// Wait.Kind is KindRestart, or KindStop for a stop that the handler has returned. A stop without a name
// comes from errJobStopped or an interruption.
type suspension struct {
	ReturnOptions
	isStoppable bool
	isParallel  bool            // The call has met another step, wait or call. See flow.isParallel.
	body        string          // the new one for a restart, or the fields of a claim
	rollback    rollbackOptions // of a call
	replayMs    int64           // see StepEntry.ReplayMs
	read        int             // see flow.lastRead
}

func newSuspension(kind StepKind, name string) *suspension {
	return &suspension{ReturnOptions: ReturnOptions{Wait: &JobWait{Kind: kind, Name: name}}}
}

// is reports whether s has a kind. s can be nil.
func (s *suspension) is(kind StepKind) bool { return s != nil && s.Wait.Kind == kind }

// suspend returns a job whose run has ended with a suspension. Its children get the same care as follow-up messages.
func (w *consumer) suspend(j *job, o *suspension) {
	e := &ending{wait: o, rollback: o.rollback, overflow: true}
	if o.is(KindRestart) {
		e.followUps, e.unread = j.made.unsentFollowUps(), j.unreadSignals()
	}
	for _, child := range o.Wait.Children {
		e.followUps = append(e.followUps, FollowUp{o.Wait.Queue, child})
	}
	w.finishAndSend(j, e)
}

// requestEnd sends the request of an ending.
func (w *consumer) requestEnd(j *job, e *ending) error {
	switch {
	case e.try != nil:
		o := operation{w.queue, renewLease, true}
		return w.c.saveTry(j.saveContext(), o, j.ReceiptHandle, w.o.VisibilityTimeout, *e.try, e.rollback)
	case e.step != nil:
		return j.requestSave(*e.step, e.followUps)
	case e.wait.is(KindRestart):
		return w.requestRestart(j, e)
	case e.wait.is(KindStop):
		return w.returnWith(j, entry(`,"Stopped":true`))
	case e.wait.is(kindClaim):
		return w.returnWith(j, entry(e.wait.body))
	case e.wait == nil:
		e.output = j.unconfirmedOutput()
		return w.c.delete(j.endContext(), w.queue, j.ReceiptHandle, e)
	}
	o, wait := e.wait.ReturnOptions, *e.wait.Wait
	o.Wait, wait.Children = nil, nil
	for _, f := range e.followUps { // they may have a trace context now
		wait.Children = append(wait.Children, f.Message)
	}
	receipt := ByReceipt(j.ReceiptHandle)
	fields, err := returnEntry(receipt, o)
	if err != nil {
		return err
	}
	options, err := w.waitOptions(j, e).withRollback(e.rollback)
	if err != nil {
		return err
	}
	if fields, err = fields.withOutput(j.unconfirmedOutput()).withWaitAnd(&wait, options); err != nil {
		return err
	}
	if e.rollback.isSet() {
		return w.c.unbatched(j.endContext(), operation{w.queue, returnMessage, true}, fields)
	}
	return w.c.named(j.endContext(), receipt, operation{w.queue, returnMessage, true}, fields).Err
}

// waitOptions returns the fields of a wait that only a worker sends.
func (w *consumer) waitOptions(j *job, e *ending) (fields entry) {
	// Progress stays during a wait, so the worker's own "waiting for room" must be replaced.
	if text, isSet := j.made.ownProgress(); isSet || e.full != "" {
		progress, _ := newEntry("Progress", text) // SetProgress has checked it
		fields = append(entry(","), progress...)
	}
	if e.wait.isStoppable {
		fields = append(fields, `,"Stoppable":true`...)
	}
	// A postponed job is delayed, and a worker that ends with an empty queue would leave it behind.
	if e.wait.Wait.Kind == KindCall && !w.o.UntilEmpty && w.o.Limit == 0 {
		fields = append(fields, `,"Postpone":true`...)
	}
	if e.wait.read > 0 {
		fields = fields.withNumber("Read", int64(e.wait.read))
	}
	fields, _ = fields.withText("Meta", e.wait.Wait.meta) // it is ASCII
	return fields.withFlag("Parallel", e.wait.isParallel).withReplayMs(e.wait.replayMs)
}

// requestRestart sends a restart. It cannot carry a progress, and the stored one stays. So the
// handler's progress is stored first, and the worker's "waiting for room" only between two requests.
func (w *consumer) requestRestart(j *job, e *ending) error {
	restart, err := newEntry("MessageBody", e.wait.body)
	if err == nil && len(e.followUps) > 0 {
		restart, err = restart.withFollowUps(e.followUps)
	}
	if err != nil {
		return err
	}
	if e.status != "" {
		j.made.clearStatus()
	}
	if j.made.unsent() != nil {
		_ = j.lease.Renew(w.Retries) // the restart matters more than its progress
	}
	err = w.returnWith(j, slices.Concat(entry(`,"Restart":{`), restart.withUnread(e.unread), entry("}")))
	if err != nil && e.status != "" {
		j.made.showStatus(e.status)
		_ = j.lease.Renew(w.Retries)
	}
	return err
}

// returnWith returns a job with a field that begins with a comma.
func (w *consumer) returnWith(j *job, field entry) error {
	receipt, err := newEntry("ReceiptHandle", j.ReceiptHandle)
	if err != nil {
		return err
	}
	fields := append(receipt, field...).withOutput(j.unconfirmedOutput())
	return w.c.unbatched(j.endContext(), operation{w.queue, returnMessage, true}, fields)
}
