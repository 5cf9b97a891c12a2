package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// waitLogPause is the time between two reports of a job that waits for room.
const waitLogPause = time.Minute

// lateTargetTime is how long a finished job waits for a missing queue, set or permission. Services
// that start together create them a moment apart.
const lateTargetTime = 15 * time.Second

// positionOfFollowUp matches the start of an error that is about one follow-up message.
var positionOfFollowUp = regexp.MustCompile(`^(?:Nothing was changed, because )?Send\[(\d+)\](?: cannot be sent\. |\.)`)

// ending is the delete of a job that has succeeded, the return of one that waits, or the save of a
// step that sends messages.
type ending struct {
	result      string
	wait        *suspension  // nil: the job or the step has succeeded
	step        *stepOutcome // nil: the run has ended
	followUps   []FollowUp   // or the children of the wait
	unread      []int        // positions of the signals that no wait has taken
	overflow    bool         // the follow-up messages may fill a queue to twice its maximum length
	full        string       // the queue for which the job waits
	obstruction string       // what that queue does, for the log
	status      string       // the progress that says so
	reported    time.Time    // when OnError was told of that
	rejected    time.Time    // when the cluster first rejected the request

	try      *stepTry        // is saved instead of step, which has not run yet
	rollback rollbackOptions // of the try or call
	output   joboutput.Part  // of a delete
}

func (e *ending) hasFollowUps() bool { return len(e.followUps) > 0 && !e.wait.is(KindCall) }

// awaitsTarget reports whether the follow-up messages lack a queue, set or permission that may still come.
func (e *ending) awaitsTarget(err error) bool {
	isMissing := hasCode(err, CodeQueueNotFound) || hasCode(err, CodeSetNotFound) || hasCode(err, CodeForbidden)
	return isMissing && (e.hasFollowUps() || e.rollback.onRollback != nil) && isUnfit(err) && time.Since(e.rejected) < lateTargetTime
}

// subject names the step or the suspension, for an ending that is no delete.
func (e *ending) subject() string {
	if e.step != nil {
		return describe(KindStep, e.step.Name)
	}
	return describe(e.wait.Wait.Kind, e.wait.Wait.Name)
}

// request describes the request for an error message.
func (e *ending) request(j *job) string {
	switch {
	case e.step != nil:
		return fmt.Sprintf("save %s of message %s", e.subject(), j.MessageID)
	case e.wait != nil:
		return fmt.Sprintf("begin %s of message %s, which may be received again", e.subject(), j.MessageID)
	}
	return deleteOf(j)
}

// sends names the messages that the job sends.
func (e *ending) sends() string {
	switch {
	case e.try != nil:
		return "compensation or commit"
	case e.hasFollowUps():
		return "follow-up jobs"
	case e.wait.is(KindCall):
		return "children"
	case e.wait.is(KindRestart):
		return "new body"
	}
	return "result"
}

// rejection returns why a job is dead whose request the cluster has rejected.
func (e *ending) rejection(err error) error {
	queue, why := e.obstacle(err)
	isDelete, namesMessage := e.wait == nil && e.step == nil, why != err
	if isDelete || e.hasFollowUps() && (namesMessage || !isInvalidStep(err)) {
		if e.step != nil {
			return fmt.Errorf("message of %s to %s rejected: %w", e.subject(), queue, why)
		}
		return fmt.Errorf("follow-up message to %s rejected: %w", queue, why)
	}
	return invalidStep("%s was rejected: %w", e.subject(), err)
}

// missingTarget returns the error of an App's job that sends to a missing queue, and otherwise nil.
// Only the attempt fails, because another part of the application may be deployed later.
func (w *consumer) missingTarget(e *ending, err error) error {
	if !hasCode(err, CodeQueueNotFound) || !w.isOfApp() {
		return nil
	}
	queue, _ := e.obstacle(err)
	return fmt.Errorf("%s: %s is missing, so start its worker or run its sync", CodeQueueNotFound, queue)
}

// obstacle returns the queue that an error is about, and the error without the position by which nodes name the message.
func (e *ending) obstacle(err error) (queue string, why error) {
	if rejected, ok := errors.AsType[*Error](err); ok {
		if found := positionOfFollowUp.FindStringSubmatch(rejected.Detail); found != nil {
			if i, err := strconv.Atoi(found[1]); err == nil && i < len(e.followUps) {
				shorter := *rejected
				shorter.Detail = rejected.Detail[len(found[0]):]
				return e.followUps[i].Queue, &shorter
			}
		}
	}
	sends := e.followUps
	if compensation := e.rollback.onRollback; compensation != nil {
		sends = append(slices.Clip(sends), *compensation)
	}
	return cmp.Or(targets(sends), "the cluster"), err
}

// finishAndSend deletes the message of a job that succeeded, and sends its follow-up messages. If the cluster
// rejects them, the job must not run again.
func (w *consumer) finishAndSend(j *job, e *ending) {
	switch err := w.sendWhenRoom(w.Retries, j, e); {
	case err == ErrDrained:
		w.o.OnError(fmt.Errorf("job of message %s will run again: the worker is stopping, and %s %s its %s",
			j.MessageID, e.full, e.obstruction, e.sends()))
		w.returnMessage(j, ReturnOptions{}, nil)
	case isUnfit(err):
		if why := w.missingTarget(e, err); why != nil {
			w.failed(j, why, nil)
			return
		}
		why := e.rejection(err)
		fate := "is dead"
		if j.flowIfAny().hasCompensation() { // a stop would roll it back
			fate = "cannot go on"
		}
		w.o.OnError(fmt.Errorf("job of message %s %s: %w", j.MessageID, fate, why))
		w.returnMessage(j, ReturnOptions{Error: reason(why), Dead: true}, nil)
	default:
		w.Settled()
	}
}

// sendWhenRoom repeats the request of an ending until the cluster has accepted or finally rejected it.
// It returns ErrDrained if ctx ends during a wait for room.
func (w *consumer) sendWhenRoom(ctx context.Context, j *job, e *ending) error {
	var err error
	_ = w.retry(e.request(j), false, func() error {
		if err = w.deleteTraced(j, e); lacksRoom(err) || isUnfit(err) {
			return nil // the cluster has decided
		}
		return err
	})
	e.rejected = time.Now()
	if lacksRoom(err) || e.awaitsTarget(err) {
		err = w.awaitRoom(ctx, j, e, err)
	}
	return err
}

// awaitRoom keeps the lease of a job and repeats its request. It returns ErrDrained when ctx ends.
func (w *consumer) awaitRoom(ctx context.Context, j *job, e *ending, full error) error {
	w.reportWait(j, e, full)
	if e.step == nil {
		j.lease.LendSlot()
	} else {
		defer j.flow().pauses.begin()() // after the time limit, the step would run again
		defer j.lease.LendSlotDuringSave()()
		defer j.made.clearStatus()
	}
	var renewed time.Time
	longest := min(longestReceivePause, w.o.VisibilityTimeout/5)
	for pause, doubt := retry.FirstPause, false; ; pause = min(2*pause, longest) {
		if asked := time.Now(); asked.Sub(renewed) >= w.o.VisibilityTimeout/4 && j.lease.Renew(ctx) == nil {
			renewed = asked
		}
		if left := lateTargetTime - time.Since(e.rejected); left > 0 {
			pause = min(pause, left)
		}
		if !retry.Sleep(ctx, pause) {
			return ErrDrained
		}
		switch err := w.deleteTraced(j, e); {
		case err == nil, e.step == nil && isDeleted(err, doubt):
			return nil
		case e.awaitsTarget(err):
			w.reportWait(j, e, err)
		case isUnfit(err):
			return err
		case isGone(err), isFinal(err):
			w.o.OnError(fmt.Errorf("%s: %w", e.request(j), err))
			return err
		case lacksRoom(err):
			w.reportWait(j, e, err)
			fallthrough
		default:
			doubt = doubt || OutcomeOf(err) == Unknown
		}
	}
}

// reportWait tells OnError and the job's progress what it waits for, if that is another queue or waitLogPause is over.
func (w *consumer) reportWait(j *job, e *ending, full error) {
	queue, why := e.obstacle(full)
	e.obstruction = "does not accept"
	if lacksRoom(full) {
		e.obstruction = "has no room for"
	}
	if queue == e.full && time.Since(e.reported) < waitLogPause {
		return
	}
	e.full, e.reported = queue, time.Now()
	progress := "waiting for room in " + queue + " for its " + e.sends()
	if !lacksRoom(full) {
		progress = fmt.Sprintf("waiting up to %.0f seconds to send its %s to %s", lateTargetTime.Seconds(), e.sends(), queue)
	}
	if rejected, ok := errors.AsType[*Error](why); ok && rejected.Detail != "" {
		progress += ": " + rejected.Detail
	}
	w.o.OnError(fmt.Errorf("job of message %s keeps its lease, and is %s", j.MessageID, progress))
	e.status = strings.ToValidUTF8(progress[:min(len(progress), MaxProgressBytes)], "")
	j.made.showStatus(e.status)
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

// lacksRoom reports whether follow-up messages can be sent when other jobs have ended.
func lacksRoom(err error) bool {
	return hasCode(err, CodeQueueFull) || hasCode(err, CodeDiskLow)
}

// isUnfit reports whether the follow-up messages of a delete cannot be sent, however long the worker waits.
func isUnfit(err error) bool {
	e, ok := errors.AsType[*Error](err)
	switch {
	case !ok:
		return err != nil // not UTF-8 text
	case e.Outcome != NotApplied, e.Code == CodeMessageNotFound, e.Code == CodeReceiptSuperseded, e.Code == CodeMessageNotLeased:
		return false
	}
	return isInvalid(e) || !e.foreign && slices.Contains([]int{http.StatusForbidden, http.StatusNotFound, http.StatusConflict}, e.Status)
}
