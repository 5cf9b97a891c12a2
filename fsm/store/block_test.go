package store

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// putBlock stores values as version 0.6 did. They belong to the page of a key, and the write buffer must be empty.
func putBlock(t testing.TB, s *Store, key []byte, stored slots, all *values) {
	h, encoded := head{live: stored, stored: stored}, all.append(nil, stored)
	if len(encoded) <= maxInlineBytes {
		h.values = encoded
	} else if err := s.gen.db.Set(valuesKey(nil, key, stored), encoded, pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	if err := s.gen.db.Set(headKey(nil, key), h.append(nil), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
}

func TestSurvivorsLeaveTheirBlock(t *testing.T) {
	s := openStore(t, vfs.NewMem()).Store
	var all values
	for slot := range all {
		all[slot] = make([]byte, 100+slot)
	}
	putBlock(t, s, MessageKey(1, 0), ^slots(0), &all)
	whileReading(t, s, MessageKey(1, 0), 100, func() {
		change(s, 60, func(b *Batch, n uint64) { b.Delete(MessageKey(1, 1+n)) })
	})
	heads, _ := physical(t, s, tableHead)
	blocks, _ := physical(t, s, tableValues)
	if singles, _ := physical(t, s, tableMessage); heads+blocks != 0 || singles != 4 {
		t.Errorf("4 messages are in %d heads, %d blocks and %d single records", heads, blocks, singles)
	}
}

func TestDamagedBlockIsFatal(t *testing.T) {
	key := MessageKey(1, 1)
	for name, h := range map[string]head{
		"no live slot": {stored: 2, values: []byte{0}}, "a live slot without a value": {live: 6, stored: 2, values: []byte{0}},
		"missing values": {live: 2, stored: 2}, "short value": {2, 2, []byte{5, 0}}, "more values": {2, 2, []byte{0, 0}},
	} {
		wantDamage(t, name, key, headKey(nil, key), h.append(nil))
	}
}

// wantDamage stores a head, and checks that a read and a scan of a key end the process.
func wantDamage(t *testing.T, name string, key, headKey, head []byte) {
	for _, read := range []func(*Reader){func(r *Reader) { r.Get(key) }, func(r *Reader) { r.Scan(key, []byte{tableMessage + 1}, nil) }} {
		var fatal error
		s := openStore(t, vfs.NewMem(), func(o *Options) { o.Fatal = func(err error) { fatal = err } }).Store
		change(s, 1, func(b *Batch, _ uint64) { b.Set(headKey, head) })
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
