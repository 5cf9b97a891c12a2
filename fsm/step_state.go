package fsm

import "math/bits"

// stepOverhead is what an entry counts for the limits of responses and log entries, in addition to its size.
const stepOverhead = 256

// workflow is the part of a message's state that only steps use. Nothing in it grows with the number of entries.
type workflow struct {
	began bool // it has saved a step or has waited, so it never expires
	child childState
	// cleanedUp is set for a child whose latest delivery was in a dead-letter queue (see step_call_again.go).
	// It is also set for other jobs that have begun.
	cleanedUp bool

	resumes bool // its wait has ended, so no rate applies (see workflow.go). Never changes while it is ready
	overdue bool // its retention has ended during its lease
	handled bool // it has saved or tried a step, or has waited, in this dead-letter queue
	binds   bool // see unreadFieldsLevel

	shielded bool // it works for a saga (see interruption.go)

	edited     bool // its body has changed since it saved an entry (see repair.go)
	keepsInput bool // none of its restarts has changed its body or dropped a send

	postponed  uint8  // how often in a row its children had no room
	links      uint16 // to its children (see step_link.go)
	triesBytes uint32 // weight of its record of tries; 0: there is none (see step_try.go)

	entries uint16 // with the signals
	signals uint16
	seen    uint16 // signals that its latest delivery had
	buckets uint16 // one bit for each record with names (see step.go)
	cause   uint16 // position of the entry of which it has died, plus 1; 0: none (see step_retry.go)

	stepBytes, signalBytes uint32
	progressIn             uint32 // the delivery in which it last saved a step or began a wait

	suspension
	control
	cleanUp
}

// cleanUp is the part of a workflow that decides what its end leaves behind.
type cleanUp struct {
	saga
	readSignals uint16 // its oldest signals, among which it has read all sends (see if_exists_unread.go)
	abandonedIn string // see unreadFieldsLevel
}

// control is the part of a workflow for restarts, keys and dead letters.
type control struct {
	restarts uint32
	shared   uint16 // its signals that an older job can take (see step_signal_shared.go)
	hasSends bool   // some of its signals were sends (see if_exists_signal.go)
	once     bool   // it was sent with IfExists_ONCE

	// See source_right.go.
	firstSource string // where it has died before it died in a dead-letter queue
	voidIn      string // Step.void_in for its latest worker, joined by nameSeparator
}

// nameSeparator is no valid UTF-8, so no name contains it.
const nameSeparator = "\xff"

// childState says whether a job has a parent.
type childState uint8

const (
	noChild childState = iota
	openChild
	reportedChild // its parent knows that it has died
)

// hasSteps reports whether a job has something that a replacement would lose.
func (w *workflow) hasSteps() bool { return w.began || w.entries > 0 }

// records returns the number of its records under store.StepKey, without that of its tries.
func (w *workflow) records() uint64 { return uint64(w.entries) + uint64(bits.OnesCount16(w.buckets)) }

// stepWeight returns what its entries count for the limits of responses and log entries.
func (w *workflow) stepWeight() int {
	return int(w.stepBytes) + int(w.signalBytes) + int(w.triesBytes) + int(w.entries)*stepOverhead
}

// weight returns the size of a message's content and entries.
func (m *message) weight() int { return int(m.size) + m.stepWeight() }
