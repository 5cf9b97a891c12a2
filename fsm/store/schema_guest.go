package store

import "encoding/binary"

// The keys of table 'T' in schema.go.

// GuestKey returns the key of a set in the guest list of a job.
func GuestKey(queue, list, set uint64) []byte {
	return binary.BigEndian.AppendUint64(pair(tableGuest, queue, list), set)
}

// GuestList returns the bounds for a scan over the sets of one list.
func GuestList(queue, list uint64) (lower, upper []byte) {
	return pair(tableGuest, queue, list), pair(tableGuest, queue, list+1)
}

// Guests returns the bounds for a scan over the lists of all jobs of a queue.
func Guests(queue uint64) (lower, upper []byte) { return owned(tableGuest, queue) }
