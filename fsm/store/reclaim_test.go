package store

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	backlogMessages = 400
	backlogBytes    = 32 << 10 // of each message
)

// sendBacklog stores messages that cannot be compressed, and writes them to disk.
func (f *fixture) sendBacklog(queue, messages uint64, size int) {
	f.storeRandom(messages, size, func(number uint64) []byte { return MessageKey(queue, number) })
}

func (f *fixture) storeRandom(records uint64, size int, key func(number uint64) []byte) {
	random := rand.NewChaCha8([32]byte{})
	b := f.NewBatch()
	for number := range records {
		body := make([]byte, size)
		_, _ = random.Read(body) // never fails
		b.Add(key(number), body)
	}
	b.Commit(at(f.Position().Index + 1))
	if err := f.flush(f.current()); err != nil {
		f.t.Fatal(err)
	}
	synctest.Wait()
}

// deleteEach deletes one in step of the first messages of queue 1.
func (f *fixture) deleteEach(messages, step uint64) {
	b := f.NewBatch()
	for number := uint64(0); number < messages; number += step {
		b.Delete(MessageKey(1, number))
	}
	b.Commit(at(f.Position().Index + 1))
}

// replaceEach gives one in step of the first messages of queue 1 a tiny body.
func (f *fixture) replaceEach(messages, step uint64) {
	b := f.NewBatch()
	for number := uint64(0); number < messages; number += step {
		b.Set(MessageKey(1, number), []byte("small"))
	}
	b.Commit(at(f.Position().Index + 1))
}

// reclaimed returns the percentage of the state that a few calls of Reclaim leave.
func (f *fixture) reclaimed(space Space) uint64 {
	before := f.Stats().DiskBytes
	for range 3 {
		f.Reclaim(f.t.Context(), space)
		synctest.Wait()
	}
	return f.Stats().DiskBytes * 100 / before
}

func TestReclaim(t *testing.T) {
	roomy, low := Space{Free: 1 << 40}, Space{Free: 1 << 30, Low: true}
	for _, test := range []struct {
		name        string
		delete      func(*fixture)
		space       Space
		least, most uint64 // percent that are left
		messages    int
	}{
		{"all messages", func(f *fixture) { f.deleteEach(backlogMessages, 1) }, roomy, 0, 5, 0},
		{"a range", func(f *fixture) {
			b := f.NewBatch()
			b.DeleteRange(Messages(1))
			b.Commit(at(f.Position().Index + 1))
		}, roomy, 0, 5, 0},
		{"all bodies replaced", func(f *fixture) { f.replaceEach(backlogMessages, 1) }, roomy, 0, 5, backlogMessages},
		{"a few bodies replaced", func(f *fixture) { f.replaceEach(backlogMessages, 10) }, roomy, 100, 100, backlogMessages},
		{"a few messages", func(f *fixture) { f.deleteEach(backlogMessages, 10) }, roomy, 100, 100, 360},
		{"a few messages on a low disk", func(f *fixture) { f.deleteEach(backlogMessages, 10) }, low, 88, 92, 360},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := openStore(t, vfs.NewMem())
				f.sendBacklog(1, backlogMessages, backlogBytes)
				test.delete(f)
				if left := f.reclaimed(test.space); left < test.least || left > test.most {
					t.Errorf("%d %% of the state are left, want %d to %d", left, test.least, test.most)
				}
				if got := len(f.contents()); got != test.messages {
					t.Errorf("%d messages are left, want %d", got, test.messages)
				}
			})
		})
	}
}

func TestReclaimFreesEveryTable(t *testing.T) {
	for _, test := range []struct {
		name string
		size int
		key  func(number uint64) []byte
	}{
		{"large results", 256 << 10, func(n uint64) []byte { return OutputKey(1, n) }},
		{"small results and progress", 2 << 10, func(n uint64) []byte { return StateKey(1, n) }},
		{"failures", 4 << 10, func(n uint64) []byte { return FailuresKey(1, n) }},
		{"stored results", 16 << 10, func(n uint64) []byte { return ResultKey(1, n) }},
		{"messages of sets", 16 << 10, SetMessageKey},
		{"short queues, whose blocks are in their heads", 1 << 10, func(n uint64) []byte { return MessageKey(n/32, n%32) }},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, records := openStore(t, vfs.NewMem()), uint64(minFlushGarbage*5/4/test.size)
				f.storeRandom(records, test.size, test.key)
				b := f.NewBatch()
				for number := range records {
					b.Delete(test.key(number))
				}
				b.Commit(at(f.Position().Index + 1))
				if left := f.reclaimed(Space{Free: 1 << 40}); left > 5 {
					t.Errorf("%d %% of the state are left", left)
				}
			})
		})
	}
}

func TestReclaimLeavesBusyStoreAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := openStore(t, vfs.NewMem())
		f.sendBacklog(1, backlogMessages, backlogBytes) // ends with a flush
		f.deleteEach(backlogMessages, 1)
		before := f.Stats().Flushes
		f.Reclaim(t.Context(), Space{Free: 1 << 40})
		if flushes := f.Stats().Flushes - before; flushes != 0 {
			t.Errorf("%d flushes right after another one", flushes)
		}
	})
}

func TestRemoveUnfinishedNeedsClosedStore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	if err := RemoveUnfinished(dir); err != nil {
		t.Errorf("without a directory: %v", err)
	}
	s, err := Open(dir, Options{Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	unfinished := s.tempDir("receive")
	if err := os.Mkdir(unfinished, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := RemoveUnfinished(dir); err == nil {
		t.Error("no error while the store is open")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(unfinished); err != nil {
		t.Errorf("the snapshot of an open store is gone: %v", err)
	}
	if err := RemoveUnfinished(dir); err != nil {
		t.Error(err)
	}
	if found, err := listLayout(vfs.Default, dir); err != nil || len(found.temporary) != 0 || len(found.generations) != 1 {
		t.Errorf("the directory has %+v, %v", found, err)
	}
}
