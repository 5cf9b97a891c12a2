package fsm

import "github.com/fastqueue/fastqueue/fsm/store"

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
	singleDeletes, firstOfGroup           int
	recordKeys, recordBytes, indexedKeys  int
	sessionResults, callerKeys, sets      int
	steps, stepsBytes, signalsBytes       int
	copiesBytes, subscribers              int
	stepsAtOnce                           int
}

var defaultBudgets = budgets{
	duePerEntry: maxDuePerEntry, duePerTurn: maxDuePerTurn, setsPerEntry: maxSetsPerEntry,
	moved: maxMoved, movedBytes: maxMovedBytes,
	expiredBytes: maxExpiredBytes, taskBytes: MaxTaskBytes, receiveBytes: MaxReceiveBytes,
	singleDeletes: maxSingleDeletes, firstOfGroup: maxFirst,
	recordKeys: maxRecordKeys, recordBytes: maxRecordBytes, indexedKeys: MaxIndexedKeys,
	sessionResults: MaxSessionResults, callerKeys: MaxIdempotencyKeys, sets: MaxSets,
	copiesBytes: MaxCopiesBytes, subscribers: MaxSubscribers,
	steps: MaxSteps, stepsBytes: MaxStepsBytes, signalsBytes: MaxSignalsBytes, stepsAtOnce: maxStepsAtOnce,
}

// caches are the sizes that change neither a result nor a record, so they can differ between replicas.
type caches struct {
	timers, windowItems, groups, indexedKeys int
	store                                    store.Sizes
}

var defaultCaches = caches{timers: dueWindowItems, windowItems: maxWindowItems, groups: maxWorkingGroups, indexedKeys: 16_384}

// resize gives a state that has just been loaded other sizes than the defaults.
func (s *state) resize(b budgets, c caches) { s.budget, s.cache, s.due.max = b, c, c.timers }
