package store

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// packer moves the writes of a layer to a batch of Pebble, as runs and single records.
type packer struct {
	from    pebble.Reader // the state below the layer
	to      *pebble.Batch
	deleted *deletions
	splits  *splits
	sizes   Sizes

	blocks *pebble.Iterator // over the heads of blocks; nil until a page needs it
	key    []byte           // of a slot of the current page
	rest   page             // memory for passRest
}

// pass copies all writes of a layer, which others can read meanwhile.
func (k *packer) pass(l *layer) error {
	runs, all := &runWriter{packer: k}, slices.Clone(l.series.listed)
	slices.SortFunc(all, func(a, b *sortedWrites) int { return bytes.Compare(a.key(), b.key()) })
	var err error
	for i := 0; i < len(all) && err == nil; i++ {
		writes, changesOld := runs.collect(all[i])
		if series := seriesOf(all[i].key()); series != nil && (changesOld || len(writes) >= k.sizes.MinPacked) {
			err = runs.passSeries(series, writes)
		}
		if err == nil {
			err = k.passRest(writes)
		}
	}
	for _, p := range l.sorted() {
		if err == nil {
			err = k.passPage(p)
		}
	}
	return errors.Join(err, closeIterator(runs.heads), closeIterator(k.blocks))
}

// closeIterator does nothing for nil.
func closeIterator(it *pebble.Iterator) error {
	if it == nil {
		return nil
	}
	return errors.Join(it.Error(), it.Close())
}

// passRest passes on the writes of a series that no run has taken. It collects them in pages, because that is how blocks lie.
func (k *packer) passRest(writes []seriesWrite) error {
	p := &k.rest
	for i := 0; i < len(writes); {
		if *writes[i].isTaken {
			i++
			continue
		}
		*p = page{values: p.values[:0]}
		for p.key = appendPageKey(p.keyMemory[:0], writes[i].key); i < len(writes) && p.has(writes[i].key); i++ {
			if !*writes[i].isTaken {
				p.put(slotOf(writes[i].key), writes[i].write)
			}
		}
		if err := k.passPage(p); err != nil {
			return err
		}
	}
	return nil
}

// passPage writes a page as single records.
func (k *packer) passPage(p *page) (err error) {
	single := p.written
	k.key = append(k.key[:0], p.key...)
	if changed := single &^ p.added; changed != 0 && isInBlocks(p.key) {
		left, err := k.leaveBlock(changed)
		if err != nil {
			return err
		}
		single &^= left & p.deleted
	}
	k.deleted.count(p.key[0], (single & p.deleted).count())
	for slot := range (single &^ p.deleted &^ p.added).all() {
		k.deleted.countReplaced(k.keyOf(slot))
	}
	for slot := range single.all() {
		if p.deleted.has(slot) {
			err = k.to.Delete(k.keyOf(slot), nil)
		} else {
			err = k.to.Set(k.keyOf(slot), p.value(slot), nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keyOf returns a key of the current page. It is valid until the next call.
func (k *packer) keyOf(slot int) []byte {
	last := len(k.key) - 1
	k.key[last] = k.key[last]&^(pageKeys-1) | byte(slot)
	return k.key
}

// set begins a record in one of the store's own tables. The caller fills its value, and calls Finish.
func (k *packer) set(table byte, key []byte, valueBytes int) *pebble.DeferredBatchOp {
	op := k.to.SetDeferred(1+len(key), valueBytes)
	op.Key[0] = table
	copy(op.Key[1:], key)
	return op
}

// delete deletes the head or the values of a run or a block.
func (k *packer) delete(key []byte) error {
	k.deleted.count(key[0], 1)
	return k.to.Delete(key, nil)
}

// deleteRange deletes the records from start to below end, in all their forms. Neither key may be inside a series.
func deleteRange(b *pebble.Batch, start, end []byte) error {
	err := b.DeleteRange(start, end, nil)
	var tables []byte
	if mayHaveRuns(start, end) {
		tables = append(tables, tableRun, tableRunValues)
	}
	if mayHaveBlocks(start, end) {
		tables = append(tables, tableHead, tableValues)
	}
	for _, t := range tables {
		err = errors.Join(err, b.DeleteRange(inTable(t, start), inTable(t, end), nil))
	}
	return err
}
