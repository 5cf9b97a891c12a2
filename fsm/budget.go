package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const (
	// maxDuePerEntry is the number of timers that one log entry handles (see advance). A queue can use
	// maxDuePerTurn of them before it is the turn of the next queue.
	maxDuePerEntry = 1_000
	maxDuePerTurn  = 100

	// A job with more than maxStepsAtOnce entries leaves their removal to a timer, which counts once for each entriesPerTimer.
	maxStepsAtOnce  = 32
	entriesPerTimer = 10

	// One log entry moves at most maxMoved messages with maxMovedBytes of contents to other queues, but
	// always one. The entries of jobs that returns have to search count, too.
	maxMoved      = 1_000
	maxMovedBytes = 1 << 20

	// maxExpiredBytes is the size of the contents that one log entry reads to find messages at the end of their retention.
	maxExpiredBytes = 1 << 20

	maxSetsPerEntry = 100 // sets that end right after their last members. Timers end the others
)

const (
	dueWindowItems = 1_024
	// maxWindowItems limits the memory of the windows of all queues together. Above it, all
	// windows are emptied.
	maxWindowItems = 1_000_000
	// maxSingleDeletes is the number of records that are deleted one by one. More records are
	// deleted as a range.
	maxSingleDeletes = 500
)

// budgets limit the work of a log entry and the size of records. They change results, so all replicas must have the same ones, and
// other values need a new level. They are fields because tests must reach the code behind them with few messages.
type budgets struct {
	duePerEntry, duePerTurn, setsPerEntry int
	moved, movedBytes                     int
	expiredBytes, taskBytes, receiveBytes int
	firstOfGroup, sets, setsOfJob         int
	steps, stepsBytes, signalsBytes       int
	copiesBytes, subscribers              int
	stepsAtOnce                           int

	idempotency.Budgets
}

var defaultBudgets = budgets{
	duePerEntry: maxDuePerEntry, duePerTurn: maxDuePerTurn, setsPerEntry: maxSetsPerEntry,
	moved: maxMoved, movedBytes: maxMovedBytes,
	expiredBytes: maxExpiredBytes, taskBytes: limits.MaxTaskBytes, receiveBytes: limits.MaxReceiveBytes,
	SingleDeletes: maxSingleDeletes, firstOfGroup: jobstate.MaxFirst,
	RecordKeys: idempotency.MaxRecordKeys, RecordBytes: idempotency.MaxRecordBytes, IndexedKeys: limits.MaxIndexedKeys,
	SessionResults: limits.MaxSessionResults, CallerKeys: limits.MaxIdempotencyKeys, sets: limits.MaxSets,
	copiesBytes: limits.MaxCopiesBytes, subscribers: limits.MaxSubscribers,
	steps: limits.MaxSteps, stepsBytes: limits.MaxStepsBytes, signalsBytes: limits.MaxSignalsBytes, stepsAtOnce: maxStepsAtOnce,
	setsOfJob: limits.MaxSetsOfJob,
}

// caches are the sizes that change neither a result nor a record, so they can differ between replicas.
type caches struct {
	timers, windowItems, groups, indexedKeys int
	store                                    store.Sizes
}

var defaultCaches = caches{timers: dueWindowItems, windowItems: maxWindowItems, groups: maxWorkingGroups, indexedKeys: 16_384}

// resize gives a state that has just been loaded other sizes than the defaults.
func (s *state) resize(b budgets, c caches) { s.budget, s.cache, s.due.max = b, c, c.timers }
