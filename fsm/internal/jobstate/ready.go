package jobstate

import (
	"cmp"
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// ReadyMessage is an item of the ready messages of a group.
type ReadyMessage struct {
	Number   uint64 // its position. Unless that is inherited, also the number of the message
	Set      uint64 // as in extras, unless it is stored
	Size     uint32
	Keep     uint32 // likewise
	Priority int8   // see Message.Rank
	Stored   bool   // as in message

	inherited bool // the position is that of an older message, and only the stored item has the number
}

// Ready returns the item of a message among the ready ones of its group.
func (m *Message) Ready() ReadyMessage {
	r := ReadyMessage{Number: cmp.Or(m.Position, m.Number), Size: m.Size, Priority: m.Rank(), Stored: m.Stored, inherited: m.Position != 0}
	if !m.Stored {
		r.Set, r.Keep = m.Set, m.Keep
	}
	return r
}

// ReadyBefore orders ready messages as they are delivered: by priority, and then by number.
func ReadyBefore(a, b ReadyMessage) bool {
	return a.Priority > b.Priority || a.Priority == b.Priority && a.Number < b.Number
}

// Encode returns the value of the item for the message with this number.
func (r ReadyMessage) Encode(number uint64) []byte {
	v := uint64(r.Size) << 1
	if r.Stored {
		v |= 1
	}
	if r.inherited {
		return binary.AppendUvarint(binary.AppendUvarint(make([]byte, 0, 12), v), number)
	}
	if r.Set == 0 && r.Keep == 0 {
		return binary.AppendUvarint(make([]byte, 0, 4), v)
	}
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(make([]byte, 0, 12), v), r.Set), uint64(r.Keep))
}

// DecodeReady returns false if the value is damaged.
func DecodeReady(key, value []byte) (ReadyMessage, bool) {
	var v [3]uint64
	rest, ok := codec.CutNumbers(value, v[:1])
	stored := v[0]&1 == 1
	if len(rest) > 0 && !stored {
		_, ok = codec.CutNumbers(rest, v[1:])
	}
	return ReadyMessage{
		Number: store.Number(key), Size: uint32(v[0] >> 1), Priority: store.ReadyPriority(key), Stored: stored, Set: v[1], Keep: uint32(v[2]),
		inherited: stored && len(rest) > 0,
	}, ok
}

// NumberIn returns the number of the message that an item of a list stands for.
func NumberIn(list fsmpb.MessageState, key, value []byte) uint64 {
	var v [2]uint64
	if list == Ready && len(value) > 0 && value[0]&1 == 1 {
		if _, isInherited := codec.CutNumbers(value, v[:]); isInherited {
			return v[1]
		}
	}
	return store.Number(key)
}

// NumberAt returns the number of the message that an item of a group stands for.
func (r ReadyMessage) NumberAt(get func(key []byte) ([]byte, bool), queue, group uint64) uint64 {
	if !r.inherited {
		return r.Number
	}
	key := store.ReadyKey(queue, group, r.Priority, r.Number)
	value, _ := get(key)
	return NumberIn(Ready, key, value)
}

// A job that resumes after a wait must be delivered while a rate holds back new jobs. To find it
// without passing those, the ready messages have it above all priorities: a resuming job with the
// priority -9 has the rank 10, and one with 9 has 28. Queues without a rate keep their order,
// unless they have reached their quota.
const (
	ResumeRank = 2*limits.MaxPriority + 1
	MaxRank    = limits.MaxPriority + ResumeRank
)

// Rank returns the priority under which a ready message is listed.
func (m *Message) Rank() int8 {
	if m.Resumes {
		return m.Priority + ResumeRank
	}
	return m.Priority
}

// PassingPriority lets the child of a compensation run in a held group.
const PassingPriority = 2

// UndoPriority puts a compensation before the other jobs of its FIFO group, which have no priority.
const UndoPriority = 1

// PassesHold reports whether a ready job with this rank runs in a held group. That includes one that
// resumes, because it has begun and stands before such a child.
func PassesHold(rank int8) bool { return rank >= PassingPriority }
