package fsm

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// workflow is the part of a message's state that only steps use. Nothing in it grows with the number of entries.
type workflow struct {
	waitName string
	waitsOn  waitKind
	waitMS   int64 // when the wait began; 0: at message.since

	began bool // it has saved a step or has waited, so it never expires
	child childState
	// cleanedUp is set for a child whose latest delivery was in a dead-letter queue (see step_call_again.go).
	cleanedUp bool

	resumes bool // its wait has ended, so no rate applies (see workflow.go). Never changes while it is ready
	overdue bool // its retention has ended during its lease
	handled bool // it has saved or tried a step, or has waited, in this dead-letter queue
	binds   bool // the children of its latest call end with it

	postponed  uint8  // how often in a row its children had no room
	links      uint16 // to its children (see step_link.go)
	triesBytes uint32 // weight of its record of tries; 0: there is none (see step_try.go)

	entries uint16 // with the signals
	signals uint16
	seen    uint16 // signals that its latest delivery had
	buckets uint16 // one bit for each record with names (see step.go)
	cause   uint16 // position of the entry of which it has died, plus 1; 0: none (see step_retry.go)
	items   uint16 // of the call for which it waits
	open    uint16 // children of that call that have not ended

	stepBytes, signalBytes uint32
	progressIn             uint32 // the delivery in which it last saved a step or began a wait

	control
}

// control is the part of a workflow for choices, stops, deadlines, restarts and dead letters.
type control struct {
	otherNames string // of the signals that also end its wait, each after nameSeparator
	stopText   string // the reason of its stop, nameSeparator, and who has stopped it
	deadlineMS int64  // of the call for which it waits; 0: none, or it has passed
	restarts   uint32
	held       uint16 // its newest signals, which no run may see yet (see step_stop_order.go)
	late       uint16 // those of them that came after its stop
	shared     uint16 // its signals that an older job can take (see step_signal_shared.go)
	stop       stopState

	stoppable bool // a stop can end its wait
	timedOut  bool // the deadline of its call has passed
	mustEnd   bool // its parent has given it up, so it gets no retry (see step_stop.go)
	hasSends  bool // some of its signals were sends (see if_exists_signal.go)
	once      bool // it was sent with IfExists_ONCE

	// See source_right.go.
	firstSource string // where it has died before it died in a dead-letter queue
	voidIn      string // Step.void_in for its latest worker, joined by nameSeparator
}

// nameSeparator is no valid UTF-8, so no name contains it.
const nameSeparator = "\xff"

func (c *control) others() []string { return strings.Split(c.otherNames, nameSeparator)[1:] }

// waitsForName reports whether a job waits under a name.
func (w *workflow) waitsForName(name string) bool {
	return name == w.waitName || w.otherNames != "" && slices.Contains(w.others(), name)
}

func (c *control) appendControl(b []byte) []byte {
	hasSources := c.firstSource != "" || c.voidIn != ""
	flags := uint64(c.stop) | bitIf(c.stoppable, 1<<2) | bitIf(c.timedOut, 1<<3) | bitIf(c.mustEnd, 1<<4) |
		bitIf(c.hasSends, 1<<5) | bitIf(c.once, 1<<6) | bitIf(hasSources, 1<<7) | uint64(c.shared)<<8
	for _, v := range [...]uint64{flags, uint64(c.deadlineMS), uint64(c.restarts), uint64(c.held), uint64(c.late)} {
		b = binary.AppendUvarint(b, v)
	}
	if hasSources {
		b = appendText(appendText(b, c.firstSource), c.voidIn)
	}
	return appendText(appendText(b, c.otherNames), c.stopText)
}

// cutControl reads what appendControl wrote, and returns the rest.
func (c *control) cutControl(b []byte) (rest []byte, ok bool) {
	var v [5]uint64
	if b, ok = cutNumbers(b, v[:]); !ok {
		return nil, false
	}
	has := func(bit int) bool { return v[0]&(1<<bit) != 0 }
	*c = control{
		stop: stopState(v[0] & 3), deadlineMS: int64(v[1]), restarts: uint32(v[2]),
		held: uint16(v[3]), late: uint16(v[4]), shared: uint16(v[0] >> 8),
		stoppable: has(2), timedOut: has(3), mustEnd: has(4), hasSends: has(5), once: has(6),
	}
	if has(7) {
		if c.firstSource, b, ok = cutText(b); !ok {
			return nil, false
		}
		if c.voidIn, b, ok = cutText(b); !ok {
			return nil, false
		}
	}
	if c.otherNames, b, ok = cutText(b); !ok {
		return nil, false
	}
	c.stopText, rest, ok = cutText(b)
	return rest, ok
}

// waitKind is what a delayed job waits for.
type waitKind uint8

const (
	noWait waitKind = iota
	onTime
	onSignalOrTime
	onSignal
	onChildren
)

// childState says whether a job has a parent.
type childState uint8

const (
	noChild childState = iota
	openChild
	reportedChild // its parent knows that it has died
)

// hasSteps reports whether a job has something that a replacement would lose.
func (w *workflow) hasSteps() bool { return w.began || w.entries > 0 }

// isEndless reports whether the delay of a waiting job is no deadline. That of a call is deadlineMS.
func (w *workflow) isEndless() bool { return w.waitsOn >= onSignal }

// records returns the number of its records under store.StepKey, without that of its tries.
func (w *workflow) records() uint64 { return uint64(w.entries) + uint64(bits.OnesCount16(w.buckets)) }

// stepWeight returns what its entries count for the limits of responses and log entries.
func (w *workflow) stepWeight() int {
	return int(w.stepBytes) + int(w.signalBytes) + int(w.triesBytes) + int(w.entries)*stepOverhead
}

// weight returns the size of a message's content and entries.
func (m *message) weight() int { return int(m.size) + m.stepWeight() }

// waiting returns what a job waits for, or nil.
func (w *workflow) waiting() *fsmpb.Waiting {
	switch w.waitsOn {
	case noWait:
		return nil
	case onTime:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_SLEEP, Name: w.waitName}
	case onChildren:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_CALL, Name: w.waitName, Children: uint32(w.items), Open: uint32(w.open)}
	}
	return &fsmpb.Waiting{Kind: fsmpb.StepKind_SIGNAL, Name: w.waitName, OtherNames: w.others()}
}

// dropWait ends the wait of a job that has left its state.
func (w *workflow) dropWait() {
	w.waitsOn, w.waitName, w.waitMS, w.items, w.open = noWait, "", 0, 0, 0
	w.otherNames, w.deadlineMS, w.stoppable, w.timedOut = "", 0, false, false
}

// Bits of the first number of an encoded workflow. The bits 1 to 5 have child and waitsOn.
const (
	beganBit     = 1
	cleanedUpBit = 1 << (5 + iota)
	countersBit  // postponed, links and triesBytes follow the other numbers
	resumesBit
	overdueBit
	handledBit
	bindsBit
	controlBit // control follows the numbers
)

func bitIf(isSet bool, bit uint64) uint64 {
	if isSet {
		return bit
	}
	return 0
}

func (w *workflow) appendWorkflow(b []byte) []byte {
	hasCounters := w.postponed > 0 || w.links > 0 || w.triesBytes > 0
	flags := uint64(w.waitsOn)<<3 | uint64(w.child)<<1 | bitIf(w.began, beganBit) |
		bitIf(w.cleanedUp, cleanedUpBit) | bitIf(hasCounters, countersBit) | bitIf(w.resumes, resumesBit) |
		bitIf(w.overdue, overdueBit) | bitIf(w.handled, handledBit) | bitIf(w.binds, bindsBit) |
		bitIf(w.control != control{}, controlBit)
	for _, v := range [...]uint64{
		flags, uint64(w.entries), uint64(w.signals), uint64(w.seen), uint64(w.buckets), uint64(w.cause), uint64(w.items), uint64(w.open),
		uint64(w.stepBytes), uint64(w.signalBytes), uint64(w.progressIn), uint64(w.waitMS),
	} {
		b = binary.AppendUvarint(b, v)
	}
	if hasCounters {
		for _, v := range [...]uint64{uint64(w.postponed), uint64(w.links), uint64(w.triesBytes)} {
			b = binary.AppendUvarint(b, v)
		}
	}
	if flags&controlBit != 0 {
		b = w.appendControl(b)
	}
	return appendText(b, w.waitName)
}

// cutWorkflow reads what appendWorkflow wrote, and returns the rest.
func (w *workflow) cutWorkflow(b []byte) (rest []byte, ok bool) {
	var v [12]uint64
	if b, ok = cutNumbers(b, v[:]); !ok {
		return nil, false
	}
	*w = workflow{
		began: v[0]&beganBit != 0, child: childState(v[0] >> 1 & 3), waitsOn: waitKind(v[0] >> 3 & 7), cleanedUp: v[0]&cleanedUpBit != 0,
		resumes: v[0]&resumesBit != 0, overdue: v[0]&overdueBit != 0, handled: v[0]&handledBit != 0, binds: v[0]&bindsBit != 0,
		entries: uint16(v[1]), signals: uint16(v[2]), seen: uint16(v[3]), buckets: uint16(v[4]), cause: uint16(v[5]),
		items: uint16(v[6]), open: uint16(v[7]), stepBytes: uint32(v[8]), signalBytes: uint32(v[9]), progressIn: uint32(v[10]),
		waitMS: int64(v[11]),
	}
	flags := v[0]
	if flags&countersBit != 0 {
		if b, ok = cutNumbers(b, v[:3]); !ok {
			return nil, false
		}
		w.postponed, w.links, w.triesBytes = uint8(v[0]), uint16(v[1]), uint32(v[2])
	}
	if flags&controlBit != 0 {
		if b, ok = w.cutControl(b); !ok {
			return nil, false
		}
	}
	w.waitName, rest, ok = cutText(b)
	return rest, ok && w.waitsOn <= onChildren && w.child <= reportedChild
}
