package limits

import "time"

// The limits of FastQueue. Nodes check most of them before a command enters the log. Apply checks
// those that depend on the state.
const (
	MaxMessageBytes = 1 << 20 // body and attributes of a message, or of all messages of a batch
	MaxBatchEntries = 1000
	MaxAttributes   = 10
	MaxPriority     = 9 // the lowest priority is -MaxPriority
	MaxGroupBytes   = 128
	MaxKeyBytes     = 128     // of a deduplication key
	MaxReceive      = 1000    // messages in the response to one receive
	MaxReceiveBytes = 1 << 20 // total size of their contents. The first message is always returned

	// A query for messages examines this many, and reads this many bytes of their contents.
	MaxPeekExamined = 10_000
	MaxPeekBytes    = 32 << 20

	MaxCounted = 10_000 // jobs after which a count stops

	MaxTraceHeaderBytes = 4 << 10 // of Content.trace_header, in addition to MaxMessageBytes

	MaxWorkerBytes = 128
	MaxErrorBytes  = 4 << 10 // why an attempt failed

	MaxQueueNameBytes = 80
	MaxUserNameBytes  = 128

	MaxTags          = 50 // of a queue
	MaxTagNameBytes  = 128
	MaxTagValueBytes = 256
	MaxTagBytes      = 4 << 10 // names and values of all tags of a queue

	// The record of a queue's deploys has an entry for each declared setting, for up to MaxTopics ended subscriptions, and for each
	// schedule that a sync has paused.
	MaxRecordEntries  = 250
	MaxRecordBytes    = 16 << 10 // names and values
	MaxAttributeBytes = 8 << 10  // of a value in sqs_attributes
	// MaxSQSAttributeBytes is the size of all names and values in sqs_attributes. A queue record is in memory and is written often.
	MaxSQSAttributeBytes = 10 << 10

	MaxLabels         = 4 // of a queue
	MaxLabelNameBytes = 60
	MaxInheritedBytes = 256 // of the value of a label that other jobs inherit

	MaxVisibilityTimeout = 43_200 * time.Second
	MaxWait              = 20 * time.Second
	MaxSubscriptionWait  = 2 * time.Minute // of the long poll that a node keeps for a worker
	MaxDelay             = 10 * 365 * 24 * time.Hour
	MinRetention         = time.Minute
	MaxJobPause          = 24 * time.Hour

	MaxQueues         = 100_000
	MaxLeasesPerQueue = 1_000_000 // leased messages. At the limit, receives return no messages
	MaxUsers          = 10_000
	MaxLoginsPerUser  = 100    // another one revokes the oldest
	MaxAPIKeys        = 10_000 // including expired ones. Users can own as many again
	MaxRights         = 50     // of a user or an API key
	MaxIssuers        = 16
	MaxIssuerRules    = 100 // of an issuer
	MaxJoinKeys       = 100
	MaxJoinKeySeconds = 365 * 24 * 3600
	MaxMembers        = 15      // the leader checks it when a node joins
	MaxLongPolls      = 100_000 // on all nodes together. The leader checks it

	MaxAPIKeyNameBytes = 128
	MaxAPIKeyDays      = 36_500 // also keeps the expiry date within the years that RFC 3339 can write

	// MaxTasks is the number of tasks. Another one deletes the oldest one that has ended.
	MaxTasks           = 1_000
	MaxTaskFilterBytes = 4 << 10
	TaskLifetime       = 7 * 24 * time.Hour // how long a task is listed after its end
	// One log entry returns or deletes at most this many messages of a task, with contents of this size.
	MaxTaskMessages = 1_000
	MaxTaskBytes    = 1 << 20

	MaxSchedules     = 10_000
	MaxScheduleBytes = 16 << 10 // body and attributes of the message of a schedule
	// MaxCustomerScheduleBytes is the same for a customer schedule. The setting max_schedules limits their number.
	MaxCustomerScheduleBytes = 1 << 10

	MaxFollowUps = 500 // messages that a delete sends

	MaxLimiterMembers = 100 // queues that share one limiter

	MaxTopics      = 100   // to which a queue subscribes
	MaxSubscribers = 1_000 // of a topic
	// MaxCopiesBytes is the size of the copies of one message, or of the follow-up jobs of one job. A log entry that has stored as
	// much takes no others. A copy counts for at least MinCopyBytes.
	MaxCopiesBytes = 16 << 20
	MinCopyBytes   = 1 << 10
	MinIdle        = 10 * time.Second // of delete_when_idle, so that a consumer has time to find another node

	// A job can have MaxSteps entries of its own, and as many signals. Names, values and errors count for their sizes.
	MaxSteps         = 1_000
	MaxStepsBytes    = 1 << 20
	MaxSignalsBytes  = 512 << 10
	MaxStepBytes     = 256 << 10 // value of a step or a signal
	MaxStepNameBytes = 128
	MaxChildren      = 500 // of a call
	StepOverhead     = 256 // what an entry counts for the limits of responses and log entries, in addition to its size

	// MaxDeadLetterSteps is MaxSteps for a dead letter, whose handler needs room, too. It also has a quarter more bytes.
	MaxDeadLetterSteps = MaxSteps + MaxSteps/10
	MaxRedo            = 100 // names in one return
	MaxWaitNames       = 16  // of the signals for which a job waits at once
	MaxStopReasonBytes = 256

	MaxOutputBytes      = 1 << 20   // a job keeps this much of its newest output
	MaxOutputWriteBytes = 256 << 10 // output in one write. A response has about as much

	MaxResultBytes   = 256 << 10
	MaxProgressBytes = 1 << 10
	MaxKeep          = maxKeepSeconds * time.Second // of a finished job
	maxKeepSeconds   = 30 * 24 * 3_600
	MaxWaits         = 100_000 // for jobs and sets, on all nodes together. The leader checks it

	// MaxSets is the number of sets. Another one deletes the one that has ended first.
	MaxSets     = 100_000
	MaxSetBytes = 16 << 10           // body and attributes of the message of a set
	SetIdleTime = 24 * time.Hour     // a set expires after this time without a new member or its seal
	SetLifetime = 7 * 24 * time.Hour // how long a set is listed after its end

	// MaxSetsOfJob is the number of further sets that producers can add to one job, through its deduplication key.
	MaxSetsOfJob = 10_000

	// The audit trail keeps this many records, and each of them no longer than AuditLifetime.
	MaxAuditRecords = 100_000
	AuditLifetime   = 400 * 24 * time.Hour

	AccessTokenLife  = 15 * time.Minute
	RefreshTokenLife = 7 * 24 * time.Hour
	RefreshGrace     = 10 * time.Second // a client can repeat a refresh for this long and gets the same response

	// ResultLifetime is how long the result of a command is stored for retries.
	ResultLifetime = 10 * time.Minute
	// MaxIdempotencyKeys is the number of stored results of a user or an API key that last for ResultLifetime. Older ones last
	// for MinKeyLifetime.
	MaxIdempotencyKeys = 10_000
	MinKeyLifetime     = 2 * time.Minute
	// MaxIndexedKeys is the number of idempotency keys of all callers that are found in memory. More keys are found on disk,
	// which is slower.
	MaxIndexedKeys = 4_000_000
	// MaxSessionResults is the number of stored results of a session. Another one deletes the
	// oldest, and a retry of its command then fails as stale. They are also kept in memory.
	MaxSessionResults = 65_536

	MaxSessionsPerMember = 2 // a member uses one for long polls and one for all other commands

	// MaxClientSessions and MaxClientResults limit the sessions of all clients, and the results in them. One caller can have three
	// quarters. Operations beyond that are rejected, because a session that ends early could not recognize repeats.
	MaxClientSessions     = 200_000
	MaxClientResults      = 4_000_000
	MaxOpenNumbers        = 16_384 // from the lowest open number of a session to its highest one
	MaxClientSessionBytes = 64     // of its name

	MaxIdempotencyKeyBytes = 128

	// MaxDeadLetterChain is the number of queues through which dead letters can pass.
	MaxDeadLetterChain = 100

	// MaxFailures is the number of failures that are kept with a message. Only the newest one has
	// more than MaxOlderErrorBytes of its error.
	MaxFailures        = 10
	MaxOlderErrorBytes = 256
)
