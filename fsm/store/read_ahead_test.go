package store

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// storePages writes a value, or with nil a deletion, for the messages of two pages to Pebble's files.
func (f *fixture) storePages(value []byte) {
	f.passPages(value)
	if err := f.flush(f.current()); err != nil {
		f.t.Fatal(err)
	}
}

// passPages is storePages, but leaves the writes in Pebble's memtable.
func (f *fixture) passPages(value []byte) {
	b := f.NewBatch()
	for n := range uint64(2 * pageKeys) {
		if value == nil {
			b.Delete(MessageKey(1, n))
		} else {
			b.Set(MessageKey(1, n), value)
		}
	}
	b.Commit(at(f.Position().Index + 1))
	g := f.current()
	if err := g.buffer.pass(g.db, nil); err != nil {
		f.t.Fatal(err)
	}
}

// readPage checks the messages of a page, and returns how often the batch has asked Pebble.
func (f *fixture) readPage(page uint64, want []byte) uint64 {
	f.t.Helper()
	b, before := f.NewBatch(), f.Steps()
	defer b.Close()
	for n := page * pageKeys; n < (page+1)*pageKeys; n++ {
		if got, ok := b.Get(MessageKey(1, n)); ok != (want != nil) || !bytes.Equal(got, want) {
			f.t.Fatalf("message %d is %.20q, %t, want %.20q", n, got, ok, want)
		}
	}
	return f.Steps() - before
}

func TestReadAheadFollowsPebble(t *testing.T) {
	f := openStore(t, vfs.NewMem())
	for _, value := range [][]byte{nil, []byte("first"), {}, []byte("second"), nil, []byte("third")} {
		f.storePages(value)
		if reads := f.readPage(0, value); reads > readsBeforeScan {
			t.Errorf("a page of %q needs %d reads, want at most %d", value, reads, readsBeforeScan)
		}
	}
	b := f.NewBatch()
	b.DeleteRange(Messages(1))
	b.Commit(at(f.Position().Index + 1))
	f.readPage(0, nil)
}

func TestReadAheadPausesAfterLargeValues(t *testing.T) {
	large := make([]byte, readAheadBytes/2)
	for name, last := range map[string][]byte{"present": large, "deleted": nil} {
		f := openStore(t, vfs.NewMem())
		f.storePages(large)
		f.passPages(last) // after a compaction, a scan would no longer pass the old values
		f.readPage(0, last)
		if reads := f.readPage(1, last); reads != pageKeys {
			t.Errorf("%s: the second page has %d single reads, want %d", name, reads, pageKeys)
		}
	}
}
