package store

import "encoding/binary"

// The keys of table 'L' in schema.go.

// LiveOutputKey returns the key of a page of a job's output.
func LiveOutputKey(queue, number, page uint64) []byte {
	return binary.BigEndian.AppendUint64(pair(tableLive, queue, number), page)
}

// LiveOutputs returns the bounds for a scan over the output of all jobs of a queue.
func LiveOutputs(queue uint64) (lower, upper []byte) { return owned(tableLive, queue) }
