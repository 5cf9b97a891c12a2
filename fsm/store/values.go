package store

import "encoding/binary"

// values are those of a run or a block, by slot. In a record, each follows its length.
type values [pageKeys][]byte

// decode sets the values of the stored slots to parts of b. It returns false if b is damaged.
func (v *values) decode(stored slots, b []byte) bool {
	for slot := range stored.all() {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return false
		}
		end := n + int(size)
		v[slot], b = b[n:end:end], b[end:]
	}
	return len(b) == 0
}

func (v *values) append(b []byte, stored slots) []byte {
	for slot := range stored.all() {
		b = append(binary.AppendUvarint(b, uint64(len(v[slot]))), v[slot]...)
	}
	return b
}
