package queuestate

// FillFactor says how many times a kind of new jobs can fill the max_length of a queue, or the
// max_bytes of a quota.
type FillFactor uint64

const (
	// ForSends applies to sends, moves, the copies of a topic and the message of a set.
	ForSends FillFactor = 1
	// ForWorkers applies to follow-up jobs and children, so that producers cannot block workers.
	ForWorkers FillFactor = 2
	// ForSteps applies only to a quota's max_bytes (see fsm/quota_limit.go). A save cannot be
	// rejected, because the step has run, so beyond it a queue is stalled instead.
	ForSteps FillFactor = 3
	// ForListeners applies to the copies for a permanent subscriber that does not block its topic.
	// Without a bound, one abandoned queue would fill the disks.
	ForListeners FillFactor = 10
	// ForOwnChildren applies to children in the queue of their parent. They must not wait for room,
	// because parents come first there, and would hold the workers that have to make it.
	ForOwnChildren FillFactor = ownQueueFactor
)

// ownQueueFactor lets children fill the queue of their parent to this many times its max_length.
const ownQueueFactor = 1_000

// Capacity returns how many messages a queue can have with a fill factor.
func (q *Queue) Capacity(f FillFactor) uint64 { return uint64(f) * q.Rec.Settings.GetMaxLength() }

// FreePlaces returns how many more messages the max_length of a queue allows.
func (q *Queue) FreePlaces() uint64 {
	return q.Capacity(ForSends) - min(q.Length(), q.Capacity(ForSends))
}

// ProducersRoom returns the most messages that a producer can send to a queue with this quota, which can be nil. The leader
// and the state machine share this rule, so the leader never repeats a command that has no effect.
func ProducersRoom(freePlaces uint64, t *Quota) uint64 {
	if t != nil && (t.Rec.Load().Full || t.IsAt(ForSends)) {
		return 0
	}
	return freePlaces
}
