package store

import "encoding/binary"

// The keys of table 'd' in schema.go.

// DueKind is the kind of a timer.
type DueKind byte

// Timers that expire in the same millisecond are handled in this order.
const (
	// The first delayed or leased messages of a queue may be due. The owner is the queue ID. These two numbers are those of
	// fsmpb.MessageState.
	DueDelayed DueKind = 1
	DueLeased  DueKind = 2
	// DueClock only sets the clock, because an API key expires. The owner is the ID of the key. Without it, a cluster without
	// writes would not notice.
	DueClock DueKind = 3
	// DueResult means that the oldest stored result of a scope expires. The owner is the scope ID.
	DueResult DueKind = 4
	DueTask   DueKind = 5 // a task that has ended is deleted. The owner is the task ID
	DueAudit  DueKind = 6 // the oldest record of the audit trail expires

	// These timers belong to a queue. The owner is the queue ID.
	DueRetention DueKind = 7 // the oldest message may be at the end of its retention
	DueKey       DueKind = 8 // the first deduplication key may have expired
	DueRate      DueKind = 9 // the rates of the queue allow another delivery

	DueClient DueKind = 10 // the session of a client may have ended. The owner is its ID

	DueFinished DueKind = 11 // a finished job of a queue may have expired. The owner is the queue ID
	DueEarly    DueKind = 12 // only a timeline, which shares the timer DueFinished
	DueSet      DueKind = 13 // a set may expire, send its message or be deleted. The owner is its ID

	DueGroupRate DueKind = 14 // a group may deliver again, or be idle. The owner is the queue ID
	DueOrphans   DueKind = 15 // parents must learn that their children were purged. The owner is the ID of their list
	DueRemains   DueKind = 16 // the entries of a job that is gone are deleted. The owner is its number
	DueFamily    DueKind = 17 // the children of a job that has ended are released. The owner is its number
	DueNotices   DueKind = 18 // the notices of a queue may have room now. The owner is the queue ID
	DueCount     DueKind = 19 // the bytes of more older jobs are counted
	DueQuota     DueKind = 20 // finished jobs give way. The owner is the ID of the quota
	DueLabels    DueKind = 21 // more older jobs of a queue are indexed. The owner is the queue ID
)

// Due is a timer, stored as a key under 'd'.
type Due struct {
	At    int64 // milliseconds, compared with the clock of the state
	Kind  DueKind
	Owner uint64
}

// Before reports whether d expires before o. The order is that of the keys.
func (d Due) Before(o Due) bool {
	if d.At != o.At {
		return d.At < o.At
	}
	if d.Kind != o.Kind {
		return d.Kind < o.Kind
	}
	return d.Owner < o.Owner
}

// Key returns the key of the timer.
func (d Due) Key() []byte {
	b := make([]byte, 1, 18)
	b[0] = tableDue
	b = binary.BigEndian.AppendUint64(b, uint64(d.At))
	b = append(b, byte(d.Kind))
	return binary.BigEndian.AppendUint64(b, d.Owner)
}

// ParseDue decodes a key under 'd'.
func ParseDue(key []byte) Due {
	return Due{At: int64(binary.BigEndian.Uint64(key[1:])), Kind: DueKind(key[9]), Owner: binary.BigEndian.Uint64(key[10:])}
}

// DueEnd returns the upper bound for a scan over all timers.
func DueEnd() []byte { return []byte{tableDue + 1} }
