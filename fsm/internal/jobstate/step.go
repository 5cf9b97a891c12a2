package jobstate

import (
	"encoding/binary"
	"hash/fnv"
	"math/bits"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Workflow is the part of a message's state that only steps use. Nothing in it grows with the number of entries.
type Workflow struct {
	Began bool // it has saved a step or has waited, so it never expires
	Child childState
	// CleanedUp is set for a child whose latest delivery was in a dead-letter queue (see fsm/step_call_again.go).
	// It is also set for other jobs that have begun.
	CleanedUp bool

	Resumes bool // its wait has ended, so no rate applies (see fsm/workflow.go). Never changes while it is ready
	Overdue bool // its retention has ended during its lease
	Handled bool // it has saved or tried a step, or has waited, in this dead-letter queue
	Binds   bool // see unreadFieldsLevel in fsm/level.go

	Shielded bool // it works for a saga (see fsm/interruption.go)

	Edited     bool // its body has changed since it saved an entry (see fsm/repair.go)
	KeepsInput bool // none of its restarts has changed its body or dropped a send

	Postponed  uint8  // how often in a row its children had no room
	Links      uint16 // to its children (see fsm/step_link.go)
	TriesBytes uint32 // weight of its record of tries; 0: there is none (see fsm/step_try.go)

	Entries uint16 // with the signals
	Signals uint16
	Seen    uint16 // signals that its latest delivery had
	Buckets uint16 // one bit for each record with names (see fsm/step.go)
	Cause   uint16 // position of the entry of which it has died, plus 1; 0: none (see fsm/step_retry.go)

	StepBytes, SignalBytes uint32
	ProgressIn             uint32 // the delivery in which it last saved a step or began a wait

	Suspension
	Control
	cleanUp
}

// cleanUp is the part of a workflow that decides what its end leaves behind.
type cleanUp struct {
	Saga
	ReadSignals uint16 // its oldest signals, among which it has read all sends (see fsm/if_exists_signal.go)
	AbandonedIn string // see unreadFieldsLevel in fsm/level.go
}

// Control is the part of a workflow for restarts, keys and dead letters.
type Control struct {
	Restarts uint32
	Shared   uint16 // its signals that an older job can take (see fsm/step_signal.go)
	HasSends bool   // some of its signals were sends (see fsm/if_exists_signal.go)
	Once     bool   // it was sent with IfExists_ONCE

	// See fsm/source_right.go.
	FirstSource string // where it has died before it died in a dead-letter queue
	VoidIn      string // Step.void_in for its latest worker, joined by NameSeparator
}

// NameSeparator is no valid UTF-8, so no name contains it.
const NameSeparator = "\xff"

// childState says whether a job has a parent.
type childState uint8

const (
	NoChild childState = iota
	OpenChild
	ReportedChild // its parent knows that it has died
)

// HasSteps reports whether a job has something that a replacement would lose.
func (w *Workflow) HasSteps() bool { return w.Began || w.Entries > 0 }

// Records returns the number of its records under store.StepKey, without that of its tries.
func (w *Workflow) Records() uint64 { return uint64(w.Entries) + uint64(bits.OnesCount16(w.Buckets)) }

// StepWeight returns what its entries count for the limits of responses and log entries.
func (w *Workflow) StepWeight() int {
	return int(w.StepBytes) + int(w.SignalBytes) + int(w.TriesBytes) + int(w.Entries)*limits.StepOverhead
}

// Weight returns the size of a message's content and entries.
func (m *Message) Weight() int { return int(m.Size) + m.StepWeight() }

const (
	NameBuckets = 16
	NameBytes   = 4 + 2 // hash and position
)

// SizeOfStep returns what an entry counts for limits.MaxStepsBytes or limits.MaxSignalsBytes.
func SizeOfStep(e *fsmpb.Step) int {
	size := len(e.Name) + len(e.Value) + len(e.Error) + len(e.GetLateValue()) + len(e.Job) + len(e.Meta)
	for _, name := range e.OtherNames {
		size += len(name)
	}
	return size
}

// IndexName returns the name by which an entry is found, or "" if there is none. That of a signal
// is no valid UTF-8, so no step has it.
func IndexName(e *fsmpb.Step) string {
	switch {
	case e.Kind == fsmpb.StepKind_STEP || e.Kind == fsmpb.StepKind_CALL:
		return e.Name
	case e.Kind == fsmpb.StepKind_COMPENSATION:
		return CompensationPrefix + e.Name
	case e.Kind == fsmpb.StepKind_COMMIT:
		return CommitPrefix + e.Name
	case len(e.Key) > 0:
		return NameSeparator + string(e.Key)
	}
	return ""
}

// HashOfStep returns the hash of a step's name, and its bucket in the index of a job.
func HashOfStep(name string) (hash uint32, bucket int) {
	h := fnv.New32a()
	h.Write([]byte(name))
	hash = h.Sum32()
	return hash, int(hash>>16^hash) % NameBuckets
}

// IsVoid reports whether the workers of a job's present queue skip an entry.
func IsVoid(e *fsmpb.Step) bool { return e.VoidMs != 0 || e.HiddenMs != 0 }

// Slots returns the slots of all records of a job under store.StepKey.
func (w *Workflow) Slots(yield func(uint16) bool) {
	for position := range w.Entries {
		if !yield(position) {
			return
		}
	}
	for bucket := range NameBuckets {
		if w.Buckets&(1<<bucket) != 0 && !yield(store.NameSlot(bucket)) {
			return
		}
	}
}

// These prefixes give the entries their own IndexName. Like NameSeparator, they are no valid UTF-8.
const (
	CompensationPrefix = "\xfe"
	CommitPrefix       = "\xfd"
)

// Remains are the entries of a job that is gone.
type Remains struct {
	Queue    uint64
	Workflow // only entries and buckets
}

// DecodeRemains reads what Remains.Encode wrote. It returns false if b is damaged.
func DecodeRemains(b []byte) (r Remains, ok bool) {
	if len(b) != 12 {
		return r, false
	}
	r.Queue, r.Entries, r.Buckets = binary.BigEndian.Uint64(b), binary.BigEndian.Uint16(b[8:]), binary.BigEndian.Uint16(b[10:])
	return r, true
}

// Encode returns the stored form of the remains of a job.
func (r Remains) Encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, r.Queue)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, r.Entries), r.Buckets)
}

// VoidHeld marks the held signals among the entries of a delivery.
func VoidHeld(d *fsmpb.Delivery) {
	held := d.HeldSignals
	for i := len(d.Steps) - 1; i >= 0 && held > 0; i-- {
		if e := d.Steps[i]; e.Kind == fsmpb.StepKind_SIGNAL {
			e.VoidMs = e.AtMs
			held--
		}
	}
}
