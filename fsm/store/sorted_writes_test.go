package store

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// The numbers are so many that chunks split, empty and move between layers.
func TestLayersOfSeriesBehaveLikeMap(t *testing.T) {
	for seed := range uint64(12) {
		random, span := rand.New(rand.NewPCG(seed, 1)), uint64(40)<<(seed%6)
		below, above, want := new(newLayer(batchPages)), new(newLayer(batchPages)), map[string]write{}
		for range 60 {
			queue, number, step := random.Uint64N(3), random.Uint64N(span), []uint64{1, 1, 3, span - 1, 37}[random.IntN(5)]
			deletes, newer := random.IntN(3) == 0, map[string]write{}
			for range random.IntN(150) {
				number = (number + step) % span
				key := MessageKey(queue, number<<6)
				w := write{value: make([]byte, random.IntN(40)), added: number%8 != 0}
				if deletes == (random.IntN(10) > 0) {
					w = write{deleted: true}
				}
				above.put(key, w)
				putInMap(newer, string(key), w)
			}
			for key, w := range newer {
				putInMap(want, key, w)
			}
			below.take(above)
			checkLayer(t, below, want, random.Uint64N(3), random.Uint64N(span)<<6, random.Uint64N(span)<<6)
			if !above.isEmpty() || above.bytes != 0 {
				t.Fatalf("seed %d: the newer layer still has %d bytes", seed, above.bytes)
			}
		}
	}
}

// putInMap has the rules of a layer: the first write says whether a key was added, and the deletion of an added key leaves nothing.
func putInMap(writes map[string]write, key string, w write) {
	if old, ok := writes[key]; ok {
		w.added = old.added
	}
	if writes[key] = w; w.added && w.deleted {
		delete(writes, key)
	}
}

func checkLayer(t *testing.T, l *layer, want map[string]write, queue, from, length uint64) {
	t.Helper()
	counted, writes := 0, 0
	for _, s := range l.series.listed {
		counted, writes = counted+seriesOverhead, writes+countWrites(s.chunks)
		for _, c := range s.chunks {
			if counted += c.bytes(); c.written == 0 || len(c.entries) > chunkEntries {
				t.Fatalf("a chunk has %d entries and %d writes", len(c.entries), c.written)
			}
		}
	}
	if l.bytes != counted || writes != len(want) {
		t.Fatalf("the layer has %d bytes and %d writes, want %d and %d", l.bytes, writes, counted, len(want))
	}
	for key, w := range want {
		if got, ok := l.get([]byte(key)); !ok || got.added != w.added || got.deleted != w.deleted || len(got.value) != len(w.value) {
			t.Fatalf("%q has %+v, %t, want %+v", key, got, ok, w)
		}
	}
	for queues := range uint64(3) {
		o := overlay{lower: MessageKey(queue, from), upper: MessageKey(queue+queues, from+length), maxPages: maxOverlayPages}
		if !o.add(l) {
			t.Fatal("the layer is too large for a scan")
		}
		var got []string
		for _, w := range o.writes {
			got = append(got, string(w.key))
		}
		slices.Sort(got)
		inside := slices.DeleteFunc(slices.Sorted(maps.Keys(want)), func(key string) bool {
			return bytes.Compare([]byte(key), o.lower) < 0 || bytes.Compare([]byte(key), o.upper) >= 0
		})
		if !slices.Equal(got, inside) {
			t.Fatalf("a scan from %q to %q has %d keys, want %d", o.lower, o.upper, len(got), len(inside))
		}
	}
}

func TestDescendingWritesShareChunks(t *testing.T) {
	const writes = 5_000
	l := new(newLayer(batchPages))
	for number := range uint64(chunkEntries) {
		l.put(MessageKey(1, number), write{})
	}
	for number := uint64(writes); number > chunkEntries; number-- {
		l.put(MessageKey(1, number), write{})
	}
	if chunks := len(l.series.listed[0].chunks); chunks > writes/(chunkEntries/4) {
		t.Errorf("%d writes have %d chunks", writes, chunks)
	}
}

func TestScanDoesNotCopyLongTimeline(t *testing.T) {
	l := new(newLayer(batchPages))
	key := func(n uint64) []byte { return TimelineKey(1, byte(DueLeased), int64(n), n) }
	for n := range uint64(2 * maxOverlayPages) {
		l.put(key(n), write{})
	}
	for last, want := range map[uint64]bool{100: true, 2 * maxOverlayPages: false} {
		if o := (overlay{lower: key(0), upper: key(last), maxPages: maxOverlayPages}); o.add(l) != want {
			t.Errorf("a scan of %d writes copied %d", last, len(o.writes))
		}
	}
}

func TestManyQueuesWithOneWriteTakeLittleMemory(t *testing.T) {
	l := new(newLayer(batchPages))
	for number := range uint64(100 * chunkEntries) {
		l.put(MessageKey(1, number), write{})
	}
	l.empty()
	for queue := range uint64(2 * keptQueues) {
		l.put(MessageKey(queue, 1), write{})
	}
	for _, s := range l.series.listed {
		if room := cap(s.chunks[0].entries); room > fewEntries {
			t.Fatalf("a chunk with one entry has room for %d", room)
		}
	}
	if l.empty(); len(l.series.queues) > 0 {
		t.Errorf("an empty layer keeps %d queues", len(l.series.queues))
	}
}
