package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Codes of rejections. Clients see the part before the dot. The part after it selects the sentence that httpd has for them.
const (
	CodeInvalid            = "invalid"
	CodeUnauthenticated    = "unauthenticated"
	CodeAPIKeyInvalid      = "unauthenticated.api_key"
	CodeNoRule             = "unauthenticated.issuer" // no rule of a trusted issuer admits the subject
	CodeIssuerNotFound     = "issuer_not_found"
	CodeForbidden          = "forbidden"
	CodeUserExists         = "user_exists"
	CodeUserNotFound       = "user_not_found"
	CodeUserChanged        = "user_changed" // the record is not the one against which the password was checked
	CodeLastAdmin          = "last_admin"
	CodeRefreshInvalid     = "refresh_invalid"
	CodeRefreshReused      = "refresh_reused"
	CodeQueueExists        = "queue_exists"
	CodeQueueNotFound      = "queue_not_found"
	CodeQueueNotEmpty      = "queue_not_empty"
	CodeQueueInUse         = "queue_in_use"
	CodeDeletesMessages    = "confirmation_needed.setting"
	CodeNeedsForce         = "confirmation_needed.force"
	CodeQuotaNotFound      = "quota_not_found"
	CodeQueueFull          = "queue_full"
	CodeTargetNotFound     = "queue_not_found.target" // of a message that should move
	CodeNoSource           = "queue_not_found.source" // a task must move a message that has no queue to go back to
	CodeTargetFull         = "queue_full.target"
	CodeTooManyMoves       = "busy.moves"
	CodeDeadLetterCircle   = "invalid.dead_letter_queue"
	CodeTemporaryLetters   = "invalid.dead_letter_temporary"
	CodeOnlyFIFO           = "invalid.only_fifo"         // deduplicate_content and deduplicate_per_group
	CodeKeyWithoutGroup    = "invalid.key_without_group" // with deduplicate_per_group, a key names a message together with its group
	CodeGroupMissing       = "invalid.group"             // a message of a FIFO queue needs one
	CodeNotInFIFO          = "invalid.fifo"              // priorities and delays of single messages
	CodeOtherOrder         = "invalid.target_order"      // a message cannot move between a FIFO queue and another one
	CodeQueueDelayTooLong  = "invalid.queue_delay"       // the setting delay is not shorter than retention
	CodeFIFOWaitTooLong    = "invalid.fifo_wait_too_long"
	CodeOtherOrigin        = "invalid.target_origin"
	CodeRegisteredQueue    = "invalid.registered_queue"
	CodeKeyHasOwner        = "invalid.owned_api_key"
	CodeKeyMissing         = "invalid.key_missing"
	CodeIfExistsNeedsKey   = "invalid.if_exists_key"
	CodeReplaceInFIFO      = "invalid.if_exists_fifo"
	CodeNeverFits          = "invalid.follow_ups" // they would not even fit into their queue if it were empty
	CodeDelayTooLong       = "invalid.delay"      // of a message, likewise
	CodeMessageTooLong     = "message_too_long"   // for the setting max_message_bytes
	CodeMessageNotFound    = "message_not_found"
	CodeKeyNotTaken        = "message_not_found.key"
	CodeKeyTaken           = "key_taken"                 // another message has the deduplication key of a returned one
	CodeReceiptInvalid     = "message_not_found.receipt" // this cluster did not create the receipt handle
	CodeReceiptSuperseded  = "receipt_superseded"
	CodeMessageNotLeased   = "message_not_leased"
	CodeLeaseExpired       = "message_not_leased.fifo"
	CodeStepNameTaken      = "invalid_step.name"
	CodeTooManySteps       = "invalid_step.too_many"
	CodeStepsTooLarge      = "invalid_step.too_large"
	CodeOtherItems         = "invalid_step.items" // after a retry, a call has another number of them
	CodeChildInOwnGroup    = "invalid_step.group" // it would wait for its parent
	CodeChildrenNeverFit   = "invalid_step.children"
	CodeOwnQueueFull       = "invalid_step.own_queue"
	CodeTooManySignals     = "limit_reached.signals"
	CodeSignalsTooLarge    = "limit_reached.signal_bytes"
	CodeJobWaits           = "job_waits" // a task does not end a wait
	CodeHasChildren        = "job_waits.children"
	CodeHasParent          = "has_parent"
	CodeParentFinished     = "has_parent.finished"
	CodeChildLost          = "invalid_step.child_lost" // a repeated call would run the saved steps of a child again
	CodeNothingToRedo      = "invalid_step.redo"
	CodeStopTooLate        = "stop_too_late"
	CodeNotDead            = "job_not_dead"
	CodeEditOfRunning      = "wrong_state.running"
	CodeEditOfWaiting      = "wrong_state.waiting"
	CodeEditOfStopped      = "wrong_state.stopped"
	CodeNotFinished        = "wrong_state.unfinished"
	CodeNotFailed          = "wrong_state.not_failed"
	CodeJobChanged         = "job_changed" // it no longer has the version that the caller has seen
	CodeAlreadyRerun       = "wrong_state.rerun"
	CodeInputLost          = "wrong_state.input"
	CodeKeyHasNewerJob     = "key_taken.rerun"
	CodeKeyHasRival        = "key_taken.retry"
	CodeKeyHasTwoJobs      = "key_taken.signal" // holder is the replacement, and queue the ID of the older job
	CodeKeyIsShared        = "key_taken.follow_up"
	CodeKeyIsReserved      = "key_taken.compensation"
	CodeNotStoppable       = "invalid.stoppable" // its receive has not said that the worker knows stops
	CodeRestartOfLetter    = "invalid_step.restart"
	CodeSignalsUnreported  = "invalid_step.unread_signals"
	CodeAfterCommit        = "invalid_step.after_commit"
	CodeCommitUnknown      = "invalid_step.commit_unknown" // the failure of a commit cannot be saved
	CodeRollbackOfLetter   = "invalid_step.rollback_of_letter"
	CodeRollbackTarget     = "invalid_step.rollback_target"
	CodeRedoOfOptions      = "invalid_step.redo_options"
	CodeNoCallToRedo       = "invalid_step.redo_call"
	CodeNoRollbackQueue    = "queue_not_found.rollback"
	CodeRollbackFull       = "queue_full.rollback"
	CodeJobStopped         = "job_stopped"
	CodeCompensationsHeld  = "compensations_held"
	CodeIsCompensation     = "compensations_held.sent"
	CodeServesSaga         = "compensations_held.child"     // see erasure.go
	CodeJobCommitted       = "compensations_held.committed" // see step_doubt.go
	CodeStillCommits       = "job_not_dead.commit"
	CodeSignalsFull        = "queue_full.signals"
	CodeSignalTooLong      = "message_too_long.signal"
	CodeOnDeadConflict     = "invalid.on_dead"
	CodeOnDeadTarget       = "invalid.on_dead_target"
	CodeIsTopic            = "invalid.topic" // a topic has no messages to receive, and takes none but by a send
	CodeNotATopic          = "invalid.not_a_topic"
	CodeTopicSetting       = "invalid.topic_setting" // it would have no effect
	CodeTopicWindow        = "invalid.topic_window"
	CodeNotInTopic         = "invalid.topic_message" // IfExists, KeepSeconds and sets
	CodeTopicOrder         = "invalid.topic_order"   // a topic and its subscribers are all FIFO, or none is
	CodeTopicNotFound      = "queue_not_found.topic"
	CodeHasSubscribers     = "queue_in_use.subscribers"
	CodeSubscriberFull     = "queue_full.subscriber"
	CodeCopyTooLong        = "message_too_long.subscriber"
	CodeCopyTooLate        = "invalid.subscriber_delay" // it would reach the end of its retention before it is ready
	CodeCopiesTooLarge     = "message_too_long.copies"  // of one message, or of the follow-up jobs of one job
	CodeTooManyCopies      = "busy.copies"              // for this log entry; the node tries again
	CodeNeedsContent       = "busy.content"             // a probe is not rejected; the node sends the whole message
	CodeTooEarly           = "busy.order"               // it would overtake an operation of its session; the node tries again
	CodeTooManyTopics      = "limit_reached.topics"
	CodeTooManySubscribers = "limit_reached.subscribers"
	CodeTaskRunning        = "task_running"
	CodeTaskNotFound       = "task_not_found"
	CodeTaskEnded          = "task_ended"
	CodeScheduleExists     = "schedule_exists"
	CodeScheduleNotFound   = "schedule_not_found"
	CodeScheduleChanged    = "schedule_changed" // only for the node, which reads the schedule again, or plans from the time in Count
	CodeHasSchedules       = "queue_in_use.schedules"
	CodeScheduleNoQueue    = "queue_not_found.schedule" // of the message of a schedule
	CodeNotKept            = "invalid.not_kept"         // nobody can wait for a job that leaves nothing behind
	CodeSetExists          = "set_exists"
	CodeSetNotFound        = "set_not_found"
	CodeSetSealed          = "set_sealed"
	CodeSetExpired         = "set_expired"
	CodeSetNoQueue         = "queue_not_found.set" // of the message of a set
	CodeTooManySets        = "limit_reached.sets"
	CodeTooManyOwnSets     = "limit_reached.own_sets"
	CodeTooManyWaits       = "limit_reached.waits"
	CodeLimitReached       = "limit_reached"
	CodeTooManyUsers       = "limit_reached.users"
	CodeTooManyAPIKeys     = "limit_reached.api_keys"
	CodeTooManyOwnKeys     = "limit_reached.own_api_keys"
	CodeTooManyJoinTokens  = "limit_reached.join_tokens"
	CodeTooManyQuotas      = "limit_reached.quotas"
	CodeTooManyObjects     = "limit_reached.objects"
	CodeTooManyQueues      = "limit_reached.queues"
	CodeTooManyTags        = "limit_reached.tags"
	CodeTagsTooLong        = "limit_reached.tag_bytes"
	CodeAttributesTooLong  = "limit_reached.sqs_attribute_bytes"
	CodeTooManyTasks       = "limit_reached.tasks"
	CodeTooManySchedules   = "limit_reached.schedules"
	CodeMaxSchedules       = "limit_reached.max_schedules"
	CodeScheduleBytes      = "limit_reached.schedule_bytes"
	CodeTooManyIssuers     = "limit_reached.issuers"
	CodeTooManyLongPolls   = "limit_reached.long_polls"
	CodeAPIKeyNotFound     = "api_key_not_found"
	CodeJoinTokenNotFound  = "join_token_not_found"
	CodeKeyReused          = "idempotency_key_reused"
	CodeSessionExpired     = "session_expired"
	CodeSessionsFull       = "limit_reached.sessions"
	CodeNumberClosed       = "invalid.number_closed"
	CodeNumberTooHigh      = "limit_reached.open_numbers"
	CodeOutOfOrder         = "out_of_order"
	CodeUpgradeUnfinished  = "upgrade_unfinished" // some members do not know the command or query yet
	CodeStale              = "stale"              // only between members: the state no longer knows whether the command was applied
	CodeNoSession          = "no_session"         // only between members: likewise, because the session has ended
)

// Codes of limiters.
const (
	CodeIsLimiter       = "invalid.limiter" // a limiter takes no jobs, and delivers none
	CodeNotALimiter     = "invalid.not_a_limiter"
	CodeLimiterSetting  = "invalid.limiter_setting" // it would have no effect. Error.queue has its name
	CodeTemporaryMember = "invalid.temporary_member"
	CodeLimiterNotFound = "queue_not_found.limiter"
	CodeHasMembers      = "queue_in_use.members"
	CodeStillReleasing  = "queue_in_use.releasing" // groups of a former member still wait for the limiter
	CodeTooManyMembers  = "limit_reached.members"
)

// Error is why a request failed. httpd adds the status, and the sentence for the code and its values.
type Error struct {
	Code       string
	Count      uint64        // how many there are
	Limit      uint64        // how many are allowed
	FollowUp   int           // position of the follow-up job or child that could not be sent, from 1 on; 0: it is not about one
	Names      []string      // members: first the one of the request. Or the other queue or message, or the missing right
	Quota      string        // prefix of the quota that Count and Limit belong to. The Limit 0 then means "full"
	Detail     string        // replaces the sentence of the code
	Unknown    bool          // a write may have taken effect, or still may
	RetryAfter time.Duration // 0: a retry does not help by itself
	Cause      error         // for the log, and part of a few sentences
}

// Error implements error.
func (e *Error) Error() string {
	text := e.Code
	if len(e.Names) > 0 {
		text += " " + strings.Join(e.Names, ", ")
	}
	if e.Quota != "" {
		text += " in the quota " + e.Quota
	}
	if e.Limit > 0 {
		text += fmt.Sprintf(" (%d, limit %d)", e.Count, e.Limit)
	}
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// PublicCode returns the code that clients see.
func (e *Error) PublicCode() string {
	code, _, _ := strings.Cut(e.Code, ".")
	return code
}

// HasCode reports whether err is an *Error with one of these public codes.
func HasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, e.PublicCode())
}

// ErrorOf returns the rejection that a result contains as a Go error. It returns nil if there is none.
func ErrorOf(e *fsmpb.Error) error {
	if e.GetCode() == "" {
		return nil
	}
	known := &Error{Code: e.Code, Count: e.Count, Limit: e.Limit, FollowUp: int(e.FollowUp), Quota: e.Quota}
	if e.Missing != nil {
		known.Names = []string{RightText(e.Missing)}
	}
	if e.Queue != "" {
		known.Names = []string{e.Queue}
	}
	if e.Holder != 0 {
		known.Names = append([]string{MessageID(e.Holder)}, known.Names...)
	}
	return known
}

// reject rejects a command or a part of it.
func reject(code string) *fsmpb.Error { return &fsmpb.Error{Code: code} }

// rejected is the result of a command that was rejected as a whole.
func rejected(code string) *fsmpb.Result { return &fsmpb.Result{Error: reject(code)} }

// limitReached rejects a command that would exceed a limit.
func limitReached(code string, count, limit int) *fsmpb.Result {
	return &fsmpb.Result{Error: &fsmpb.Error{Code: code, Count: uint64(count), Limit: uint64(limit)}}
}
