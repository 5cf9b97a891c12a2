package turns

import (
	"cmp"
	"math/rand/v2"
	"slices"
)

// Rotation orders the callers within log entries. The zero value is ready to use.
//
// A log entry has budgets for copies and moves, which its first commands can use up. The others are
// then proposed again. In the order of turns, a publish of 20 KB would lose to smaller ones forever.
// So the caller who has not led an entry for the longest time comes first. The others follow in a
// random order, so that a hundred callers who need no budget do not delay one who does.
type Rotation struct {
	entries uint64
	led     map[uint64]uint64 // the last entry in which each caller came first
}

// Rotate sorts the commands of a log entry. The commands of one caller keep their order.
func Rotate[E element](r *Rotation, entry []E) {
	if r.led == nil || len(r.led) > maxIdleCallers {
		r.led = map[uint64]uint64{}
	}
	first, isShared := entry[0].turn().Caller, false
	for _, e := range entry {
		caller := e.turn().Caller
		isShared = isShared || caller != first
		if isShared && r.led[caller] < r.led[first] {
			first = caller
		}
	}
	r.entries++
	r.led[first] = r.entries
	if isShared {
		odd := rand.Uint64() | 1 // as a factor, it shuffles all numbers except 0
		rank := func(e E) uint64 { return (e.turn().Caller - first) * odd }
		slices.SortStableFunc(entry, func(a, b E) int { return cmp.Compare(rank(a), rank(b)) })
	}
}
