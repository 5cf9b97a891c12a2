package jobstate

import (
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

const (
	Ready   = fsmpb.MessageState_READY
	Delayed = fsmpb.MessageState_DELAYED
	Leased  = fsmpb.MessageState_LEASED
	Dead    = fsmpb.MessageState_DEAD

	// See fsm/finished.go.
	Done      = fsmpb.MessageState_DONE
	Cancelled = fsmpb.MessageState_CANCELLED
	Expired   = fsmpb.MessageState_EXPIRED
	Moved     = fsmpb.MessageState_MOVED
)

// Message is the part of a message that changes. It is stored apart from the content, so a receive
// writes a few bytes and never the body.
type Message struct {
	Number uint64
	Size   uint32             // bytes of the content. A receive limits its response without reading bodies
	State  fsmpb.MessageState // changed by enter
	At     int64              // when the lease or delay expires, when the message died, or when a finished job is removed, in ms; 0 while ready

	Deliveries uint32 // all receives. A receipt must match it
	Attempts   uint32 // like deliveries, but without the receives whose messages were returned without an error
	First      int64  // time of the first attempt in ms; 0: there was none
	Received   int64  // time of the latest receive in ms; 0: its consumer has returned the message
	Since      int64  // when it entered its state, or when its lease was renewed, in ms. Not before received
	Worker     string // who received it last
	Source     string // queue in which it died before it moved to this one; empty: none

	Group     string // MessageGroupId; empty: none
	Priority  int8
	UniqueKey string // key under store.KeyKey that is taken as long as the message exists; empty: none

	Stored bool // the store has a record of the state: the message was received or delayed once, or NeedsRecord
	Failed bool // the store has failures of the message
	Kept   bool // it has no retention, because an operator has returned it, it is a compensation, or see fsm/if_exists_signal.go

	Unconfirmed bool // it was pushed, and its worker has not renewed the lease (see fsm/pushed.go)
	Counted     bool // its latest worker counts the tries of steps (see fsm/step_try.go)

	Extras

	ListedSteps uint32 // the StepWeight that its queue counts (see fsm/bytes.go). It is not stored

	DiesTechnically bool // see change.technical. It is not stored
	PassedSets      bool // its replacement has taken its place in all sets. It is not stored

	Left *Group // that it, or the job that it updates, has just left; nil: none. It is not stored
}

// Extras are the parts of a message that only results, progress, sets and the age use.
type Extras struct {
	Set    uint64 // Set.id of the message's set; 0: none
	Sender uint64 // of a note, which has no content, or of a job with output
	Output string // progress of an open message, small result of a finished job, or the queue that a note names
	Keep   uint32 // seconds for which it stays when it is finished, plus 1; 0: as its queue says
	Flags  FinishedFlags

	// The job that has taken over its work, or 0. That is the rerun of a finished job without a key,
	// or the rival of a job that has died (fsm/key_retry.go).
	RerunAs uint64

	// The further sets that count the job (see fsm/set_guest.go). A job has at most one of these fields.
	Guests  GuestList
	GuestOf string // below level 8: their IDs, with 8 bytes each

	Borrowed bool // only a share or a stall has let it pass its quota (see fsm/quota_share.go)

	ReadyMS int64 // from when its age counts (see fsm/query/oldest_message.go); 0: from its send

	Live liveOutput

	Replacement
	Workflow
}

// GuestList refers to the records under store.GuestList. The zero value is an empty list.
type GuestList struct {
	Number uint64 // the number of the first job that had the list
	Length uint64 // including the sets that have ended or were deleted
}

// HasSets reports whether any set may count a job.
func (m *Message) HasSets() bool { return m.Set != 0 || m.isGuest() }

func (m *Message) isGuest() bool { return m.Guests.Length > 0 || m.GuestOf != "" }

// These bits are stored with the flags of the extras. Each says that more numbers follow.
const (
	readyTimeBit   = 1 << 8
	replacementBit = 1 << 9
	workflowBit    = 1 << 10
	guestBit       = 1 << 15
	guestListBit   = 1 << 24
	rerunBit       = 1 << 13
	liveOutputBit  = 1 << 20
)

// Message.Counted has one of these bits, so that it makes no record longer. A dead message has neither,
// except for a child: after its revival, the bit decides between a stop and a cancel.
const (
	countedFlag = 1 << 11 // among the flags of the extras
	countedBit  = 1 << 2  // among stateBits, if there are no extras
)

// borrowedFlag is among the flags of the extras.
const borrowedFlag = 1 << 12

// ExtrasOf returns the extras of a new message.
func ExtrasOf(content *fsmpb.Message) Extras {
	e := Extras{Set: content.SetId}
	if content.KeepS != nil {
		e.Keep = *content.KeepS + 1
	}
	if content.Parent != nil {
		e.Child = OpenChild
	}
	return e
}

// hasOrder reports whether a message has a group, a priority or a unique key.
func (m *Message) hasOrder() bool { return m.Group != "" || m.Priority != 0 || m.UniqueKey != "" }

// MaxContentRead is the size of contents that the state machine reads to find the group of a message.
const MaxContentRead = 4 << 10

// NeedsRecord reports whether a new message needs a record of its state although it is ready. Without one, the group and the
// priority are only stored with the content. To find a message by its ID, that must not be large. The record of a group has no room for extras.
func (m *Message) NeedsRecord() bool {
	return m.UniqueKey != "" || m.Source != "" || m.FirstSource != "" || m.Once || m.Borrowed || m.Kept || m.Child != NoChild || m.Entries > 0 || m.isGuest() || m.Size > MaxContentRead && m.hasOrder() || m.Group != "" && m.Extras != Extras{}
}

// Bits of the first byte, which also has the state.
const (
	failedBit      = 1 << 7
	sourceBit      = 1 << 6 // the name of the source comes before the worker, after its length
	orderBit       = 1 << 5 // the priority, the group and the unique key come before the source
	keptBit        = 1 << 4
	unconfirmedBit = 1 << 3

	stateBits = 1<<3 - 1 // if all are set, the state and the extras come before the priority
)

// Encode returns the stored form of a message's state. Decode reads it.
func (m *Message) Encode() []byte {
	size, hasExtras := 24+len(m.Worker), m.Extras != Extras{} || m.State > Dead
	if hasExtras {
		size += 16 + len(m.Output)
	}
	b := make([]byte, 1, size)
	counted := m.Counted && (m.State < Dead || m.State == Dead && m.Child != NoChild)
	if b[0] = byte(m.State); hasExtras {
		b[0] = stateBits
	} else if counted {
		b[0] |= countedBit
	}
	if m.Failed {
		b[0] |= failedBit
	}
	if m.Kept {
		b[0] |= keptBit
	}
	if m.Unconfirmed {
		b[0] |= unconfirmedBit
	}
	for _, v := range [...]uint64{
		uint64(m.Size), uint64(m.At), uint64(m.Deliveries), uint64(m.Attempts), uint64(m.First), uint64(m.Received),
		uint64(m.Since - m.Received), // 0 for most messages, which is one byte
	} {
		b = binary.AppendUvarint(b, v)
	}
	if hasExtras {
		flags := uint64(m.Flags) | codec.BitIf(m.RerunAs != 0, rerunBit) | codec.BitIf(m.GuestOf != "", guestBit)
		flags |= codec.BitIf(m.Live.End != 0, liveOutputBit) | codec.BitIf(m.Guests.Length > 0, guestListBit)
		if counted {
			flags |= countedFlag
		}
		if m.Borrowed {
			flags |= borrowedFlag
		}
		if m.ReadyMS != 0 {
			flags |= readyTimeBit
		}
		if m.Replacement != (Replacement{}) {
			flags |= replacementBit
		}
		if m.Workflow != (Workflow{}) {
			flags |= workflowBit
		}
		for _, v := range [...]uint64{uint64(m.State), flags, uint64(m.Keep), m.Set, m.Sender} {
			b = binary.AppendUvarint(b, v)
		}
		if m.ReadyMS != 0 {
			b = binary.AppendUvarint(b, uint64(m.ReadyMS))
		}
		if m.RerunAs != 0 {
			b = binary.AppendUvarint(b, m.RerunAs)
		}
		if m.GuestOf != "" {
			b = codec.AppendText(b, m.GuestOf)
		}
		if flags&guestListBit != 0 {
			b = binary.AppendUvarint(binary.AppendUvarint(b, m.Guests.Number), m.Guests.Length)
		}
		if flags&replacementBit != 0 {
			for _, v := range [...]uint64{m.Position, m.ReplacedBy, m.WaitsFor, uint64(m.DueMS)} {
				b = binary.AppendUvarint(b, v)
			}
		}
		if flags&workflowBit != 0 {
			b = m.appendWorkflow(b)
		}
		if flags&liveOutputBit != 0 {
			b = m.Live.appendTo(b)
		}
		b = codec.AppendText(b, m.Output)
	}
	if m.hasOrder() {
		b[0] |= orderBit
		b = append(b, byte(m.Priority))
		b = codec.AppendText(codec.AppendText(b, m.Group), m.UniqueKey)
	}
	if m.Source != "" {
		b[0] |= sourceBit
		b = codec.AppendText(b, m.Source)
	}
	return append(b, m.Worker...)
}

// Decode reads what encode wrote. It returns false if b is damaged.
func Decode(number uint64, b []byte) (m Message, ok bool) {
	if len(b) == 0 {
		return m, false
	}
	bits := b[0]
	var fields [7]uint64
	if b, ok = codec.CutNumbers(b[1:], fields[:]); !ok {
		return m, false
	}
	m = Message{
		Number: number, Size: uint32(fields[0]), State: fsmpb.MessageState(bits & stateBits), At: int64(fields[1]),
		Deliveries: uint32(fields[2]), Attempts: uint32(fields[3]),
		First: int64(fields[4]), Received: int64(fields[5]), Since: int64(fields[5] + fields[6]),
		Stored: true, Failed: bits&failedBit != 0, Kept: bits&keptBit != 0, Unconfirmed: bits&unconfirmedBit != 0,
	}
	highest := Dead
	if bits&stateBits == stateBits {
		if b, ok = m.cutExtras(b); !ok {
			return m, false
		}
		highest = Moved
	} else if bits&countedBit != 0 {
		m.State, m.Counted = m.State&^countedBit, true
	}
	if bits&orderBit != 0 {
		if len(b) == 0 {
			return m, false
		}
		m.Priority = int8(b[0])
		if m.Group, b, ok = codec.CutText(b[1:]); !ok {
			return m, false
		}
		if m.UniqueKey, b, ok = codec.CutText(b); !ok {
			return m, false
		}
	}
	if bits&sourceBit != 0 {
		if m.Source, b, ok = codec.CutText(b); !ok {
			return m, false
		}
	}
	m.Worker = string(b)
	return m, m.State <= highest
}

// cutExtras reads the state and the extras from the beginning of b, and returns the rest.
func (m *Message) cutExtras(b []byte) (rest []byte, ok bool) {
	var v [5]uint64
	if b, ok = codec.CutNumbers(b, v[:]); !ok {
		return nil, false
	}
	flags := v[1]
	m.Counted = flags&countedFlag != 0
	m.State = fsmpb.MessageState(min(v[0], 0xff))
	m.Extras = Extras{Flags: FinishedFlags(flags), Keep: uint32(v[2]), Set: v[3], Sender: v[4], Borrowed: flags&borrowedFlag != 0}
	if flags&readyTimeBit != 0 {
		if b, ok = codec.CutNumbers(b, v[:1]); !ok {
			return nil, false
		}
		m.ReadyMS = int64(v[0])
	}
	if flags&rerunBit != 0 {
		if b, ok = codec.CutNumbers(b, v[:1]); !ok {
			return nil, false
		}
		m.RerunAs = v[0]
	}
	if flags&guestBit != 0 {
		if m.GuestOf, b, ok = codec.CutText(b); !ok || len(m.GuestOf)%8 != 0 {
			return nil, false
		}
	}
	if flags&guestListBit != 0 {
		if b, ok = codec.CutNumbers(b, v[:2]); !ok {
			return nil, false
		}
		m.Guests = GuestList{Number: v[0], Length: v[1]}
	}
	if flags&replacementBit != 0 {
		if b, ok = codec.CutNumbers(b, v[:4]); !ok {
			return nil, false
		}
		m.Replacement = Replacement{Position: v[0], ReplacedBy: v[1], WaitsFor: v[2], DueMS: int64(v[3])}
	}
	if flags&workflowBit != 0 {
		if b, ok = m.cutWorkflow(b); !ok {
			return nil, false
		}
	}
	if flags&liveOutputBit != 0 {
		if b, ok = m.Live.cut(b); !ok {
			return nil, false
		}
	}
	m.Output, rest, ok = codec.CutText(b)
	return rest, ok
}

// Moment is an item of the delayed or of the leased messages of a queue.
type Moment struct {
	At     int64
	Number uint64
}

// MomentBefore orders the items of a timeline by time, and then by number.
func MomentBefore(a, b Moment) bool { return a.At < b.At || a.At == b.At && a.Number < b.Number }

// ReadySinceSent returns a message without a record of its state.
func ReadySinceSent(number uint64, m *fsmpb.Message) Message {
	return Message{Number: number, Size: uint32(len(m.Content)), Group: m.Group, Priority: int8(m.Priority), Extras: ExtrasOf(m)}
}
