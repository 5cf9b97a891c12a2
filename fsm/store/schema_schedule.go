package store

import "encoding/binary"

// The keys of the tables 'Y' and 'Z' in schema.go.

// CustomerScheduleKey returns the key of a schedule of a queue.
func CustomerScheduleKey(queue uint64, id string) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{tableCustomer}, queue), id...)
}

// CustomerSchedules returns the bounds for a scan over the schedules of a queue, ordered by ID.
func CustomerSchedules(queue uint64) (lower, upper []byte) { return owned(tableCustomer, queue) }

// PlannedKey returns the key that lists a schedule of a queue under its next time.
func PlannedKey(queue uint64, at int64, id string) []byte {
	return append(pair(tablePlanned, queue, uint64(at)), id...)
}

// ParsePlanned returns the time and the ID in a key of PlannedKey.
func ParsePlanned(key []byte) (at int64, id string) {
	return int64(binary.BigEndian.Uint64(key[9:])), string(key[17:])
}

// Planned returns the bounds for a scan over the schedules of a queue, ordered by their next time.
func Planned(queue uint64) (lower, upper []byte) { return owned(tablePlanned, queue) }
