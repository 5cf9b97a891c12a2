package store

import (
	"encoding/binary"
	"fmt"
)

// A block has the records of one page in one or two records of Pebble, so that Pebble works once for up to 64 messages. Only this
// package knows blocks: to its callers, each message has its own keys.
//
//	'B', key of slot 0           head: live slots, stored slots, and the values if they are small
//	'C', key of slot 0, stored   the values otherwise
//
// Values are in the order of their slots, each after its length. A deletion clears a live slot and writes only the head. A key is
// either live in a block or a single record, and readers look for both. So old records need no conversion, and replicas can have
// different blocks.

const (
	// maxPackedBytes is the size of the largest value in a block. Larger ones gain little, and would make a block slow to read.
	maxPackedBytes = 1 << 10
	// minPacked is the number of new values in a page from which they go into its block.
	minPacked = 4
	// maxInlineBytes is the size up to which values are part of the head.
	maxInlineBytes = 512
	// A block is written again without its deleted values when only one in sparseShare is left.
	sparseShare = 4

	headBytes = 16
)

// isPacked reports whether a key can be in a block: the content of a message, or a ready message without a group. The messages of a
// group are rarely neighbours.
func isPacked(key []byte) bool {
	return len(key) == 17 && key[0] == tableMessage || len(key) == 19 && key[0] == tableReady
}

// head says which slots a block has. The zero value is that of no block.
type head struct {
	live, stored slots
	values       []byte // empty: they are under valuesKey
}

func headKey(b, key []byte) []byte { return appendPageKey(append(b, tableHead), key) }

func valuesKey(b, key []byte, stored slots) []byte {
	return binary.BigEndian.AppendUint64(appendPageKey(append(b, tableValues), key), uint64(stored))
}

func (h head) append(b []byte) []byte {
	return append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(h.live)), uint64(h.stored)), h.values...)
}

// decodeHead returns a head whose values are a part of b.
func decodeHead(key, b []byte) (head, error) {
	if len(b) >= headBytes {
		h := head{slots(binary.BigEndian.Uint64(b)), slots(binary.BigEndian.Uint64(b[8:])), b[headBytes:]}
		if h.live != 0 && h.live&^h.stored == 0 {
			return h, nil
		}
	}
	return head{}, damagedBlock(key)
}

func damagedBlock(key []byte) error { return fmt.Errorf("the block of %q is damaged", string(key)) }

// values are those of a block, by slot.
type values [pageKeys][]byte

// decode sets the values of the stored slots to parts of b.
func (v *values) decode(key []byte, stored slots, b []byte) error {
	for slot := range stored.all() {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return damagedBlock(key)
		}
		end := n + int(size)
		v[slot], b = b[n:end:end], b[end:]
	}
	if len(b) > 0 {
		return damagedBlock(key)
	}
	return nil
}

// size returns the number of bytes that append adds.
func (v *values) size(stored slots) (n int) {
	for slot := range stored.all() {
		if n += 1 + len(v[slot]); len(v[slot]) >= 1<<7 {
			n++ // maxPackedBytes needs no third byte
		}
	}
	return n
}

func (v *values) append(b []byte, stored slots) []byte {
	for slot := range stored.all() {
		b = append(binary.AppendUvarint(b, uint64(len(v[slot]))), v[slot]...)
	}
	return b
}
