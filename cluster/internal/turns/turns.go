// Package turns orders a queue of commands so that callers take turns (fair queueing).
//
// Each command gets the time at which it would be done if all waiting callers were served at the
// same speed, and the queue is sorted by that time. Time is counted in bytes. If one caller has 50
// sends of 1 MB waiting, they get the times 1 MB to 50 MB. Another caller's send of 1 KB gets the
// time 1 KB, and goes first. The end of the queue always belongs to the caller with the most
// waiting work, so that is where a full queue rejects commands.
package turns

import (
	"maps"
	"slices"
	"sort"
)

// Turn is the place of a command in a queue. The queue's element type embeds it.
type Turn struct {
	Class
	bytes         int
	start, finish int64
}

func (t Turn) turn() Turn { return t }

type element interface{ turn() Turn }

// Order has the state of one queue. The zero value is ready to use. The mutex of the queue's owner
// protects it.
type Order struct {
	now      int64
	finishes map[uint64]int64 // the time of each caller's last command
	bytes    [2]int           // waiting bytes, by Kind
	ownBytes int              // the part of bytes[Other] that is the cluster's own work
}

func (o *Order) count(t Turn, sign int) {
	o.bytes[t.Kind] += sign * t.bytes
	if t.Class == (Class{Kind: Other}) {
		o.ownBytes += sign * t.bytes
	}
}

// maxIdleCallers is roughly how many callers without a waiting command an Order remembers.
const maxIdleCallers = 1024

// Next returns the turn of a new command that needs bytes of memory. Its cost is the number of
// bytes that take as long to handle as the command.
func (o *Order) Next(class Class, bytes, cost int) Turn {
	if o.finishes == nil {
		o.finishes = map[uint64]int64{}
	}
	t := Turn{Class: class, bytes: bytes, start: max(o.now, o.finishes[class.Caller])}
	t.finish = t.start + int64(cost)
	o.finishes[class.Caller] = t.finish
	o.count(t, 1)
	return t
}

// Insert adds a command to a queue at its turn. The commands of one caller keep their order.
func Insert[E element](queue []E, e E) []E {
	finish := e.turn().finish
	if len(queue) == 0 || queue[len(queue)-1].turn().finish <= finish {
		return append(queue, e)
	}
	i := sort.Search(len(queue), func(i int) bool { return queue[i].turn().finish > finish })
	return slices.Insert(queue, i, e)
}

// Shed removes the last commands of a kind until the others of that kind fit into limit bytes.
// Sends also give way to the cluster's own commands.
func Shed[E element](o *Order, queue []E, kind Kind, limit int) (kept, rejected []E) {
	if kind == Send {
		limit -= o.ownBytes
	}
	for i := len(queue) - 1; i >= 0 && o.bytes[kind] > limit; i-- {
		t := queue[i].turn()
		if t.Kind != kind {
			continue
		}
		o.count(t, -1)
		if o.finishes[t.Caller] == t.finish {
			o.finishes[t.Caller] = t.start
		}
		rejected = append(rejected, queue[i])
		queue = slices.Delete(queue, i, i+1)
	}
	return queue, rejected
}

// Serve notes that the owner removes the first n commands of a queue.
func Serve[E element](o *Order, queue []E, n int) {
	if n == len(queue) {
		o.now, o.bytes, o.ownBytes = 0, [2]int{}, 0
		clear(o.finishes)
		return
	}
	for _, e := range queue[:n] {
		t := e.turn()
		o.now = max(o.now, t.start)
		o.count(t, -1)
	}
	if len(o.finishes) > len(queue)+maxIdleCallers {
		o.now = max(o.now, queue[n].turn().finish)
		maps.DeleteFunc(o.finishes, func(_ uint64, finish int64) bool { return finish <= o.now })
	}
}
