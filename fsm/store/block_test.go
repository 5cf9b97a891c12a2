package store

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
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

// Blocks begin at a random point, and are split, filled up, thinned out and opened again at every other one.
func TestBlocksBehaveLikeMap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		fs, least := vfs.NewMem(), rapid.IntRange(1, minPacked).Draw(rt, "least")
		sizes := Sizes{MinPacked: least, BufferBytes: rapid.SampledFrom([]int{0, 0, 1, 5_000}).Draw(rt, "buffer")}
		open := func() *Store {
			s, err := Open("state", Options{FS: fs, Sizes: sizes, CheckAdds: true, CacheBytes: 1 << 20, Fatal: func(err error) { t.Error(err) }})
			if err != nil {
				rt.Fatal(err)
			}
			return s
		}
		s := open()
		b, index, version := s.NewBatch(), uint64(0), 0
		defer func() { b.Close(); s.Close() }()
		if rapid.IntRange(0, 3).Draw(rt, "old") > 0 {
			s.UseBlocks()
		}
		want, committed := map[string]string{}, map[string]string{}
		keysOf := func(t *rapid.T) func(uint64) []byte {
			queue, kind := uint64(rapid.IntRange(1, 2).Draw(t, "queue")), rapid.IntRange(0, 5).Draw(t, "kind")
			return func(n uint64) []byte {
				return [][]byte{ReadyKey(queue, 0, 0, n), ReadyKey(queue, 7, 0, n), StateKey(queue, n), MessageKey(queue, n)}[min(kind, 3)]
			}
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
				}
				committed = maps.Clone(want)
				get(t, want, b.Get)
				get(t, want, s.Get)
				for _, of := range []byte{tableMessage, tableReady, tableState} {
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
				lower, upper := owned(rapid.SampledFrom([]byte{tableMessage, tableReady}).Draw(t, "table"), 1)
				maps.DeleteFunc(want, func(k, _ string) bool { return strings.HasPrefix(k, string(lower)) })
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
			"open again": func(t *rapid.T) {
				commit(t)
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = open()
				s.UseBlocks()
				b = s.NewBatch()
			},
		})
		for key := range want {
			b.Delete([]byte(key))
		}
		commit(rt)
		for _, of := range []byte{tableHead, tableValues, tableMessage, tableReady} {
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

func TestSingleSendsFillBlocksAndSurvivorsLeaveThem(t *testing.T) {
	const messages, size = 100 * pageKeys, 256
	s := openStore(t, vfs.NewMem()).Store
	s.UseBlocks()
	change(s, messages, func(b *Batch, n uint64) { b.Add(MessageKey(1, n), make([]byte, size)) })
	blocks, _ := physical(t, s, tableValues)
	if singles, _ := physical(t, s, tableMessage); blocks != 100 || singles > messages/20 {
		t.Errorf("%d messages are in %d blocks and %d single records", messages, blocks, singles)
	}
	change(s, messages, func(b *Batch, n uint64) {
		if n%100 != 0 {
			b.Delete(MessageKey(1, n))
		}
	})
	left := 0
	for _, of := range []byte{tableHead, tableValues, tableMessage} {
		_, bytes := physical(t, s, of)
		left += bytes
	}
	if most := sparseShare * messages / 100 * size; left > most {
		t.Errorf("one message in a hundred takes %d bytes, want at most %d", left, most)
	}
}

func TestNoBlocksUntilTheyAreAllowed(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	change(s, 100, func(b *Batch, n uint64) { b.Add(MessageKey(1, n), nil) })
	heads, _ := physical(t, s, tableHead)
	if singles, _ := physical(t, s, tableMessage); heads != 0 || singles != 100 {
		t.Errorf("there are %d blocks and %d single records", heads, singles)
	}
}

// A reader without a snapshot reads a head and its values one after the other.
func TestGetFindsMessageWhoseBlockIsWrittenAgain(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	s.UseBlocks()
	value := make([]byte, 200)
	change(s, 10, func(b *Batch, n uint64) { b.Add(MessageKey(1, n), value) })
	var done atomic.Bool
	var reader sync.WaitGroup
	reader.Go(func() {
		for !done.Load() {
			if v, ok := s.Get(MessageKey(1, 0)); !ok || len(v) != len(value) {
				t.Errorf("the message has %d bytes, %t", len(v), ok)
				return
			}
		}
	})
	for range 200 {
		change(s, 50, func(b *Batch, n uint64) { b.Add(MessageKey(1, 10+n), value) })
		change(s, 60, func(b *Batch, n uint64) { b.Delete(MessageKey(1, 1+n)) })
	}
	done.Store(true)
	reader.Wait()
}

func TestDamagedBlockIsFatal(t *testing.T) {
	key := MessageKey(1, 1)
	for name, h := range map[string]head{
		"no live slot": {stored: 2, values: []byte{0}}, "a live slot without a value": {live: 6, stored: 2, values: []byte{0}},
		"missing values": {live: 2, stored: 2}, "short value": {2, 2, []byte{5, 0}}, "more values": {2, 2, []byte{0, 0}},
	} {
		for _, read := range []func(*Reader){func(r *Reader) { r.Get(key) }, func(r *Reader) { r.Scan(key, []byte{tableMessage + 1}, nil) }} {
			var fatal error
			s := openStore(t, vfs.NewMem(), func(o *Options) { o.Fatal = func(err error) { fatal = err } }).Store
			change(s, 1, func(b *Batch, _ uint64) { b.Set(headKey(nil, key), h.append(nil)) })
			r := s.NewReader()
			func() {
				defer func() { _ = recover() }()
				read(r)
			}()
			if r.Close(); fatal == nil || !strings.Contains(fatal.Error(), "is damaged") {
				t.Errorf("%s: %v", name, fatal)
			}
		}
	}
}

func TestDeletedAndNewBlocksOfLongQueueGoToDifferentFiles(t *testing.T) {
	const some = 2 * minSplitBlocks * pageKeys
	s := openStore(t, vfs.NewMem()).Store
	s.UseBlocks()
	step := func(deleted, first, added uint64) (files []pebble.SSTableInfo) {
		change(s, 1, func(b *Batch, _ uint64) {
			for n := range deleted {
				b.Delete(MessageKey(1, n))
			}
			for n := range added {
				b.Add(MessageKey(1, first+n), make([]byte, 100))
			}
		})
		if err := s.flush(s.gen); err != nil {
			t.Fatal(err)
		}
		levels, err := s.gen.db.SSTables()
		if err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(slices.Concat(levels...), func(f pebble.SSTableInfo) bool { return f.Smallest.UserKey[0] != tableValues })
	}
	if files := step(0, 0, 3*some); len(files) != 1 {
		t.Errorf("a growing queue has %d files", len(files))
	}
	for _, f := range step(some, 3*some, some) {
		if bytes.Compare(f.Smallest.UserKey, valuesKey(nil, MessageKey(1, some), 0)) < 0 && bytes.Compare(f.Largest.UserKey, valuesKey(nil, MessageKey(1, 3*some), 0)) > 0 {
			t.Errorf("one file has the keys from %q to %q", f.Smallest.UserKey, f.Largest.UserKey)
		}
	}
}
