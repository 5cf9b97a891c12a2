package fsm

import (
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Bits of the first number of an encoded workflow. The bits 1 to 5 have child and waitsOn.
const (
	beganBit     = 1
	cleanedUpBit = 1 << (5 + iota)
	countersBit  // postponed, links and triesBytes follow the other numbers
	resumesBit
	overdueBit
	handledBit
	bindsBit
	controlBit // control and the rest of the suspension follow the numbers
	cleanUpBit // cleanUp follows those
	editedBit
	keepsInputBit
	shieldedBit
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
		bitIf(w.hasControl(), controlBit) | bitIf(w.cleanUp != cleanUp{}, cleanUpBit) |
		bitIf(w.edited, editedBit) | bitIf(w.keepsInput, keepsInputBit) | bitIf(w.shielded, shieldedBit)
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
	if flags&cleanUpBit != 0 {
		b = w.appendCleanUp(b)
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
		began: v[0]&beganBit != 0, child: childState(v[0] >> 1 & 3), cleanedUp: v[0]&cleanedUpBit != 0,
		resumes: v[0]&resumesBit != 0, overdue: v[0]&overdueBit != 0, handled: v[0]&handledBit != 0, binds: v[0]&bindsBit != 0,
		edited: v[0]&editedBit != 0, keepsInput: v[0]&keepsInputBit != 0, shielded: v[0]&shieldedBit != 0,
		entries: uint16(v[1]), signals: uint16(v[2]), seen: uint16(v[3]), buckets: uint16(v[4]), cause: uint16(v[5]),
		stepBytes: uint32(v[8]), signalBytes: uint32(v[9]), progressIn: uint32(v[10]),
		suspension: suspension{waitsOn: waitKind(v[0] >> 3 & 7), items: uint16(v[6]), open: uint16(v[7]), waitMS: int64(v[11])},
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
	if flags&cleanUpBit != 0 {
		if b, ok = w.cutCleanUp(b); !ok {
			return nil, false
		}
	}
	w.waitName, rest, ok = cutText(b)
	return rest, ok && w.waitsOn <= onChildren && w.child <= reportedChild
}

// hasControl reports whether appendControl has something to write.
func (w *workflow) hasControl() bool {
	plainWait := suspension{waitsOn: w.waitsOn, waitName: w.waitName, waitMS: w.waitMS, items: w.items, open: w.open}
	return w.control != control{} || w.suspension != plainWait
}

func (w *workflow) appendControl(b []byte) []byte {
	hasSources := w.firstSource != "" || w.voidIn != ""
	flags := uint64(w.stop) | bitIf(w.stoppable, 1<<2) | bitIf(w.timedOut, 1<<3) | bitIf(w.mustEnd, 1<<4) |
		bitIf(w.hasSends, 1<<5) | bitIf(w.once, 1<<6) | bitIf(hasSources, 1<<7) | uint64(w.shared)<<8 |
		uint64(w.replayMS)<<24
	for _, v := range [...]uint64{flags, uint64(w.deadlineMS), uint64(w.restarts), uint64(w.held), uint64(w.late)} {
		b = binary.AppendUvarint(b, v)
	}
	if hasSources {
		b = appendText(appendText(b, w.firstSource), w.voidIn)
	}
	return appendText(appendText(b, w.otherNames), w.stopText)
}

// cutControl reads what appendControl wrote, and returns the rest.
func (w *workflow) cutControl(b []byte) (rest []byte, ok bool) {
	var v [5]uint64
	if b, ok = cutNumbers(b, v[:]); !ok {
		return nil, false
	}
	has := func(bit int) bool { return v[0]&(1<<bit) != 0 }
	w.control = control{restarts: uint32(v[2]), shared: uint16(v[0] >> 8), hasSends: has(5), once: has(6)}
	w.stop, w.deadlineMS, w.held, w.late = stopState(v[0]&3), int64(v[1]), uint16(v[3]), uint16(v[4])
	w.stoppable, w.timedOut, w.mustEnd = has(2), has(3), has(4)
	w.replayMS = uint32(v[0] >> 24)
	if has(7) {
		if w.firstSource, b, ok = cutText(b); !ok {
			return nil, false
		}
		if w.voidIn, b, ok = cutText(b); !ok {
			return nil, false
		}
	}
	if w.otherNames, b, ok = cutText(b); !ok {
		return nil, false
	}
	w.stopText, rest, ok = cutText(b)
	return rest, ok
}

func (c *cleanUp) appendCleanUp(b []byte) []byte {
	flags := uint64(c.phase) | bitIf(c.byFailure, 1<<3) | bitIf(c.catchesStop, 1<<4)
	for _, v := range [...]uint64{flags, uint64(c.compensations), uint64(c.readSignals)} {
		b = binary.AppendUvarint(b, v)
	}
	return appendText(appendText(b, c.commitName), c.abandonedIn)
}

// cutCleanUp reads what appendCleanUp wrote, and returns the rest.
func (c *cleanUp) cutCleanUp(b []byte) (rest []byte, ok bool) {
	var v [3]uint64
	if b, ok = cutNumbers(b, v[:]); !ok {
		return nil, false
	}
	c.phase, c.byFailure = fsmpb.RollbackState(v[0]&7), v[0]&(1<<3) != 0
	c.catchesStop = v[0]&(1<<4) != 0
	c.compensations, c.readSignals = uint16(v[1]), uint16(v[2])
	if c.commitName, b, ok = cutText(b); !ok {
		return nil, false
	}
	c.abandonedIn, rest, ok = cutText(b)
	return rest, ok && c.phase <= sagaRolledBack
}
