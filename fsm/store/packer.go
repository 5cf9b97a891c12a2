package store

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// packer moves the pages of a layer to a batch of Pebble, as runs and single records.
type packer struct {
	from    pebble.Reader // the state below the layer
	to      *pebble.Batch
	least   int // new values from which they go into a run
	deleted *deletions
	splits  *splits
	sizes   Sizes

	blocks *pebble.Iterator // over the heads of blocks; nil until a page needs it
	key    []byte           // of a slot of the current page
}

// pass copies all writes of a layer, which others can read meanwhile.
func (k *packer) pass(l *layer) error {
	pages, runs := l.sorted(), &runWriter{packer: k}
	rests := make([]slots, len(pages))
	for i, p := range pages {
		rests[i] = p.written
	}
	var err error
	for first, end := 0, 0; end < len(pages) && err == nil; first = end {
		series := seriesOf(pages[first].key)
		for end++; end < len(pages) && bytes.Equal(seriesOf(pages[end].key), series); {
			end++
		}
		if series != nil {
			err = runs.passSeries(series, pages[first:end], rests[first:end])
		}
	}
	for i := 0; i < len(pages) && err == nil; i++ {
		err = k.passPage(pages[i], rests[i])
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

// passPage writes some slots of a page as single records.
func (k *packer) passPage(p *page, single slots) (err error) {
	k.key = append(k.key[:0], p.key...)
	if changed := single &^ p.added; changed != 0 && isInBlocks(p.key) {
		left, err := k.leaveBlock(changed)
		if err != nil {
			return err
		}
		single &^= left & p.deleted
	}
	k.deleted.count(p.key[0], (single & p.deleted).count())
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
