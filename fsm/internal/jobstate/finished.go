package jobstate

import (
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const (
	FinishedLine = fsmpb.MessageState(store.DueFinished)
	EarlyLine    = fsmpb.MessageState(store.DueEarly)
)

// FinishedFlags say which records a finished job has, so that its removal needs no read. The lowest bits are its state.
type FinishedFlags uint8

const (
	HasFailures FinishedFlags = 1 << (3 + iota)
	LargeResult               // it is under store.OutputKey
	IsEarly                   // it is in EarlyLine
	DiedHere                  // of a note: the job has moved to a dead-letter queue
	HasEntries                // or output. Its state says how many
)

// IsFinished reports whether a state of a message or of a filter means finished jobs.
func IsFinished(state fsmpb.MessageState) bool {
	return state >= Done && state <= Expired || state == fsmpb.MessageState_FINISHED
}

// FinishedJob is an item of the timelines of finished jobs.
type FinishedJob struct {
	Number       uint64
	ended, Until int64
	Flags        FinishedFlags
	Once         bool   // see fsm/if_exists.go
	Bytes        uint32 // see fsm/bytes.go; 0: they must be read
}

var bothLines = [...]fsmpb.MessageState{FinishedLine, EarlyLine}

// onceMark ends the value of a job that was sent with IfExists_ONCE. The flags have no bit left.
const onceMark = 1

// DecodeFinished reads what key and value have written. It returns false if the value is damaged.
func DecodeFinished(line fsmpb.MessageState, key, value []byte) (j FinishedJob, ok bool) {
	once := (len(value) == 2 || len(value) == 6) && value[len(value)-1] == onceMark
	if once {
		value = value[:len(value)-1]
	}
	if len(value) != 1 && len(value) != 5 {
		return j, false
	}
	j = FinishedJob{Number: store.Number(key), ended: store.TimelineTime(key), Until: store.SecondTime(key), Flags: FinishedFlags(value[0])}
	j.Once = once
	if len(value) > 1 {
		j.Bytes = binary.BigEndian.Uint32(value[1:])
	}
	if line == EarlyLine {
		j.ended, j.Until = j.Until, j.ended
	}
	return j, true
}

// FinishedBefore orders finished jobs by the time of their end.
func FinishedBefore(a, b FinishedJob) bool {
	return a.ended < b.ended || a.ended == b.ended && MomentBefore(Moment{a.Until, a.Number}, Moment{b.Until, b.Number})
}

// ExpiresBefore orders finished jobs by the time of their removal.
func ExpiresBefore(a, b FinishedJob) bool {
	return a.Until < b.Until || a.Until == b.Until && MomentBefore(Moment{a.ended, a.Number}, Moment{b.ended, b.Number})
}

// State returns the state in which a job has finished.
func (f FinishedFlags) State() fsmpb.MessageState { return fsmpb.MessageState(f & stateBits) }

// FinishedJob returns the item of a finished job in the timelines of its queue.
func (m *Message) FinishedJob() FinishedJob {
	return FinishedJob{Number: m.Number, ended: m.Since, Until: m.At, Flags: m.Flags, Once: m.Once}
}

// Lines returns the timelines that have the job.
func (j FinishedJob) Lines() []fsmpb.MessageState {
	if j.Flags&IsEarly != 0 {
		return bothLines[:]
	}
	return bothLines[:1]
}

// Key returns the key of a finished job in one of its timelines.
func (j FinishedJob) Key(queue uint64, line fsmpb.MessageState) []byte {
	if line == EarlyLine {
		return store.FinishedKey(queue, byte(line), j.Until, j.ended, j.Number)
	}
	return store.FinishedKey(queue, byte(line), j.ended, j.Until, j.Number)
}

// Value returns what the timelines store of a finished job. DecodeFinished reads it.
func (j FinishedJob) Value() []byte {
	b := append(make([]byte, 0, 6), byte(j.Flags))
	if j.Bytes != 0 {
		b = binary.BigEndian.AppendUint32(b, j.Bytes)
	}
	if j.Once {
		b = append(b, onceMark)
	}
	return b
}

// KeepOf returns for how many seconds a message of a queue stays when it is finished.
func KeepOf(q *fsmpb.Queue, m *Message) uint32 {
	if m.Keep != 0 {
		return m.Keep - 1
	}
	return q.Settings.GetKeepFinishedS()
}

// Restarted is the timeline of the messages whose retention has started again, by Message.dead_letter_ms.
const Restarted = fsmpb.MessageState(store.DueRetention)
