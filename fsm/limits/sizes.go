package limits

// Limits of quotas.
const (
	MaxQuotas     = 10_000
	MaxQuotaValue = 1<<53 - 1 // exact in every JSON parser
)

// MaxCountedAhead limits WaitReason.ahead, and the search for the head of a FIFO group.
const MaxCountedAhead = 10_000

// MaxOutputPosition is the highest position in a job's output, which is exact in every JSON parser.
const MaxOutputPosition = 1<<53 - 1

// MaxReplayMS limits Step.replay_ms, and so the time for which a worker holds a job whose code has changed.
const MaxReplayMS = 24 * 60 * 60 * 1000

// JobOverhead is what a job counts for quotas in addition to its content, entries, output and result.
const JobOverhead = 100

// ItemHashBytes is the size of the hash that a call stores for each item. With these hashes, a
// worker gives each item its own result, even if a later run has the items in another order.
const ItemHashBytes = 8
