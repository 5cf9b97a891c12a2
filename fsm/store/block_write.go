package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// packer moves the pages of a layer to a batch of Pebble, as blocks and single records.
type packer struct {
	from    pebble.Reader // the state below the layer
	to      *pebble.Batch
	least   int // new values of a page from which they go into its block
	deleted *deletions
	splits  *splits
	sizes   Sizes

	heads    *pebble.Iterator // nil until a page needs its head
	key      []byte           // of a slot of the current page
	isLast   bool             // no later page of the layer has the same queue
	gone     int              // blocks of the current queue that the pass has deleted
	lastGone []byte           // key of the last one
	inline   []byte
	other    []byte // memory for the keys of a block
}

// pass copies all writes of a layer, which others can read meanwhile.
func (k *packer) pass(l *layer) (err error) {
	pages := l.sorted()
	for i, p := range pages {
		k.isLast = i+1 == len(pages) || !isNeighbour(p.key, pages[i+1].key)
		if err = k.passPage(p); err != nil {
			break
		}
	}
	if k.heads != nil {
		err = errors.Join(err, k.heads.Close())
	}
	return err
}

// isNeighbour reports whether two keys differ only in their numbers.
func isNeighbour(a, b []byte) bool {
	return len(a) == len(b) && len(a) > 8 && string(a[:len(a)-8]) == string(b[:len(b)-8])
}

func (k *packer) passPage(p *page) (err error) {
	k.key = append(k.key[:0], p.key...)
	single := p.written
	if isPacked(p.key) {
		if single, err = k.changeBlock(p); err != nil {
			return err
		}
		if k.isLast {
			k.splits.note(k.lastGone, k.gone)
			k.gone = 0
		}
	}
	k.deleted.count(p.key[0], (single & p.deleted).count())
	for slot := range single.all() {
		k.key[len(k.key)-1] = p.key[len(p.key)-1] | byte(slot)
		if p.deleted.has(slot) {
			err = k.to.Delete(k.key, nil)
		} else {
			err = k.to.Set(k.key, p.value(slot), nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// delete deletes the head or the values of a block.
func (k *packer) delete(key []byte) error {
	k.deleted.count(key[0], 1)
	return k.to.Delete(key, nil)
}

// changeBlock returns the slots that remain to be written as single records. A changed value leaves its block.
func (k *packer) changeBlock(p *page) (single slots, err error) {
	var fresh slots
	for slot := range p.added.all() {
		if len(p.value(slot)) <= k.sizes.PackedBytes {
			fresh |= 1 << slot
		}
	}
	areFew := fresh.count() < k.least
	if areFew && !fresh.has(pageKeys-1) { // the last slot may complete a block
		fresh = 0
	}
	changed := p.written &^ p.added
	if fresh|changed == 0 {
		return p.written, nil
	}
	old, err := k.head()
	if err != nil {
		return 0, err
	}
	if areFew && old.live == 0 {
		fresh = 0
	}
	single = p.written &^ fresh &^ (p.deleted & old.live)
	switch live := old.live &^ changed; {
	case fresh == 0 && live == old.live:
		return single, nil
	case fresh == 0 && len(old.values) == 0 && live.count()*sparseShare > old.stored.count():
		return single, k.setHead(head{live: live, stored: old.stored})
	default:
		return single, k.rewrite(old, live, p, fresh)
	}
}

// head returns the head of the current page. It is valid until the next call.
func (k *packer) head() (h head, err error) {
	if k.heads == nil {
		lower, upper := table(tableHead)
		if k.heads, err = k.from.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper}); err != nil {
			return h, err
		}
	}
	if k.other = headKey(k.other[:0], k.key); !k.heads.SeekPrefixGE(k.other) {
		return h, k.heads.Error()
	}
	b, err := k.heads.ValueAndErr()
	if err != nil {
		return h, err
	}
	return decodeHead(k.key, b)
}

func (k *packer) setHead(h head) error {
	k.other = headKey(k.other[:0], k.key)
	op := k.to.SetDeferred(len(k.other), headBytes+len(h.values))
	copy(op.Key, k.other)
	h.append(op.Value[:0])
	return op.Finish()
}

// rewrite replaces a block by one with some of its values and the fresh ones of a page.
func (k *packer) rewrite(old head, kept slots, p *page, fresh slots) (err error) {
	var all values
	if kept != 0 {
		b := old.values
		if len(b) == 0 {
			if b, err = get(k.from, string(valuesKey(k.other[:0], k.key, old.stored))); err != nil {
				return err
			}
		}
		if err := all.decode(k.key, old.stored, b); err != nil {
			return err
		}
	}
	for slot := range fresh.all() {
		all[slot] = p.value(slot)
	}
	if old.live != 0 && len(old.values) == 0 { // a deletion, unlike a new value, makes Reclaim look at the file
		k.gone, k.lastGone = k.gone+1, valuesKey(k.lastGone[:0], k.key, old.stored)
		if err := k.delete(k.lastGone); err != nil {
			return err
		}
	}
	h := head{live: kept | fresh, stored: kept | fresh}
	switch size := all.size(h.stored); {
	case h.live == 0:
		return k.delete(headKey(k.other[:0], k.key))
	case size <= k.sizes.InlineBytes, fresh != 0 && k.isLast && !fresh.has(pageKeys-1):
		// A block that can still grow stays in its head. Otherwise each file of values would overlap the next one, and Pebble would
		// write both again.
		k.inline = all.append(k.inline[:0], h.stored)
		h.values = k.inline
	default:
		k.other = valuesKey(k.other[:0], k.key, h.stored)
		op := k.to.SetDeferred(len(k.other), size)
		copy(op.Key, k.other)
		all.append(op.Value[:0], h.stored)
		if err := op.Finish(); err != nil {
			return err
		}
	}
	return k.setHead(h)
}

// deleteRange deletes the single records and the blocks from start to below end. Neither key may be inside a page that can be a block.
func deleteRange(b *pebble.Batch, start, end []byte) error {
	err := b.DeleteRange(start, end, nil)
	if mayHaveBlocks(start, end) {
		for _, t := range []byte{tableHead, tableValues} {
			err = errors.Join(err, b.DeleteRange(append([]byte{t}, start...), append([]byte{t}, end...), nil))
		}
	}
	return err
}
