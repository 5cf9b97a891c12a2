package store

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	_ "github.com/fastqueue/fastqueue/internal/fixedseed"
)

// TestBatchBehavesLikeMap compares random reads, writes and scans of a batch with a map. After each
// commit, the store must match too.
func TestBatchBehavesLikeMap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := openStore(t, vfs.NewMem())
		want, committed := map[string]string{}, map[string]string{}
		index := uint64(0)
		key := rapid.Map(rapid.IntRange(0, 9), func(i int) string { return fmt.Sprintf("k%d", i) })
		b := f.NewBatch()
		scan := func(lower, upper string) {
			var got, wanted []string
			b.Scan([]byte(lower), []byte(upper), func(k, v []byte) bool {
				got = append(got, string(k)+"="+string(v))
				return true
			})
			for _, k := range slices.Sorted(maps.Keys(want)) {
				if lower <= k && k < upper {
					wanted = append(wanted, k+"="+want[k])
				}
			}
			if !slices.Equal(got, wanted) {
				rt.Fatalf("the scan from %s to %s shows %q, want %q", lower, upper, got, wanted)
			}
		}
		rt.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				k, v := []byte(key.Draw(t, "key")), []byte(rapid.StringN(0, 20, -1).Draw(t, "value"))
				want[string(k)] = string(v)
				b.Set(k, v)
				clear(k) // the batch has its own copy
			},
			"add": func(t *rapid.T) {
				k, v := key.Draw(t, "key"), rapid.StringN(0, 20, -1).Draw(t, "value")
				if _, ok := want[k]; !ok {
					want[k] = v
					b.Add([]byte(k), []byte(v))
				}
			},
			"delete": func(t *rapid.T) {
				k := key.Draw(t, "key")
				delete(want, k)
				b.Delete([]byte(k))
			},
			"delete range": func(t *rapid.T) {
				lower, upper := key.Draw(t, "lower"), key.Draw(t, "upper")
				if lower < upper {
					maps.DeleteFunc(want, func(k, _ string) bool { return lower <= k && k < upper })
					b.DeleteRange([]byte(lower), []byte(upper))
				}
			},
			"get": func(t *rapid.T) {
				k := key.Draw(t, "key")
				v, ok := b.Get([]byte(k))
				if w, wanted := want[k]; ok != wanted || string(v) != w {
					t.Fatalf("%s is %q, %v, want %q, %v", k, v, ok, w, wanted)
				}
			},
			"scan": func(t *rapid.T) { scan(key.Draw(t, "lower"), key.Draw(t, "upper")) },
			"commit": func(*rapid.T) {
				index++
				b.Commit(Position{Index: index, Term: 1})
				b, committed = f.NewBatch(), maps.Clone(want)
			},
			"get committed": func(t *rapid.T) {
				k := key.Draw(t, "key")
				v, ok := f.Get([]byte(k))
				if w, wanted := committed[k]; ok != wanted || string(v) != w {
					t.Fatalf("the store has %s as %q, %v, want %q, %v", k, v, ok, w, wanted)
				}
			},
			"read": func(t *rapid.T) { // which moves the write buffer to Pebble
				if got := f.contents(); !maps.Equal(got, committed) {
					t.Fatalf("a reader sees %v, want %v", got, committed)
				}
			},
		})
		scan("k", "l")
		index++
		b.Commit(Position{Index: index, Term: 1})
		f.wantState(index, want)
	})
}

// One large batch must not take memory forever.
func TestEmptyLayerFreesMemory(t *testing.T) {
	const kept = 100
	l := newLayer(kept)
	for i := range kept + 1 {
		l.put(fmt.Appendf(nil, "k%d.", i), write{})
	}
	large := reflect.ValueOf(l.byKey).Pointer()
	l.empty()
	if reflect.ValueOf(l.byKey).Pointer() == large || cap(l.pages) > kept {
		t.Errorf("after %d writes the table is used again", kept+1)
	}
}

func TestCheckAddsFindsExistingKey(t *testing.T) {
	var fatal error
	f := openStore(t, vfs.NewMem(), func(o *Options) {
		o.CheckAdds, o.Fatal = true, func(err error) { fatal = err }
	})
	f.apply(1, "key", "value")
	b := f.NewBatch()
	b.Add([]byte("new"), nil)
	if fatal != nil {
		t.Errorf("fatal error for a new key: %v", fatal)
	}
	defer func() {
		if recover() == nil || fatal == nil {
			t.Errorf("Add of a key that the state has: fatal error %v, want one and a panic", fatal)
		}
		b.Close()
	}()
	b.Add([]byte("key"), nil)
}

func TestBatchGetsFull(t *testing.T) {
	f, value := openStore(t, vfs.NewMem()), make([]byte, batchBytes*valueShare/batchRanges)
	for name, write := range map[string]func(*Batch, uint64){
		"values": func(b *Batch, n uint64) { b.Set(MessageKey(1, n), value) },
		"ranges": func(b *Batch, n uint64) { b.DeleteRange(Messages(n)) },
	} {
		b := f.NewBatch()
		for n := range uint64(batchRanges) {
			if write(b, n); b.IsFull() != (n == batchRanges-1) {
				t.Errorf("after %d %s, IsFull is %t", n+1, name, b.IsFull())
			}
		}
		b.Close()
	}
}

func TestRangeDeletionsLeaveTheMemTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := openStore(t, vfs.NewMem())
		flushesAfter := func(ranges uint64) int64 {
			before, b := f.current().db.Metrics().Flush.Count, f.NewBatch()
			for n := range ranges {
				b.DeleteRange(States(n))
			}
			b.Commit(at(f.Position().Index + 1))
			synctest.Wait()
			return f.current().db.Metrics().Flush.Count - before
		}
		flushesAfter(memTableRanges - 2)
		if got := [...]int64{flushesAfter(1), flushesAfter(1), flushesAfter(1)}; got != [...]int64{0, 1, 0} {
			t.Errorf("the range deletions around the limit have caused %v flushes", got)
		}
	})
}

// Readers can be served from the cache while the disk hangs, so they must not look like progress.
func TestOnlyTheBatchMakesSteps(t *testing.T) {
	f, key := openStore(t, vfs.NewMem()), []byte("key")
	f.Get(key)
	if f.contents(); f.Steps() != 0 {
		t.Errorf("readers have made %d steps", f.Steps())
	}
	b := f.NewBatch()
	b.Get(key)
	b.Scan(key, []byte("l"), nil)
	if b.Commit(at(1)); f.Steps() != 3 {
		t.Errorf("a read, a scan and a commit have made %d steps", f.Steps())
	}
}
