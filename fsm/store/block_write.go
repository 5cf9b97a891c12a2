package store

import "github.com/cockroachdb/pebble/v2"

// A block is dissolved when only one in sparseShare of its records is left.
const sparseShare = 4

// leaveBlock takes changed keys of the current page out of its block, and returns those that the block had.
func (k *packer) leaveBlock(changed slots) (left slots, err error) {
	h, err := k.head()
	if left = changed & h.live; err != nil || left == 0 {
		return 0, err
	}
	if h.live &^= left; h.live.count()*sparseShare <= h.stored.count() {
		return left, k.dissolve(h)
	}
	op := k.set(tableHead, k.keyOf(0), headBytes+len(h.values))
	h.append(op.Value[:0])
	return left, op.Finish()
}

// head returns the head of the current page. It is valid until the next call.
func (k *packer) head() (h head, err error) {
	if k.blocks == nil {
		lower, upper := table(tableHead)
		if k.blocks, err = k.from.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper}); err != nil {
			return h, err
		}
	}
	if !k.blocks.SeekPrefixGE(headKey(nil, k.key)) {
		return h, k.blocks.Error()
	}
	b, err := k.blocks.ValueAndErr()
	if err != nil {
		return h, err
	}
	return decodeHead(k.key, b)
}

// dissolve deletes the block of the current page, and stores its live values as single records.
func (k *packer) dissolve(h head) (err error) {
	encoded := h.values
	if len(encoded) == 0 {
		key := valuesKey(nil, k.key, h.stored)
		if h.live != 0 {
			if encoded, err = get(k.from, string(key)); err != nil {
				return err
			}
		}
		if err := k.delete(key); err != nil {
			return err
		}
	}
	var all values
	if h.live != 0 && !all.decode(h.stored, encoded) {
		return damagedBlock(k.key)
	}
	for slot := range h.live.all() {
		if err := k.to.Set(k.keyOf(slot), all[slot], nil); err != nil {
			return err
		}
	}
	return k.delete(headKey(nil, k.key))
}
