package jobstate

import (
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// Bits of the first number of an encoded workflow. The bits 1 to 5 have child and WaitsOn.
const (
	beganBit     = 1
	cleanedUpBit = 1 << (5 + iota)
	countersBit  // postponed, links and TriesBytes follow the other numbers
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

func (w *Workflow) appendWorkflow(b []byte) []byte {
	hasCounters := w.Postponed > 0 || w.Links > 0 || w.TriesBytes > 0
	flags := uint64(w.WaitsOn)<<3 | uint64(w.Child)<<1 | codec.BitIf(w.Began, beganBit) |
		codec.BitIf(w.CleanedUp, cleanedUpBit) | codec.BitIf(hasCounters, countersBit) | codec.BitIf(w.Resumes, resumesBit) |
		codec.BitIf(w.Overdue, overdueBit) | codec.BitIf(w.Handled, handledBit) | codec.BitIf(w.Binds, bindsBit) |
		codec.BitIf(w.hasControl(), controlBit) | codec.BitIf(w.cleanUp != cleanUp{}, cleanUpBit) |
		codec.BitIf(w.Edited, editedBit) | codec.BitIf(w.KeepsInput, keepsInputBit) | codec.BitIf(w.Shielded, shieldedBit)
	for _, v := range [...]uint64{
		flags, uint64(w.Entries), uint64(w.Signals), uint64(w.Seen), uint64(w.Buckets), uint64(w.Cause), uint64(w.Items), uint64(w.Open),
		uint64(w.StepBytes), uint64(w.SignalBytes), uint64(w.ProgressIn), uint64(w.WaitMS),
	} {
		b = binary.AppendUvarint(b, v)
	}
	if hasCounters {
		for _, v := range [...]uint64{uint64(w.Postponed), uint64(w.Links), uint64(w.TriesBytes)} {
			b = binary.AppendUvarint(b, v)
		}
	}
	if flags&controlBit != 0 {
		b = w.appendControl(b)
	}
	if flags&cleanUpBit != 0 {
		b = w.appendCleanUp(b)
	}
	return codec.AppendText(b, w.WaitName)
}

// cutWorkflow reads what appendWorkflow wrote, and returns the rest.
func (w *Workflow) cutWorkflow(b []byte) (rest []byte, ok bool) {
	var v [12]uint64
	if b, ok = codec.CutNumbers(b, v[:]); !ok {
		return nil, false
	}
	*w = Workflow{
		Began: v[0]&beganBit != 0, Child: childState(v[0] >> 1 & 3), CleanedUp: v[0]&cleanedUpBit != 0,
		Resumes: v[0]&resumesBit != 0, Overdue: v[0]&overdueBit != 0, Handled: v[0]&handledBit != 0, Binds: v[0]&bindsBit != 0,
		Edited: v[0]&editedBit != 0, KeepsInput: v[0]&keepsInputBit != 0, Shielded: v[0]&shieldedBit != 0,
		Entries: uint16(v[1]), Signals: uint16(v[2]), Seen: uint16(v[3]), Buckets: uint16(v[4]), Cause: uint16(v[5]),
		StepBytes: uint32(v[8]), SignalBytes: uint32(v[9]), ProgressIn: uint32(v[10]),
		Suspension: Suspension{WaitsOn: WaitKind(v[0] >> 3 & 7), Items: uint16(v[6]), Open: uint16(v[7]), WaitMS: int64(v[11])},
	}
	flags := v[0]
	if flags&countersBit != 0 {
		if b, ok = codec.CutNumbers(b, v[:3]); !ok {
			return nil, false
		}
		w.Postponed, w.Links, w.TriesBytes = uint8(v[0]), uint16(v[1]), uint32(v[2])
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
	w.WaitName, rest, ok = codec.CutText(b)
	return rest, ok && w.WaitsOn <= OnChildren && w.Child <= ReportedChild
}

// hasControl reports whether appendControl has something to write.
func (w *Workflow) hasControl() bool {
	plainWait := Suspension{WaitsOn: w.WaitsOn, WaitName: w.WaitName, WaitMS: w.WaitMS, Items: w.Items, Open: w.Open}
	return w.Control != Control{} || w.Suspension != plainWait
}

func (w *Workflow) appendControl(b []byte) []byte {
	hasSources := w.FirstSource != "" || w.VoidIn != ""
	flags := uint64(w.Stop) | codec.BitIf(w.Stoppable, 1<<2) | codec.BitIf(w.TimedOut, 1<<3) | codec.BitIf(w.MustEnd, 1<<4) |
		codec.BitIf(w.HasSends, 1<<5) | codec.BitIf(w.Once, 1<<6) | codec.BitIf(hasSources, 1<<7) | uint64(w.Shared)<<8 |
		uint64(w.ReplayMS)<<24
	for _, v := range [...]uint64{flags, uint64(w.DeadlineMS), uint64(w.Restarts), uint64(w.Held), uint64(w.Late)} {
		b = binary.AppendUvarint(b, v)
	}
	if hasSources {
		b = codec.AppendText(codec.AppendText(b, w.FirstSource), w.VoidIn)
	}
	return codec.AppendText(codec.AppendText(b, w.otherNames), w.StopText)
}

// cutControl reads what appendControl wrote, and returns the rest.
func (w *Workflow) cutControl(b []byte) (rest []byte, ok bool) {
	var v [5]uint64
	if b, ok = codec.CutNumbers(b, v[:]); !ok {
		return nil, false
	}
	has := func(bit int) bool { return v[0]&(1<<bit) != 0 }
	w.Control = Control{Restarts: uint32(v[2]), Shared: uint16(v[0] >> 8), HasSends: has(5), Once: has(6)}
	w.Stop, w.DeadlineMS, w.Held, w.Late = stopState(v[0]&3), int64(v[1]), uint16(v[3]), uint16(v[4])
	w.Stoppable, w.TimedOut, w.MustEnd = has(2), has(3), has(4)
	w.ReplayMS = uint32(v[0] >> 24)
	if has(7) {
		if w.FirstSource, b, ok = codec.CutText(b); !ok {
			return nil, false
		}
		if w.VoidIn, b, ok = codec.CutText(b); !ok {
			return nil, false
		}
	}
	if w.otherNames, b, ok = codec.CutText(b); !ok {
		return nil, false
	}
	w.StopText, rest, ok = codec.CutText(b)
	return rest, ok
}

func (c *cleanUp) appendCleanUp(b []byte) []byte {
	flags := uint64(c.Phase) | codec.BitIf(c.ByFailure, 1<<3) | codec.BitIf(c.CatchesStop, 1<<4)
	for _, v := range [...]uint64{flags, uint64(c.Compensations), uint64(c.ReadSignals)} {
		b = binary.AppendUvarint(b, v)
	}
	return codec.AppendText(codec.AppendText(b, c.CommitName), c.AbandonedIn)
}

// cutCleanUp reads what appendCleanUp wrote, and returns the rest.
func (c *cleanUp) cutCleanUp(b []byte) (rest []byte, ok bool) {
	var v [3]uint64
	if b, ok = codec.CutNumbers(b, v[:]); !ok {
		return nil, false
	}
	c.Phase, c.ByFailure = fsmpb.RollbackState(v[0]&7), v[0]&(1<<3) != 0
	c.CatchesStop = v[0]&(1<<4) != 0
	c.Compensations, c.ReadSignals = uint16(v[1]), uint16(v[2])
	if c.CommitName, b, ok = codec.CutText(b); !ok {
		return nil, false
	}
	c.AbandonedIn, rest, ok = codec.CutText(b)
	return rest, ok && c.Phase <= SagaRolledBack
}
