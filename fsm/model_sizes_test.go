package fsm

import (
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// size draws a size from 1 to usual. Most are so small that a few commands exceed them.
func size(t *rapid.T, what string, usual int) int {
	most := one(t, "range of "+what, []int{3, 12, 0, 100, usual})
	if most == 0 {
		return usual
	}
	return draw(t, what, 1, min(most, usual))
}

// drawBudgets returns the budgets of a round. Some rounds have those of a real node.
func drawBudgets(t *rapid.T) budgets {
	b := defaultBudgets
	// The model does not know the size of a result, so it ends a record of keys always or never.
	b.RecordBytes = one(t, "bytes of a record", []int{math.MaxInt, math.MaxInt, 1})
	if draw(t, "real budgets", 0, 9) == 9 {
		return b
	}
	turn := size(t, "timers of a turn", b.duePerTurn)
	return budgets{
		duePerEntry:    one(t, "turns of an entry", []int{10 * turn, size(t, "timers of an entry", b.duePerEntry)}),
		duePerTurn:     turn,
		setsPerEntry:   size(t, "sets of an entry", b.setsPerEntry),
		moved:          size(t, "moved messages", b.moved),
		movedBytes:     size(t, "moved bytes", b.movedBytes),
		expiredBytes:   size(t, "expired bytes", b.expiredBytes),
		taskBytes:      size(t, "bytes of a task", b.taskBytes),
		receiveBytes:   one(t, "bytes of a receive", []int{b.receiveBytes, b.receiveBytes, 50, 1}), // other budgets need many leases
		SingleDeletes:  size(t, "single deletes", b.SingleDeletes),
		firstOfGroup:   size(t, "first of a group", b.firstOfGroup),
		RecordKeys:     size(t, "keys of a record", b.RecordKeys),
		RecordBytes:    b.RecordBytes,
		IndexedKeys:    size(t, "indexed keys", b.IndexedKeys),
		CallerKeys:     size(t, "keys of a caller", b.CallerKeys),
		SessionResults: size(t, "results of a session", b.SessionResults),
		sets:           one(t, "sets", []int{b.sets, b.sets, 4, 5}),
		setsOfJob:      b.setsOfJob,
		steps:          one(t, "steps", []int{b.steps, 12, draw(t, "few steps", 1, 8)}),
		stepsBytes:     one(t, "bytes of steps", []int{b.stepsBytes, 2_500, draw(t, "few bytes of steps", 1, 1_500)}),
		stepsAtOnce:    draw(t, "steps that are deleted at once", 0, 4),
		signalsBytes:   size(t, "bytes of signals", 1_000) + one(t, "more bytes of signals", []int{b.signalsBytes, 0}),
		copiesBytes:    one(t, "bytes of copies", []int{6_000, 3_072, 12_000, 300, b.copiesBytes}),
		subscribers:    one(t, "subscribers", []int{b.subscribers, b.subscribers, 2}),
	}
}

// drawOptions returns those of a replica with caches and blocks of random sizes.
func drawOptions(t *rapid.T, fs vfs.FS, b budgets) Options {
	return Options{
		FS: fs, Fatal: func(err error) { t.Fatalf("fatal: %v", err) }, checkAdds: true, budgets: b,
		ReadyWindow: size(t, "window", defaultReadyWindow),
		caches: caches{
			timers: size(t, "cached timers", dueWindowItems), windowItems: size(t, "cached items", maxWindowItems),
			groups: size(t, "cached groups", maxWorkingGroups), indexedKeys: size(t, "cached keys", defaultCaches.indexedKeys),
			store: store.Sizes{
				MinPacked:    draw(t, "least of a block", 1, 4),
				PackedBytes:  one(t, "bytes in a block", []int{0, 0, 30, 1}),
				InlineBytes:  one(t, "bytes in a head", []int{0, 1, 60}),
				BufferBytes:  one(t, "write buffer", []int{0, 1, 5_000}),
				BatchBytes:   one(t, "bytes of a batch", []int{0, 0, 3_000}),
				OverlayPages: one(t, "pages of a scan", []int{0, 1, 10}),
				FilterWords:  one(t, "words of the key filter", []int{0, 1, 8}),

				ReadsBeforeScan: draw(t, "reads before a scan", 1, 3),
			},
		},
	}
}

func mustOpen(t *rapid.T, o Options) *FSM {
	f, err := Open("state", o)
	if err != nil {
		t.Fatal(err)
	}
	return f
}
