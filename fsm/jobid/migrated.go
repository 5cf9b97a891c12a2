package jobid

// Version 0.1 numbered the messages of each queue, and its IDs and receipts contain the queue and this sequence. A migrated
// message keeps both in its number. Later messages have higher numbers, so the order stays. No other cluster reaches such numbers.
const (
	firstMigrated  = 1 << 60
	AfterMigrated  = 2 << 60
	sequenceBits   = 34
	maxMigratedID  = firstMigrated>>sequenceBits - 1 // of a queue
	MaxMigratedSeq = 1<<sequenceBits - 1
)

// MigratedNumber returns the number of a message of version 0.1.
func MigratedNumber(queue, sequence uint64) uint64 {
	return firstMigrated | queue<<sequenceBits | sequence
}

// PartsOfID returns the halves of the ID of a message. The first one is 0 unless the message was migrated.
func PartsOfID(number uint64) (queue, sequence uint64) {
	if number < firstMigrated || number >= AfterMigrated {
		return 0, number
	}
	return number >> sequenceBits & maxMigratedID, number & MaxMigratedSeq
}
