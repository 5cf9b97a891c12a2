package fsm

import (
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The level of a cluster says which commands and fields its log may contain. Every member supports it. A new cluster starts
// at MaxLevel.
const (
	MinLevel = 1 // the lowest level that this version supports
	MaxLevel = 6 // the highest level that this version supports
)

// The features of level 2, which came with version 0.3.
const (
	ResultsLevel     = 2 // finished jobs, progress and sets
	StreamLevel      = 2 // merged commands and pushed jobs
	IssuerLevel      = 2 // trusted issuers
	SQSLevel         = 2 // Receipt.lenient, Content.trace_header and CreateTask.must_move
	burstLevel       = 2 // Burst; before, an event counts until its second of the clock ends
	deadLetterLevel  = 2 // Delivery.dead_letter_queue and Message.dead_letter_ms
	duplicateLevel   = 2 // Schedule.duplicate_of
	keyIndexLevel    = 2 // the index of idempotency keys
	ownedKeysLevel   = 2 // APIKey.owner; before, only admins manage API keys
	returnedKeyLevel = 2 // a message that is returned by its ID takes its key again
	taskErrorLevel   = 2 // Task.error; before, a task skips every message that cannot move
)

// The features of level 3, which came with version 0.4.
const (
	JobsLevel       = 3 // the index of keys, IfExists, overflow, history and rates with a period
	StepsLevel      = 3 // steps, waits, signals and children
	TopicsLevel     = 3 // topics and temporary queues
	StandbyLevel    = 3 // Member.standby and Cluster.paused
	NeedsLevel      = 3 // DeleteQueue.if_unused and CheckScheduleName
	SetNameLevel    = 3 // two sets with one name are told apart
	lateReturnLevel = 3 // a late message of a FIFO queue gets its attempt back
	readyTimeLevel  = 3 // extras.readyMS
	retryDelayLevel = 3 // an update of retry_delay can raise max_retry_delay
	setShareLevel   = 3 // one caller can have only a share of MaxSets
)

// The features of level 4, which came with version 0.5.
const (
	WorkflowLevel     = 4 // the setting workflow, links to children, tries, redo and warnings
	QuotaLevel        = 4 // quotas, and the count of each queue's bytes
	ProbeLevel        = 4 // sends without their contents
	AfterLevel        = 4 // a merged part can name the operations that it must follow
	ReturnKeyLevel    = 4 // the idempotency keys of returns
	listenersLevel    = 4 // the listeners of a topic have their own limits
	pauseCleanupLevel = 4 // a paused cluster handles the timers of pause_cleanup.go
	restResultLevel   = 4 // the rest of a split batch also stores a rejection
)

// The features of level 5, which came with version 0.6.
const (
	RollbackLevel      = 5 // compensations, commits and the warnings in step_advice.go
	JobPauseLevel      = 5 // jobs can ask for a pause
	SkipLevel          = 5 // Tick.skip_ms
	drainLevel         = 5 // shares of a quota, and deliveries in a stalled queue
	sharedSignalsLevel = 5 // a job and its replacement share signals; before, the older job gets them

	// isolationLevel has the rules of source_right.go, Step.sender and Set.of_producer. From this
	// level, the content of a restart counts for maxMovedBytes.
	isolationLevel = 5
)

// The features of level 6, which came with version 0.7.
const (
	EditionLevel          = 6 // the setting edition, and the corrections in edition.go
	RepairLevel           = 6 // repair.go, why.go, and filters on the time at which a message has entered its state
	LimiterLevel          = 6 // the settings limiter and limited_by
	CompressedLogLevel    = 6 // the commands in a log entry can be compressed
	runsLevel             = 6 // the store packs records into runs
	troubleLevel          = 6 // QueueInfo.hung and failing_since_ms
	sharedWarningLevel    = 6 // a shared signal gets WarnKeyHasTwoJobs
	missingContinuedLevel = 6 // Quotas treat a send that continues a job of a missing queue as a plain send.
	ownScheduleLevel      = 6 // a schedule with the name of its queue passes MaxSchedules
)

// Level returns the level of the cluster.
func (f *FSM) Level() uint32 { return f.level.Load() }

// hasLevel reports whether the cluster has reached a level. A decision that changes without a new field of a command must ask,
// because older members apply the same entry, and so must everything that writes a new field to a result or a record.
func (s *state) hasLevel(level uint32) bool { return s.cluster.GetLevel() >= level }

// applyRaiseLevel raises the level of the cluster, unless a member does not support the new one.
func (s *state) applyRaiseLevel(c *fsmpb.RaiseLevel) *fsmpb.Result {
	if s.cluster == nil || c.Level <= s.cluster.Level {
		return rejected(CodeInvalid)
	}
	if _, all, err := supporters(s.batch, c.Level); err != nil {
		s.corrupt(err)
	} else if !all {
		return rejected(CodeInvalid)
	}
	if !s.hasLevel(QuotaLevel) && c.Level >= QuotaLevel {
		s.beginCount()
	}
	if c.Level >= drainLevel {
		s.publishStalls()
	}
	s.cluster.Level = c.Level
	s.saveCluster()
	if err := s.checkLevel(s.batch); err != nil { // an operator has just gone back to an older version
		s.corrupt(err)
	}
	return &fsmpb.Result{}
}

// supporters returns the version of a member that supports a level, and whether all members do. Standbys do not count: the leader
// decides how long it waits for them.
func supporters(r scanner, level uint32) (version string, all bool, err error) {
	version, all = "unknown", true
	lower, upper := store.Members()
	r.Scan(lower, upper, func(_, value []byte) bool {
		m := &fsmpb.Member{}
		if err = decode(value, m); err != nil {
			err = fmt.Errorf("member record: %w", err)
			return false
		}
		if m.MinLevel <= level && level <= m.MaxLevel {
			version = m.Version
		} else if !m.Standby {
			all = false
		}
		return true
	})
	return version, all, err
}

// LevelError is the error of a node that does not support the level of a cluster.
type LevelError struct {
	Level, Lowest, Highest uint32 // of the cluster, and those that the node supports
	Version                string // that supports the level
}

// Error implements error.
func (e *LevelError) Error() string {
	return fmt.Sprintf("the cluster has level %d, and this node supports the levels %d to %d; install version %s of FastQueue",
		e.Level, e.Lowest, e.Highest, e.Version)
}

// Refused lets other packages distinguish the error from disk errors.
func (e *LevelError) Refused() bool { return true }

// CheckLevel returns a LevelError if a node cannot be a member of a cluster with this level. version is one that can.
func CheckLevel(level, lowest, highest uint32, version string) error {
	if lowest <= level && level <= highest {
		return nil
	}
	return &LevelError{level, lowest, highest, version}
}

// checkLevel returns an error if this version does not support the level of the stored cluster.
func (s *state) checkLevel(r scanner) error {
	version, _, err := supporters(r, s.cluster.Level)
	if err != nil {
		return err
	}
	return CheckLevel(s.cluster.Level, MinLevel, MaxLevel, version)
}
