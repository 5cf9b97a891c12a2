package wire

import (
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Warning says that a request has succeeded with an effect that its caller may not expect.
type Warning struct {
	Code   string   `json:"Code"`
	Detail string   `json:"Detail"`
	Names  []string `json:"Names,omitempty"`
}

// WarningTexts has the sentences for each code.
var WarningTexts = map[string]string{
	errcode.WarnUnreadSignals: "The job is done, but has left signals unread: {names}. They are lost.",
	errcode.WarnPostponed: "The job waits for room for its children in {names}. " +
		"It runs again after a delay, without using an attempt.",
	errcode.WarnOldPayload: "A child of the call {names} continues with its old payload, although its item has changed, because its saved " +
		"steps fit only that. To correct a child that dies of it, edit the payload of the parent.",
	errcode.WarnFailureStays: "The retry does not run {names} again, because the job continued after that failure. " +
		"If the job dies of it, retry with --redo {first}.",
	errcode.WarnLimiterNeedsGroup: "The job has no group, so it has run without a limit: the limiter {names} limits only groups. " +
		"Send the job with a group, or give the limiter max_leased or a rate for all jobs.",

	errcode.WarnJobStopped: "The job is stopped, and rolls back at the end of this run.",
	errcode.WarnCompensationSpared: "The job was not cancelled, because it is a compensation that still has to undo a step, such as a refund. " +
		"Let it finish, or delete it by its ID or with force.",
	errcode.WarnCompensationInDoubt: "The job was not retried, because it is a compensation whose job has committed. " +
		"If its step had an effect that must be undone, retry it with force.",
	errcode.WarnRerunTooLate: "The finished job was removed before the task could rerun it, because of keep_finished, max_finished, " +
		"a full quota or low disk space.",
	errcode.WarnCompensationsHeld: "The job was not cancelled, because it holds compensations or is in its commit. " +
		"Stop it to roll it back, or cancel it with force to drop them.",
	errcode.WarnCompensationChanged: "The compensation of {names} differs from that of its first try, which stays. " +
		"Build its payload from turn_id, the job's payload and saved steps.",
	errcode.WarnStopAfterCommit: "The job is not rolled back, because its commit {names} has begun or succeeded. The stop stays pending, " +
		"and ends the first stoppable wait or call after the commit. Force rolls back only a job that is dead with commit_unknown.",
	errcode.WarnAlreadyStopped: "This stop changes nothing, because the job has already got a stop at {names}. " +
		"If its handler has caught that and goes on, cancel the job. With on_rollback, no handler can swallow a stop.",
	errcode.WarnStopIgnored: "The job is done although it was stopped, because only a wait or call gets a stop. " +
		"A step with on_rollback or commit does not begin after a stop.",
	errcode.WarnKeyHasTwoJobs: "The key names two jobs. This request has reached the older one, and its replacement {names} begins afterwards. " +
		"To replace a job that has steps, stop it before you send the new one.",
	errcode.WarnSendsDropped: "The cancel or stop has dropped confirmed sends that the job had got as signals and left unread: {count}. " +
		"After a cancel with --keep-signals, such sends start a new job.",
	errcode.WarnKeyTaken: "The job was not retried, because another job with its deduplication key is open, done, or dead with a newer payload. " +
		"Delete it, or retry it with force if its work must run, too.",
	errcode.WarnNewerJobHasKey: "The job runs again, although the newer job {names} has the same deduplication key. " +
		"If the old payload must not run last, cancel the retried job or send the newest payload again.",
	errcode.WarnStepsHidden: "A dead-letter handler in {names} cannot see the job's steps, because whoever set dead_letter_queue could not " +
		"receive there. If the handler needs them, set it again as a caller with that permission.",

	errcode.WarnPauseShortened: "The pause ends after a day, which is the limit. For a longer one, use the queue setting paused.",
	errcode.WarnLongPause: "The job has paused its queue for {count} minutes, so no worker gets a job from it. " +
		"To end the pause early, run fastqueue queue resume.",
}

// WarningOf adds the sentences to a warning. It returns an empty one for nil.
func WarningOf(w *fsmpb.Warning) Warning {
	var quoted []string
	for _, name := range w.GetNames() {
		quoted = append(quoted, strconv.Quote(name))
	}
	if quoted == nil {
		quoted = []string{"(names unknown)"}
	}
	values := strings.NewReplacer("{names}", strings.Join(quoted, ", "), "{first}", quoted[0], "{count}", strings.Join(w.GetNames(), ""))
	return Warning{Code: w.GetCode(), Detail: values.Replace(WarningTexts[w.GetCode()]), Names: w.GetNames()}
}

// WarningsOf returns the warnings about the message with this index in a command.
func WarningsOf(all []*fsmpb.Warning, index int) (out []Warning) {
	for _, w := range all {
		if int(w.Index) == index {
			out = append(out, WarningOf(w))
		}
	}
	return out
}
