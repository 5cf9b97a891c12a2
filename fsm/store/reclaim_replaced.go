package store

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// An edit or a restart replaces a body or a step, often by a much smaller one. The old record stays on disk like a deleted
// one, but Pebble's estimates know only deletions. So the store remembers where it has replaced such records.

// replacedTables are the tables whose large records can be replaced.
var replacedTables = [...]byte{tableMessage, tableStep}

// replacements has the replaced records of one table since their last merge.
type replacements struct {
	mu          sync.Mutex
	first, last []byte
	records     uint64
}

// countReplaced counts a write to a key that may have had a value.
func (d *deletions) countReplaced(key []byte) {
	i := slices.Index(replacedTables[:], key[0])
	if i < 0 {
		return
	}
	r := &d.replaced[i]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.records == 0 || bytes.Compare(key, r.first) < 0 {
		r.first = bytes.Clone(key)
	}
	if r.records == 0 || bytes.Compare(key, r.last) > 0 {
		r.last = bytes.Clone(key)
	}
	r.records++
}

// take returns the merge of the replaced records and forgets them, if that merge pays. It assumes that they were as large as
// those of the file with the largest records.
func (r *replacements) take(files []pebble.SSTableInfo, space Space) (merge, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, record := merge{first: r.first, last: r.last}, uint64(0)
	for _, f := range files {
		if bytes.Compare(f.Smallest.UserKey, m.last) <= 0 && bytes.Compare(m.first, f.Largest.UserKey) <= 0 {
			m.read += f.Size
			record = max(record, f.Size/max(1, f.TableStats.NumEntries))
		}
	}
	if m.freed = min(m.read, r.records*record); m.freed == 0 || !m.pays(space) {
		return merge{}, false
	}
	r.records = 0
	return m, true
}

// mergeReplaced frees the space of replaced records. Pebble first flushes their new values.
func mergeReplaced(ctx context.Context, g *generation, space Space) error {
	for i := range g.buffer.deleted.replaced {
		levels, err := g.db.SSTables()
		if m, ok := g.buffer.deleted.replaced[i].take(slices.Concat(levels...), space); ok {
			err = g.db.Compact(ctx, m.first, after(m.last), false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
