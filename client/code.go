package client

// Codes of errors that programs may want to handle. An Error can also have another code.
// docs/errors.md lists all of them.
const (
	CodeInvalid            = "invalid" // a field is missing or has an invalid value
	CodeQueueNotFound      = "queue_not_found"
	CodeQueueExists        = "queue_exists"
	CodeQueueNotEmpty      = "queue_not_empty"        // DeleteQueueIfEmpty and DeleteQueueIfUnused only
	CodeQueueInUse         = "queue_in_use"           // DeleteQueueIfUnused only
	CodeQueueFull          = "queue_full"             // the queue has max_length messages, or its quota is reached
	CodeKeyReused          = "idempotency_key_reused" // send only: another send had this key
	CodeMessageNotFound    = "message_not_found"      // it is deleted, or in another queue
	CodeReceiptSuperseded  = "receipt_superseded"     // another consumer has received the message since
	CodeMessageNotLeased   = "message_not_leased"     // the message was returned or is dead, so its lease cannot be renewed
	CodeKeyTaken           = "key_taken"              // another job has the Key, too
	CodeInvalidStep        = "invalid_step"           // a step, wait or call breaks a limit or repeats a name
	CodeJobWaits           = "job_waits"              // the job waits for children, so it cannot be returned
	CodeHasParent          = "has_parent"             // retry the parent of this dead child instead
	CodeWrongState         = "wrong_state"            // Edit takes no job that runs or waits, Rerun only finished ones, and OnlyFailed only failures
	CodeJobChanged         = "job_changed"            // IfVersion only: the job has moved on
	CodeJobNotDead         = "job_not_dead"           // Redo takes only dead jobs and dead letters
	CodeConfirmationNeeded = "confirmation_needed"    // see QueueUpdate.DeleteUpTo and PurgeQueue
	CodeCompensationsHeld  = "compensations_held"     // Stop the job, or cancel it with Force
	CodeStopTooLate        = "stop_too_late"          // BeforeCommit only: the commit has begun or succeeded
	CodeErasureIncomplete  = "erasure_incomplete"     // Erase only: see Erased.Kept
	CodeTaskRunning        = "task_running"           // the queue has another task that has not ended
	CodeTaskNotFound       = "task_not_found"
	CodeTaskEnded          = "task_ended"
	CodeScheduleExists     = "schedule_exists"
	CodeScheduleNotFound   = "schedule_not_found"
	CodeSetExists          = "set_exists"
	CodeSetNotFound        = "set_not_found"
	CodeSetSealed          = "set_sealed"  // only follow-up jobs and children of its members can join
	CodeSetExpired         = "set_expired" // it got neither a member nor its seal for a day
	CodeUserExists         = "user_exists"
	CodeUserNotFound       = "user_not_found"
	CodeUserChanged        = "user_changed" // by another request during the password check
	CodeLastAdmin          = "last_admin"   // the last admin must stay an admin
	CodeAPIKeyNotFound     = "api_key_not_found"
	CodeIssuerNotFound     = "issuer_not_found"
	CodeQuotaNotFound      = "quota_not_found"
	CodeMemberNotFound     = "member_not_found"
	CodeUnauthenticated    = "unauthenticated"     // no credentials, or they have expired
	CodeInvalidCredentials = "invalid_credentials" // wrong user name or password
	CodeForbidden          = "forbidden"           // the user or the API key lacks a right
	CodeRegistrationClosed = "registration_closed" // only admins can create users
	CodeMajorityAtRisk     = "majority_at_risk"    // the cluster could lose its quorum
	CodeNoTestClock        = "no_test_clock"       // Advance needs a single node with --test-clock
	CodeAdvanceTimeout     = "advance_timeout"     // the workers have not finished in time
	CodeLimitReached       = "limit_reached"
	CodeUpgradeUnfinished  = "upgrade_unfinished" // the feature starts when all nodes are upgraded
	CodeNoLeader           = "no_leader"          // during an election, or without a quorum
	CodeBusy               = "busy"               // too many password checks, so try again
	CodeTooManyAttempts    = "too_many_attempts"  // too many wrong passwords, so wait for RetryAfter
	CodeOverloaded         = "overloaded"         // wait for RetryAfter
	CodeTimeout            = "timeout"
	CodeDiskLow            = "disk_low"     // writes that need space, until a majority has free disk space
	CodeBadResponse        = "bad_response" // it comes from a proxy or another program, and not from a node
)
