package store

import (
	"encoding/binary"
	"fmt"
)

// Versions 0.3 to 0.6 stored the records of one page as a block. This version reads blocks and deletes
// from them, but puts new records into runs (run.go).
//
//	'B', key of slot 0           head: live slots, stored slots, and the values if they are small
//	'C', key of slot 0, stored   the values otherwise
//
// Values are in the order of their slots, each after its length. A deletion clears a live slot and writes only the head.

const headBytes = 16

// isInBlocks reports whether a key can be in a block: the content of a message, or a ready message without a group.
func isInBlocks(key []byte) bool {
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
