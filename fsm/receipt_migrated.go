package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Version 0.1 numbered the messages of each queue, and its IDs and receipts contain the queue and this sequence. A migrated
// message keeps both in its number. Later messages have higher numbers, so the order stays. No other cluster reaches such numbers.
const (
	firstMigrated  = 1 << 60
	afterMigrated  = 2 << 60
	sequenceBits   = 34
	maxMigratedID  = firstMigrated>>sequenceBits - 1 // of a queue
	maxMigratedSeq = 1<<sequenceBits - 1
)

// migratedNumber returns the number of a message of version 0.1.
func migratedNumber(queue, sequence uint64) uint64 {
	return firstMigrated | queue<<sequenceBits | sequence
}

// partsOfID returns the halves of the ID of a message. The first one is 0 unless the message was migrated.
func partsOfID(number uint64) (queue, sequence uint64) {
	if number < firstMigrated || number >= afterMigrated {
		return 0, number
	}
	return number >> sequenceBits & maxMigratedID, number & maxMigratedSeq
}

// numberOf returns the number of the message of a receipt, which can be one of version 0.1.
func (s *state) numberOf(r *fsmpb.Receipt) uint64 {
	if s.nextNumber >= afterMigrated && r.Number <= maxMigratedSeq {
		return migratedNumber(r.Queue, r.Number)
	}
	return r.Number
}
