package store

import (
	"strconv"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func numberedKey(n uint64) []byte { return KeyKey(1, strconv.FormatUint(n, 10)) }

func smallFilter(o *Options) { o.Sizes.FilterWords = 256 }

// wantKeys checks that exactly the keys from first to below end exist, and that few others need a read.
func wantKeys(t *testing.T, s *Store, first, end uint64) {
	t.Helper()
	for !s.current().filter.complete.Load() {
		time.Sleep(time.Millisecond)
	}
	b, before := s.NewBatch(), s.counts.steps.Load()
	defer b.Close()
	for n := range uint64(1_000) {
		b.Get(numberedKey(end + n))
	}
	if reads := s.counts.steps.Load() - before; reads > 200 {
		t.Errorf("1,000 absent keys needed %d reads", reads)
	}
	for n := range end {
		if _, ok := b.Get(numberedKey(n)); ok != (n >= first) {
			t.Fatalf("key %d exists: %v; want the keys from %d to %d", n, ok, first, end)
		}
	}
}

func TestKeyFilterKnowsEveryKeyAndForgetsDeletedOnes(t *testing.T) {
	const live = 100
	s := openStore(t, vfs.NewMem(), smallFilter)
	end := uint64(0)
	next := func(b *Batch, _ uint64) {
		if end%2 == 0 {
			b.Add(numberedKey(end), []byte("v"))
		} else {
			b.Set(numberedKey(end), []byte("v"))
		}
		if end >= live {
			b.Delete(numberedKey(end - live))
		}
		end++
	}
	for range 20 {
		change(s.Store, 520, next)
		wantKeys(t, s.Store, end-live, end)
	}

	other := openStore(t, vfs.NewMem(), smallFilter)
	change(other.Store, 10, func(b *Batch, n uint64) { b.Add(numberedKey(n), []byte("v")) })
	s.apply(end + 1)
	_, snapshot := s.stream()
	if err := other.install(s.Position(), snapshot); err != nil {
		t.Fatal(err)
	}
	b := other.NewBatch()
	for range 10 {
		next(b, 0)
	}
	b.Commit(at(end))
	wantKeys(t, other.Store, end-live, end)
}

func TestKeyFilterKnowsTheIndexAndGrows(t *testing.T) {
	fs, end := vfs.NewMem(), uint64(0)
	text := func(n uint64) string { return strconv.FormatUint(n, 10) }
	next := func(b *Batch, _ uint64) {
		b.Add(IndexKey(1, text(end), end%2 == 0, end+1), nil)
		end++
	}
	for range 3 { // 15,000 keys would fill the first filter completely
		s, err := tryOpen(t, fs, smallFilter)
		if err != nil {
			t.Fatal(err)
		}
		change(s.Store, 5_000, next)
		for g := s.current(); !g.filter.complete.Load() || g.nextFilter() > 0; time.Sleep(time.Millisecond) {
			change(s.Store, 1, next)
		}
		b, needless := s.NewBatch(), uint64(0)
		for n := range end {
			if !b.MayBeIndexed(1, text(n), n%2 == 0) {
				t.Fatalf("the filter lacks key %d of %d", n, end)
			}
			if b.MayBeIndexed(1, text(end+n), true) {
				needless++
			}
		}
		if needless > end/5 {
			t.Errorf("%d of %d absent keys need a scan", needless, end)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
