package store

import (
	"encoding/binary"
	"math"
)

// The keys of the tables 'v', 'K' and 'N' in schema.go.

// KeyKey returns the key of a deduplication key that is taken.
func KeyKey(queue uint64, text string) []byte {
	return append(binary.BigEndian.AppendUint64(append(make([]byte, 0, 9+len(text)), tableKey), queue), text...)
}

// Keys returns the bounds for a scan over the deduplication keys of a queue that are taken.
func Keys(queue uint64) (lower, upper []byte) { return owned(tableKey, queue) }

// IndexKey returns the key under which a job is found by its deduplication key.
func IndexKey(queue uint64, text string, ended bool, number uint64) []byte {
	b := append(make([]byte, 0, 20+len(text)), tableIndex)
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(b, queue), uint16(len(text)))
	if b = append(b, text...); ended {
		return binary.BigEndian.AppendUint64(append(b, 1), ^number)
	}
	return binary.BigEndian.AppendUint64(append(b, 0), ^number)
}

// IndexedNumber returns the number of the job in a key of IndexKey.
func IndexedNumber(key []byte) uint64 { return ^Number(key) }

// IndexedUnder returns the bounds for a scan over the open or the ended jobs with one deduplication key, from newest to oldest.
func IndexedUnder(queue uint64, text string, ended bool) (lower, upper []byte) {
	return IndexKey(queue, text, ended, math.MaxUint64), IndexKey(queue, text, ended, 0)
}

// Index returns the bounds for a scan over the keys of IndexKey of a queue.
func Index(queue uint64) (lower, upper []byte) { return owned(tableIndex, queue) }

// IndexOfKey returns the key of the record that says under which IndexKey a job is.
func IndexOfKey(queue, number uint64) []byte { return pair(tableIndexOf, queue, number) }

// IndexOf returns the bounds for a scan over the keys of IndexOfKey of a queue.
func IndexOf(queue uint64) (lower, upper []byte) { return owned(tableIndexOf, queue) }
