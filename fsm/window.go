package fsm

import (
	"math"
	"slices"
	"sort"
)

// window caches the first items of an ordered table, such as the ready messages of a queue or all
// timers. It follows every insert and remove, so that finding the first item needs no scan over
// deleted records. It can be emptied at any time, and its size never changes a result.
type window[T any] struct {
	before   func(a, b T) bool
	max      int
	items    []T // sorted, starting at head
	head     int
	scanned  int  // number of items that the last scan asked for; 0: none since the last drop
	complete bool // items has the whole table
	end      T    // unless complete, items has everything before end
}

// maxEmptyWindow is the number of items for which an empty window keeps memory.
const maxEmptyWindow = 64

// firstScan is the number of items that the first scan asks for. Each further scan doubles it, so
// that only busy windows need much memory.
const firstScan = 512

func newWindow[T any](max int, before func(a, b T) bool, complete bool) window[T] {
	return window[T]{before: before, max: max, complete: complete}
}

func (w *window[T]) len() int { return len(w.items) - w.head }

// capacity returns the number of items that fit into the allocated memory.
func (w *window[T]) capacity() int { return cap(w.items) }

// drop empties the window. The table must have no items before start.
func (w *window[T]) drop(start T) {
	*w = window[T]{before: w.before, max: w.max, end: start}
}

// first returns the first item of the table. If the window is empty, it calls scan, which returns
// the first n items that do not come before from.
func (w *window[T]) first(scan func(from T, n int) []T) (item T, ok bool) {
	if w.len() == 0 && !w.complete {
		w.scanned = min(max(2*w.scanned, firstScan), w.max)
		w.fill(scan(w.end, w.scanned+1))
	}
	if w.len() == 0 {
		return item, false
	}
	return w.items[w.head], true
}

func (w *window[T]) fill(items []T) {
	w.items, w.head = items, 0
	w.complete = len(items) <= w.scanned
	if !w.complete {
		w.items, w.end = items[:w.scanned], items[w.scanned]
	}
}

// all returns all items of the table.
func (w *window[T]) all(scan func(from T, max int) []T) []T {
	items := slices.Clone(w.items[w.head:])
	if !w.complete {
		items = append(items, scan(w.end, math.MaxInt)...)
	}
	return items
}

// pop removes the item that first returned.
func (w *window[T]) pop() {
	w.head++
	w.reuse()
}

// insert records an item that was added to the table.
func (w *window[T]) insert(item T) {
	if !w.complete && !w.before(item, w.end) {
		return
	}
	i := w.search(item)
	w.makeRoom()
	w.items = append(w.items, item)
	copy(w.items[w.head+i+1:], w.items[w.head+i:])
	w.items[w.head+i] = item
	if w.len() > w.max {
		last := len(w.items) - 1
		w.end, w.complete = w.items[last], false
		w.items = w.items[:last]
	}
}

// makeRoom moves the items to the front of the slice if append would otherwise allocate.
func (w *window[T]) makeRoom() {
	if w.head > 0 && len(w.items) == cap(w.items) {
		n := copy(w.items, w.items[w.head:])
		w.items, w.head = w.items[:n], 0
	}
}

// remove records an item that was deleted from the table.
func (w *window[T]) remove(item T) {
	i := w.search(item)
	if i == w.len() || w.before(item, w.items[w.head+i]) {
		return
	}
	if i < w.len()/2 { // move the shorter part
		copy(w.items[w.head+1:], w.items[w.head:w.head+i])
		w.pop()
		return
	}
	w.items = append(w.items[:w.head+i], w.items[w.head+i+1:]...)
	w.reuse()
}

// reuse resets an empty window and frees its memory if it is large.
func (w *window[T]) reuse() {
	if w.len() > 0 {
		return
	}
	w.items, w.head = w.items[:0], 0
	if w.capacity() > maxEmptyWindow {
		w.items = nil
	}
}

// search returns the number of items before this one.
func (w *window[T]) search(item T) int {
	live := w.items[w.head:]
	switch n := len(live); { // most items enter at the end, and leave at the beginning
	case n == 0 || !w.before(live[0], item):
		return 0
	case w.before(live[n-1], item):
		return n
	}
	return sort.Search(len(live), func(i int) bool { return !w.before(live[i], item) })
}
