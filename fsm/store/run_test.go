package store

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"
)

// physical returns the number and the bytes of Pebble's records in a table.
func physical(t testing.TB, s *Store, of byte) (records, size int) {
	r := s.NewReader()
	defer r.Close()
	lower, upper := table(of)
	it, err := r.sn.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for it.First(); it.Valid(); it.Next() {
		records, size = records+1, size+len(it.Key())+len(it.Value())
	}
	return records, size
}

// holdPass begins a pass, which reaches Pebble when the test calls finish.
func holdPass(t *rapid.T, s *Store) (finish func()) {
	w := &s.gen.buffer
	w.passing.Lock()
	p, ok := w.freeze()
	return func() {
		defer w.passing.Unlock()
		if ok {
			w.failure = w.passOlder(s.gen.db, p)
		}
		if w.failure != nil {
			t.Fatal(w.failure)
		}
	}
}

// keyKinds has a key of each kind of series, and of their neighbours without runs. Numbers are far apart in the first kind.
var keyKinds = []func(queue, n uint64) []byte{
	func(queue, n uint64) []byte { return MessageKey(queue, n*1_000_003) },
	MessageKey, StateKey, IndexOfKey, FailuresKey,
	func(queue, n uint64) []byte { return StepKey(queue, n/3, []uint16{0, 1, TriesSlot}[n%3]) },
	func(queue, n uint64) []byte { return ReadyKey(queue, 0, 0, n) },
	func(queue, n uint64) []byte { return ReadyKey(queue, 0, int8(n%3), n) },
	func(queue, n uint64) []byte { return ReadyKey(queue, 7, 0, n) },
	func(queue, n uint64) []byte { return FinishedKey(queue, byte(DueFinished), int64(n/5), int64(n%7), n) },
	func(queue, n uint64) []byte { return FinishedKey(queue, byte(DueEarly), int64(n), 0, n) },
	func(queue, n uint64) []byte { return TimelineKey(queue, byte(DueKey), int64(n/20), n) },
	func(queue, n uint64) []byte { return TimelineKey(queue, byte(DueLeased), int64(n%11), n) },
	func(queue, n uint64) []byte { return TimelineKey(queue, byte(DueRetention), int64(n), n) },
}

// The state can begin with the blocks of 0.6. Runs begin at a random point, and are split, filled up, thinned
// out, sent as a snapshot, and opened again after a shutdown or a crash at every other one.
func TestRunsAndBlocksBehaveLikeMap(t *testing.T) {
	outer := t
	rapid.Check(t, func(rt *rapid.T) {
		fs, least := vfs.NewCrashableMem(), rapid.IntRange(1, minPacked).Draw(rt, "least")
		sizes := Sizes{MinPacked: least, BufferBytes: rapid.SampledFrom([]int{0, 0, 1, 5_000}).Draw(rt, "buffer")}
		open := func() *Store {
			s, err := Open("state", Options{FS: fs, Sizes: sizes, CheckAdds: true, CacheBytes: 1 << 20, Fatal: func(err error) { t.Error(err) }})
			if err != nil {
				rt.Fatal(err)
			}
			return s
		}
		if rapid.IntRange(0, 3).Draw(rt, "old") == 0 { // as a release without runs, until the store is opened again
			sizes.MinPacked = math.MaxInt
		}
		s := open()
		b, index, version := s.NewBatch(), uint64(0), 0
		defer func() { b.Close(); s.Close() }()
		sizes.MinPacked = least
		want, committed := map[string]string{}, map[string]string{}
		states := map[uint64]map[string]string{}                                            // by index
		kinds := rapid.SliceOfN(rapid.IntRange(0, len(keyKinds)-1), 1, 4).Draw(rt, "kinds") // few, so that the actions meet
		keysOf := func(t *rapid.T) func(uint64) []byte {
			queue, kind := uint64(rapid.IntRange(1, 2).Draw(t, "queue")), rapid.SampledFrom(kinds).Draw(t, "kind")
			return func(n uint64) []byte { return keyKinds[kind](queue, n) }
		}
		number := rapid.Uint64Range(200, 330) // three pages, across a carry into the next byte
		each := func(t *rapid.T, f func(key []byte)) {
			key, first, step := keysOf(t), number.Draw(t, "first"), rapid.Uint64Range(1, 3).Draw(t, "step")
			for i := range rapid.Uint64Range(1, 70).Draw(t, "count") {
				f(key(first + i*step))
			}
		}
		valuesOf := func(t *rapid.T) func() []byte {
			size := rapid.SampledFrom([]int{0, 2, 127, 128, maxPackedBytes, maxPackedBytes + 1}).Draw(t, "size")
			return func() []byte { version++; return fmt.Appendf(nil, "%d%*s", version, size, "")[:size] }
		}
		bound := func(t *rapid.T) []byte {
			key := append(keysOf(t)(number.Draw(t, "bound")), 0)
			return key[:len(key)-rapid.SampledFrom([]int{0, 1, 1, 2, 9, 17}).Draw(t, "shorter")]
		}
		compare := func(t *rapid.T, state map[string]string, isBackward bool, scan func(lower, upper []byte, f func(k, v []byte) bool)) {
			lower, upper, most := bound(t), bound(t), rapid.IntRange(1, 300).Draw(t, "most")
			if bytes.Compare(lower, upper) >= 0 {
				lower, upper = State()
			} else if lower[0] == tableTimeline && len(lower) > queueKeyBytes && rapid.Bool().Draw(t, "whole timeline") {
				lower, upper = Timeline(1, lower[queueKeyBytes]-byte(rapid.IntRange(0, 1).Draw(t, "the one before")))
			}
			keys := slices.DeleteFunc(slices.Sorted(maps.Keys(state)), func(k string) bool { return k < string(lower) || k >= string(upper) })
			if isBackward {
				slices.Reverse(keys)
			}
			keys = keys[:min(most, len(keys))]
			scan(lower, upper, func(k, v []byte) bool {
				if len(keys) == 0 || keys[0] != string(k) || state[keys[0]] != string(v) {
					t.Fatalf("the scan shows %q with %.20q, want %q", k, v, keys[:min(1, len(keys))])
				}
				keys, most = keys[1:], most-1
				return most > 0
			})
			if len(keys) > 0 {
				t.Fatalf("the scan has missed %q", keys[0])
			}
		}
		get := func(t *rapid.T, state map[string]string, read func([]byte) ([]byte, bool)) {
			each(t, func(key []byte) {
				v, ok := read(key)
				if w, wanted := state[string(key)]; ok != wanted || string(v) != w {
					t.Fatalf("%q is %.20q, %t, want %.20q, %t", key, v, ok, w, wanted)
				}
			})
		}
		commit := func(*rapid.T) {
			index++
			b.Commit(Position{Index: index, Term: 1})
			b, committed = s.NewBatch(), maps.Clone(want)
			states[index] = committed
		}
		for range rapid.IntRange(0, 4).Draw(rt, "blocks") {
			key, value := keysOf(rt)(number.Draw(rt, "page")), valuesOf(rt)
			stored, all := slots(rapid.Uint64Min(1).Draw(rt, "slots"))|^slots(0)<<rapid.IntRange(0, 64).Draw(rt, "full from"), new(values)
			if !isInBlocks(key) || slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(k string) bool { return isInPage(appendPageKey(nil, key), []byte(k)) }) {
				continue
			}
			for slot := range stored.all() {
				all[slot], key[len(key)-1] = value(), key[len(key)-1]&^(pageKeys-1)|byte(slot)
				want[string(key)] = string(all[slot])
			}
			putBlock(t, s, key, stored, all)
		}
		commit(rt)
		if err := s.flush(s.gen); err != nil {
			rt.Fatal(err)
		}
		add := func(t *rapid.T) {
			value := valuesOf(t)
			each(t, func(key []byte) {
				if _, ok := want[string(key)]; !ok {
					v := value()
					want[string(key)] = string(v)
					b.Add(key, v)
				}
			})
		}
		remove := func(t *rapid.T) { each(t, func(key []byte) { delete(want, string(key)); b.Delete(key) }) }
		rt.Repeat(map[string]func(*rapid.T){
			"commit and hold a pass": func(t *rapid.T) {
				commit(t)
				defer holdPass(t, s)()
				for _, change := range []func(*rapid.T){remove, add, remove} {
					change(t)
					index++
					s.gen.buffer.put(&b.writes, Position{Index: index, Term: 1})
					committed = maps.Clone(want)
					states[index] = committed
				}
				get(t, want, b.Get)
				get(t, want, s.Get)
				for _, of := range []byte{tableMessage, tableReady, tableState, tableTimeline} {
					got, inTable := map[string]string{}, maps.Clone(want)
					maps.DeleteFunc(inTable, func(k, _ string) bool { return k[0] != of })
					lower, upper := table(of)
					s.Scan(lower, upper, func(k, v []byte) bool { got[string(k)] = string(v); return true })
					if !maps.Equal(got, inTable) {
						t.Fatalf("the scan of table %c differs during a pass", of)
					}
				}
			},
			"add": add, "add more": add, "delete": remove, "delete more": remove, "commit": commit,
			"set": func(t *rapid.T) {
				value := valuesOf(t)
				each(t, func(key []byte) { v := value(); want[string(key)] = string(v); b.Set(key, v) })
			},
			"delete a queue": func(t *rapid.T) {
				lower, upper := owned(keysOf(t)(0)[0], 1)
				if lower[0] == tableTimeline {
					lower, upper = TimelinesOfMessages(1)
				}
				maps.DeleteFunc(want, func(k, _ string) bool { return string(lower) <= k && k < string(upper) })
				b.DeleteRange(lower, upper)
			},
			"get":  func(t *rapid.T) { get(t, want, b.Get) },
			"scan": func(t *rapid.T) { compare(t, want, false, b.Scan) },
			"get committed": func(t *rapid.T) {
				get(t, committed, s.Get)
				compare(t, committed, false, s.Scan)
				var keys [][]byte
				each(t, func(key []byte) { keys = append(keys, key) })
				found := map[string]string{}
				s.GetEach(len(keys), func(i int) []byte { return keys[i] }, func(i int, v []byte) { found[string(keys[i])] = string(v) })
				for _, key := range keys {
					v, ok := found[string(key)]
					if w, wanted := committed[string(key)]; ok != wanted || v != w {
						t.Fatalf("GetEach has %q as %.20q, %t, want %.20q, %t", key, v, ok, w, wanted)
					}
				}
			},
			"read": func(t *rapid.T) {
				r := s.NewReader()
				defer r.Close()
				get(t, committed, r.Get)
				compare(t, committed, false, r.Scan)
				compare(t, committed, true, r.ScanBack)
			},
			"flush": func(t *rapid.T) {
				if err := s.flush(s.gen); err != nil {
					t.Fatal(err)
				}
			},
			"crash": func(t *rapid.T) {
				b.Close()
				fs = fs.CrashClone(vfs.CrashCloneCfg{})
				s.Close()
				s = open()
				b, index = s.NewBatch(), s.Position().Index
				want, committed = maps.Clone(states[index]), states[index]
				compare(t, want, false, b.Scan)
			},
			"install a snapshot": func(t *rapid.T) {
				commit(t)
				b.Close()
				from := s
				defer from.Close()
				fs = vfs.NewCrashableMem()
				s = open()
				_, stream := (&fixture{Store: from, t: outer}).stream()
				if err := (&fixture{Store: s, t: outer}).install(from.Position(), stream); err != nil {
					t.Fatal(err)
				}
				b = s.NewBatch()
			},
			"open again": func(t *rapid.T) {
				commit(t)
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = open()
				b = s.NewBatch()
			},
		})
		for key := range want {
			b.Delete([]byte(key))
		}
		commit(rt)
		for _, of := range []byte{tableRun, tableRunValues, tableHead, tableValues, tableMessage, tableReady, tableState, tableTimeline} {
			if n, _ := physical(t, s, of); n > 0 {
				rt.Fatalf("table %q has %d records after all keys were deleted", of, n)
			}
		}
	})
}

// change commits one batch for each number from 0 to below n, and moves the write buffer to Pebble after every tenth.
func change(s *Store, n uint64, f func(b *Batch, number uint64)) {
	for number := range n {
		b := s.NewBatch()
		f(b, number)
		if b.Commit(Position{Index: s.Position().Index + 1, Term: 1}); number%10 == 9 {
			s.NewReader().Close()
		}
	}
}

func incompressible(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // never fails
	return b
}

// whileReading checks that a reader without a snapshot always finds a key.
func whileReading(t *testing.T, s *Store, key []byte, size int, work func()) {
	var done atomic.Bool
	var reader sync.WaitGroup
	reader.Go(func() {
		for !done.Load() {
			if v, ok := s.Get(key); !ok || len(v) != size {
				t.Errorf("the message has %d bytes, %t", len(v), ok)
				return
			}
		}
	})
	work()
	done.Store(true)
	reader.Wait()
}

func TestManyQueuesFillRunsAndSurvivorsLeaveThem(t *testing.T) {
	const queues, passes, size = 20, 10, 256
	const messages = queues * passes * pageKeys
	s := openStore(t, vfs.NewMem()).Store
	each := func(f func(b *Batch, key []byte, number uint64)) {
		change(s, 10*passes, func(b *Batch, batch uint64) {
			for n := batch * messages / passes / 10; n < (batch+1)*messages/passes/10; n++ {
				f(b, MessageKey(n%queues, n), n)
			}
		})
	}
	each(func(b *Batch, key []byte, _ uint64) { b.Add(key, incompressible(size)) })
	runs, _ := physical(t, s, tableRunValues)
	if singles, _ := physical(t, s, tableMessage); runs != messages/pageKeys || singles != 0 {
		t.Errorf("%d messages are in %d runs and %d single records", messages, runs, singles)
	}
	each(func(b *Batch, key []byte, n uint64) {
		if n%101 != 0 {
			b.Delete(key)
		}
	})
	left := 0
	for _, of := range []byte{tableRun, tableRunValues, tableMessage} {
		_, bytes := physical(t, s, of)
		left += bytes
	}
	if most := 2 * messages / 100 * size; left > most {
		t.Errorf("one message in a hundred takes %d bytes, want at most %d", left, most)
	}
}

func TestGetFindsMessageWhoseRunIsWrittenAgain(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	value := make([]byte, 200)
	change(s, 10, func(b *Batch, n uint64) { b.Add(MessageKey(1, n*100), value) })
	whileReading(t, s, MessageKey(1, 0), len(value), func() {
		for range 200 {
			change(s, 50, func(b *Batch, n uint64) { b.Add(MessageKey(1, 1+n), value) })
			change(s, 50, func(b *Batch, n uint64) { b.Delete(MessageKey(1, 1+n)) })
		}
		change(s, 10, func(b *Batch, _ uint64) { b.Set(MessageKey(1, 0), value) }) // it becomes a single record
	})
}

// While GetEach reads one key, the next one can move from the write buffer to a new run.
func TestGetEachFindsMessageThatReachesPebbleMeanwhile(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	change(s, 10, func(b *Batch, n uint64) {
		if n == 0 {
			b.Add(MessageKey(1, 0), nil)
		}
	})
	change(s, 9, func(b *Batch, n uint64) { b.Add(MessageKey(1, 1+n), nil) })
	found := 0
	s.GetEach(10, func(i int) []byte { return MessageKey(1, uint64(i)) }, func(int, []byte) {
		found++
		s.NewReader().Close()
	})
	if runs, _ := physical(t, s, tableRun); found != 10 || runs != 1 {
		t.Errorf("%d of 10 messages were found, with %d runs", found, runs)
	}
}

func TestDamagedRunIsFatal(t *testing.T) {
	key := MessageKey(1, 1)
	for name, r := range map[string]run{
		"no live slot":              {count: 1, shared: 17, inline: []byte{0}},
		"a live slot without a key": {live: 3, count: 1, shared: 17, inline: []byte{0}},
		"too many slots":            {live: 1, count: 65, shared: 17, inline: []byte{0}},
		"short keys":                {live: 1, count: 2, shared: 9, rests: key[9:]},
		"another last key":          {live: 1, count: 1, shared: 16, rests: []byte{2}, inline: []byte{0}},
		"more shared bytes":         {live: 1, count: 1, shared: 18, inline: []byte{0}},
		"missing values":            {live: 1, count: 1, shared: 17},
		"short value":               {live: 1, count: 1, shared: 17, inline: []byte{5, 0}},
		"more values":               {live: 1, count: 1, shared: 17, inline: []byte{0, 0}},
	} {
		r.weights = make([]byte, r.count)
		wantDamage(t, name, key, inTable(tableRun, key), r.appendHead(nil))
	}
}

func FuzzRun(f *testing.F) {
	key := MessageKey(1, 7)
	f.Add(key, (&run{live: 1, count: 1, shared: 17, weights: []byte{1}, inline: []byte{1, 'a'}}).appendHead(nil), key)
	f.Add(key, (&run{live: 2, count: 2, shared: 16, weights: []byte{1, 1}, rests: []byte{3, 7}, inline: []byte{0, 1, 'a'}}).appendHead(nil), key[:9])
	f.Fuzz(func(t *testing.T, last, head, wanted []byte) {
		r, err := decodeRun(last, head)
		if err != nil {
			return
		}
		if again := r.appendHead(nil); !bytes.Equal(again, head) {
			t.Fatalf("the head %q is encoded as %q", head, again)
		}
		if slot, isLive := r.search(wanted, len(wanted)); isLive && !bytes.Equal(r.appendKey(nil, slot), wanted) {
			t.Fatalf("%q is found as %q", wanted, r.appendKey(nil, slot))
		}
		_, _ = r.decompress(nil, wanted) // it must not panic
		var all values
		if r.decodeValues(&all, r.inline) == nil && len(all.append(nil, firstSlots(r.count))) > len(r.inline) {
			t.Fatalf("the values are longer than their encoding %q", r.inline)
		}
	})
}

func TestDeletedAndNewRunsOfLongQueueGoToDifferentFiles(t *testing.T) {
	const some = 2 * minSplitRuns * pageKeys
	s := openStore(t, vfs.NewMem()).Store
	step := func(deleted, first, added uint64) (files []pebble.SSTableInfo) {
		change(s, 1, func(b *Batch, _ uint64) {
			for n := range deleted {
				b.Delete(MessageKey(1, n))
			}
			for n := range added {
				b.Add(MessageKey(1, first+n), incompressible(100))
			}
		})
		if err := s.flush(s.gen); err != nil {
			t.Fatal(err)
		}
		levels, err := s.gen.db.SSTables()
		if err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(slices.Concat(levels...), func(f pebble.SSTableInfo) bool { return f.Smallest.UserKey[0] != tableRunValues })
	}
	if files := step(0, 0, 3*some); len(files) != 1 {
		t.Errorf("a growing queue has %d files", len(files))
	}
	for _, f := range step(some, 3*some, some) {
		if bytes.Compare(f.Smallest.UserKey, inTable(tableRunValues, MessageKey(1, some))) < 0 && bytes.Compare(f.Largest.UserKey, inTable(tableRunValues, MessageKey(1, 3*some))) > 0 {
			t.Errorf("one file has the keys from %q to %q", f.Smallest.UserKey, f.Largest.UserKey)
		}
	}
}
