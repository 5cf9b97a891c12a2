package query

import (
	"fmt"
	"math"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The age of a message counts from the moment at which it was first ready. Retries and moves keep it, so a job that fails again
// and again gets old. It starts again in a dead-letter queue, and if an operator revives the message or changes its delay.
//
// No table has the messages in this order, because each job would pay for it. But most are ready since they were sent, and no
// message with a higher number can be older than such a one. So a search only reads the states of those in front of it.

// The search for the oldest message of a queue examines at most this many groups. A group whose record does not have all ready
// messages counts as several.
const (
	maxOldestExamined = 1_000
	oldestScanCost    = 10
)

// A search reads the states of OldestSample messages, and then of one in OldestSample, until it has passed maxOldestPassed.
const (
	OldestSample    = 100
	maxOldestPassed = 10_000
)

// oldestSearch finds the ready message with the highest age.
type oldestSearch struct {
	v *View
	q *fsmpb.Queue

	number  uint64 // the first message whose age counts from its send
	readyMS int64  // the earliest time of the others

	passed int // messages with a state
	read   int // bytes of contents
}

func (v *View) searchOldest(q *fsmpb.Queue) *oldestSearch {
	v.freeze()
	return &oldestSearch{v: v, q: q, number: math.MaxUint64, readyMS: math.MaxInt64}
}

// oldestMS returns when the oldest ready message of a queue was first ready, or 0 if there is none. Other
// messages wait for the end of a delay, for their worker or for an operator.
func (v *View) oldestMS(q *fsmpb.Queue) int64 {
	if q.Ready == 0 {
		return 0
	}
	o := v.searchOldest(q)
	if q.Plain.GetReady() > 0 {
		o.addGroup(0, q.Plain)
	}
	if q.Ready > q.Plain.GetReady() {
		o.addGroups()
	}
	return o.take()
}

// take returns the earliest time of the messages that were added, and forgets them. There must be one.
func (o *oldestSearch) take() int64 {
	number, readyMS := o.number, o.readyMS
	if o.number, o.readyMS = math.MaxUint64, math.MaxInt64; number == math.MaxUint64 {
		return readyMS
	}
	cache := &o.v.reader.published.Queue(o.q.Name).Oldest
	known := cache.Load()
	if known == nil || known.Queue != o.q.Id || known.Number != number {
		m := o.v.Message(o.q.Id, number)
		if m == nil {
			o.v.reader.fatal(fmt.Errorf("message %d of queue %s is ready and has no content", number, o.q.Name))
		}
		o.read += len(m.Content)
		known = &published.OldestMessage{Queue: o.q.Id, Number: number, SentMS: m.SentMs}
		cache.Store(known)
	}
	return min(readyMS, known.SentMS)
}

// add examines a message, and reports whether to go on with later ones. The first of a group and priority is never skipped.
func (o *oldestSearch) add(group uint64, r jobstate.ReadyMessage, isFirst bool) (more bool) {
	if r.Number > o.number || !r.Stored {
		o.number = min(o.number, r.Number)
		return false
	}
	if o.passed++; isFirst || o.passed <= OldestSample || o.passed%OldestSample == 0 {
		number := r.NumberAt(o.v.Get, o.q.Id, group)
		key := store.StateKey(o.q.Id, number)
		value, _ := o.v.Get(key)
		switch m, ok := jobstate.Decode(number, value); {
		case !ok:
			o.v.reader.fatal(fmt.Errorf("message state under %q is damaged", key))
		case m.ReadyMS != 0:
			o.readyMS = min(o.readyMS, m.ReadyMS)
		case m.Deliveries == 0: // its delay may have expired in a release that stored no such time
			o.readyMS = min(o.readyMS, m.Since)
		default:
			o.number = min(o.number, number)
		}
	}
	return o.passed < maxOldestPassed
}

// addGroup examines the ready messages of a group, and returns what that counts for maxOldestExamined.
func (o *oldestSearch) addGroup(hash uint64, rec *fsmpb.Group) (cost int) {
	if g := (jobstate.Group{Rec: rec}); rec.Ready == uint64(len(rec.First)) {
		for i := range rec.First {
			o.add(hash, g.At(i), i == 0 || g.At(i).Priority != g.At(i-1).Priority)
		}
		return 1
	}
	priority, low := int8(jobstate.MaxRank), uint64(0)
	if hash == 0 {
		priority, low = int8(rec.Priority), rec.Low
	}
	for found := true; found; priority, low = priority-1, 0 { // one scan for each priority that has messages
		found = false
		lower, upper := store.ReadyAfter(o.q.Id, hash, priority, low)
		o.v.Scan(lower, upper, func(key, value []byte) bool {
			r, ok := jobstate.DecodeReady(key, value)
			if !ok {
				o.v.reader.fatal(fmt.Errorf("ready message under %q is damaged", key))
			}
			isFirst := !found || r.Priority != priority
			found, priority = true, r.Priority
			return o.add(hash, r, isFirst)
		})
	}
	return 1 + oldestScanCost
}

// addGroups examines the messages that have a group. If there are too many groups, it takes those with the lowest hashes, which
// are a random sample.
func (o *oldestSearch) addGroups() {
	examined, found := 0, false
	lower, upper := store.Groups(o.q.Id)
	o.v.Scan(lower, upper, func(key, value []byte) bool {
		g := &fsmpb.Group{}
		if err := codec.Decode(value, g); err != nil {
			o.v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		examined += o.addGroup(store.Number(key), g)
		found = found || g.Ready > 0
		return !found || examined < maxOldestExamined
	})
}
