package jobstate

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// TakenKey is the value under store.KeyKey.
type TakenKey struct {
	Number uint64 // of the first message
	Until  int64  // when the key is free again, in ms; 0: with the end of the message
}

// DecodeTakenKey reads what TakenKey.Encode wrote. It returns false if b is damaged.
func DecodeTakenKey(b []byte) (k TakenKey, ok bool) {
	if len(b) <= 8 {
		return k, false
	}
	until, n := binary.Uvarint(b[8:])
	return TakenKey{Number: binary.BigEndian.Uint64(b), Until: int64(until)}, n == len(b)-8
}

// Taken is the timeline of the keys that are taken for a time. An expired key is free at once, and a timer deletes its record.
// All keys that expire in the same second share the timer.
const Taken = fsmpb.MessageState(store.DueKey)

// KeyText returns the text under which a key is stored. Keys and groups contain no NUL.
func KeyText(settings *fsmpb.QueueSettings, group, key string) string {
	if settings.GetDeduplicatePerGroup() == 0 {
		return key
	}
	return group + "\x00" + key
}

// HashOfBody returns the SHA-256 hash of the body of a message.
func HashOfBody(n *fsmpb.NewMessage) [sha256.Size]byte {
	return sha256.Sum256([]byte(codec.ContentOf(n.GetContent()).Body))
}

// Encode returns the stored form of a taken key.
func (k TakenKey) Encode() []byte {
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(make([]byte, 0, 16), k.Number), uint64(k.Until))
}

// Moment returns the position of a key in the timeline.
func (k TakenKey) Moment() Moment { return Moment{At: (k.Until + 999) / 1000 * 1000, Number: k.Number} }

// Expired reports whether a key was taken for a time that has passed.
func (k TakenKey) Expired(now int64) bool { return k.Until != 0 && k.Until <= now }

// IndexEntry is the value under store.IndexOfKey.
type IndexEntry struct {
	Text  string // see KeyText
	Ended bool
}

// DecodeIndexEntry reads what IndexEntry.Encode wrote. It returns false if b is damaged.
func DecodeIndexEntry(b []byte) (e IndexEntry, ok bool) {
	if len(b) < 2 {
		return e, false
	}
	return IndexEntry{Text: string(b[1:]), Ended: b[0] != 0}, true
}

// Encode returns the stored form of an entry.
func (e IndexEntry) Encode() []byte {
	if e.Ended {
		return append([]byte{1}, e.Text...)
	}
	return append([]byte{0}, e.Text...)
}

// Counter returns the counter of a queue that includes the entry.
func (e IndexEntry) Counter(all *fsmpb.KeyIndex) *uint64 {
	if e.Ended {
		return &all.Ended
	}
	return &all.Open
}

// DuplicatePrefix begins the text under which the index of keys has the duplicates of a job. No key begins with it.
const DuplicatePrefix = "\x00\x01"

// FirstJob returns the job for which the duplicate with this entry has waited, or 0.
func (e IndexEntry) FirstJob() uint64 {
	if number, ok := strings.CutPrefix(e.Text, DuplicatePrefix); ok {
		return binary.BigEndian.Uint64([]byte(number))
	}
	return 0
}

// ReservationPrefix begins the text of a reservation in the index. No key begins with it.
const ReservationPrefix = "\x00\x00"

// Reservation returns the key that an entry reserves, with the ID of its queue.
func (e IndexEntry) Reservation() (queue uint64, key string, ok bool) {
	rest, ok := strings.CutPrefix(e.Text, ReservationPrefix)
	if !ok || len(rest) < 8 {
		return 0, "", false
	}
	return binary.BigEndian.Uint64([]byte(rest[:8])), rest[8:], true
}

// AwaitsKey reports whether a job is delayed because of its key. DueMS has its own delay.
func (r *Replacement) AwaitsKey() bool { return r.DueMS != 0 && r.WaitsFor == 0 }

// ByWindow is the IfExists of a send that leaves duplicates to the deduplication window.
const ByWindow = fsmpb.IfExists_BY_WINDOW

// Replacement is the part of a message's state that only IfExists uses.
type Replacement struct {
	Position   uint64 // among the ready messages; 0: its number
	ReplacedBy uint64 // number of the newer job; 0: none. Only jobs that are leased or finished, or have steps
	WaitsFor   uint64 // number of the leased job that this one has replaced; 0: none
	DueMS      int64  // while it waits: when its own delay ends
}

// UntilLeaseEnds is the delay of a job that waits for a lease. Its timer only fires if the clock jumps by 20 years.
var UntilLeaseEnds = 2 * limits.MaxDelay.Milliseconds()

// IsReplaced reports whether a job is cancelled when its lease ends.
func (m *Message) IsReplaced() bool { return m.ReplacedBy != 0 && !m.HasSteps() }

// OutlastsReplacement reports whether the replacement of a job waits for its end.
func (m *Message) OutlastsReplacement() bool {
	return m.State == Leased || m.HasSteps() && m.WaitsFor == 0
}

// FreesOnceKey reports whether a job with an outcome lets a send with IfExists_ONCE start another.
// A stopped job does not, or a repeated webhook would start an order that the customer has withdrawn.
func (m *Message) FreesOnceKey(outcome fsmpb.MessageState) bool {
	wasStopped := m.Once && m.Stop != NoStop
	return (outcome == Cancelled || outcome == Expired) && !wasStopped
}
