package store

import (
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestReadersSeeEveryCommitDuringPasses(t *testing.T) {
	const commits = 2_000
	fs, key := vfs.NewMem(), []byte("key")
	f := openStore(t, fs, func(o *Options) { o.Sizes.BufferBytes = 1 })
	number := func(value []byte, _ bool) uint64 {
		n, _ := strconv.ParseUint(string(value), 10, 64)
		return n
	}
	var readers sync.WaitGroup
	for name, read := range map[string]func() uint64{
		"Get": func() uint64 { return number(f.Get(key)) },
		"Scan": func() (n uint64) {
			f.Scan(key, []byte("l"), func(_, v []byte) bool { n = number(v, true); return true })
			return n
		},
		"Reader": func() uint64 {
			r := f.NewReader()
			defer r.Close()
			n := number(r.Get(key))
			if n != r.Position().Index {
				t.Errorf("a reader at %d sees commit %d", r.Position().Index, n)
			}
			return n
		},
	} {
		readers.Go(func() {
			for committed := uint64(0); committed < commits; runtime.Gosched() {
				committed = f.Position().Index
				if got := read(); got < committed {
					t.Errorf("%s sees commit %d after %d", name, got, committed)
					return
				}
			}
		})
	}
	for i := 1; i <= commits; i++ {
		f.apply(uint64(i), "key", strconv.Itoa(i))
	}
	readers.Wait()
	f.apply(commits+1, "key", "last")
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	openStore(t, fs).wantState(commits+1, map[string]string{"key": "last"})
}

// Pebble would otherwise hold a state with a gap.
func TestNothingFollowsFailedPass(t *testing.T) {
	fatal := make(chan error, 1)
	f, err := tryOpen(t, vfs.NewMem(), func(o *Options) {
		o.Sizes.BufferBytes, o.Fatal = 1_000, func(err error) { fatal <- err }
	})
	if err != nil {
		t.Fatal(err)
	}
	g, key := f.current(), MessageKey(1, 1)
	if err := g.db.Set(headKey(nil, key), []byte("damaged"), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	f.apply(1, string(key), string(make([]byte, 10_000)))
	_ = await(t, "report of the failed pass", fatal)
	f.apply(2, "key", "later")
	if f.flush(g) == nil {
		t.Error("a flush has succeeded")
	}
	if p, err := readPosition(g.db); err != nil || p.Index != 0 {
		t.Errorf("Pebble is at entry %d: %v", p.Index, err)
	}
	if f.Close() == nil {
		t.Error("Close has returned no error")
	}
}

func TestBufferHasKeysOfOneByte(t *testing.T) {
	f := openStore(t, vfs.NewMem())
	f.apply(1, string(ClockKey()), "now")
	if got, _ := f.Get(ClockKey()); string(got) != "now" {
		t.Errorf("the clock is %q", got)
	}
}
