package jobstate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Suspension is the wait and the stop of a job. Only the methods in this file change it, apart from
// the decoder in step_encoding.go. They write nothing to the store, so their callers store the job.
//
// The wait of a job:
//
//	           BeginWaiting                                        DropWait
//	NoWait --+--> OnTime ---------------------------------------+--> NoWait
//	         +--> OnSignal --- LimitWait ---+                   |
//	         +--> OnSignalOrTime <----------+ ------------------+
//	         +--> OnChildren (ChildReports, PassDeadline) ------+
//
// Its stop:
//
//	         RequestStop                 DeliverStop                 NextTurn
//	NoStop --------------> StopPending --------------> StopRecorded ----------> NoStop
//	  ^                      |     | NextTurn             ^
//	  +---- WithdrawStop ----+     +--> StopCarried ------+
type Suspension struct {
	WaitsOn    WaitKind
	WaitName   string
	otherNames string // of the signals that also end its wait, each after NameSeparator
	WaitMS     int64  // when the wait began; 0: at Message.Since
	Stoppable  bool   // a stop can end its wait
	ReplayMS   uint32 // for the entry that ends its wait

	Items      uint16 // of the call for which it waits
	Open       uint16 // children of that call that have not ended
	DeadlineMS int64  // of that call; 0: none, or it has passed
	TimedOut   bool   // that deadline has passed

	Stop     stopState
	MustEnd  bool   // its parent has given it up, so it gets no retry
	Held     uint16 // its newest signals, which no run may see yet (see fsm/step_stop.go)
	Late     uint16 // those of them that came after its stop
	StopText string // the reason of its stop, NameSeparator, and who has stopped it
}

// WaitKind is what a delayed job waits for.
type WaitKind uint8

const (
	NoWait WaitKind = iota
	OnTime
	OnSignalOrTime
	OnSignal
	OnChildren
)

type stopState uint8

const (
	NoStop stopState = iota
	StopPending
	StopCarried // pending, and it has outlasted a restart
	StopRecorded
)

// BeginWaiting begins a wait. Only a call has a deadline here, and 0 means none.
func (u *Suspension) BeginWaiting(kind WaitKind, w *fsmpb.Wait, deadlineMS int64) {
	u.WaitsOn, u.WaitName, u.Stoppable, u.DeadlineMS = kind, w.Name, w.Stoppable, deadlineMS
	for _, name := range w.OtherNames {
		u.otherNames += NameSeparator + name
	}
}

// NoteReplayTime runs before a wait begins, because a pending stop can end the wait at once.
func (u *Suspension) NoteReplayTime(w *fsmpb.Wait) { u.ReplayMS = min(w.ReplayMs, limits.MaxReplayMS) }

// LimitWait notes that an operator has given a wait a deadline.
func (u *Suspension) LimitWait() {
	if u.WaitsOn == OnSignal {
		u.WaitsOn = OnSignalOrTime
	}
}

// KeepWaitStart runs before a waiting job is delayed again, which overwrites Message.Since.
func (u *Suspension) KeepWaitStart(sinceMS int64) { u.WaitMS = cmp.Or(u.WaitMS, sinceMS) }

// DropWait ends the wait of a job that has left its state.
func (u *Suspension) DropWait() {
	*u = Suspension{Stop: u.Stop, StopText: u.StopText, MustEnd: u.MustEnd, Held: u.Held, Late: u.Late}
}

// ExpectChildren notes the number of items of a call, and how many of their jobs are open.
func (u *Suspension) ExpectChildren(items, open int) { u.Items, u.Open = uint16(items), uint16(open) }

// ChildReports notes that an open child has ended.
func (u *Suspension) ChildReports() { u.Open-- }

// PassDeadline lets the call of a job time out if its deadline has come.
func (u *Suspension) PassDeadline(nowMS int64) {
	if u.DeadlineMS != 0 && u.DeadlineMS <= nowMS {
		u.DeadlineMS, u.TimedOut = 0, true
	}
}

// ShiftWaitStart and ShiftDeadline convert the times of a wait, for a restore with another clock.
func (u *Suspension) ShiftWaitStart(convert func(ms int64) int64) { u.WaitMS = convert(u.WaitMS) }

// ShiftDeadline converts the deadline of a call to another clock.
func (u *Suspension) ShiftDeadline(convert func(ms int64) int64) {
	u.DeadlineMS = convert(u.DeadlineMS)
}

// RequestStop stops a job, unless it has a stop already.
func (u *Suspension) RequestStop(text string) {
	if u.Stop == NoStop {
		u.Stop, u.StopText = StopPending, text
	}
}

// DeliverStop notes that the stop has ended a wait. The clean-up then gets all retries.
func (u *Suspension) DeliverStop() { u.Stop, u.MustEnd = StopRecorded, false }

// WithdrawStop removes a stop that no handler has seen.
func (u *Suspension) WithdrawStop() {
	if u.Stop != StopRecorded {
		u.Stop, u.StopText = NoStop, ""
		u.ReleaseSignals()
	}
}

// ForbidRetry lets the next failure cancel a job, unless it is cleaning up.
func (u *Suspension) ForbidRetry() { u.MustEnd = u.Stop != StopRecorded }

// AllowRetry undoes ForbidRetry.
func (u *Suspension) AllowRetry() { u.MustEnd = false }

// HoldSignal counts a signal that is being appended, if it comes after a stop.
func (u *Suspension) HoldSignal() {
	if u.Stop != NoStop && !u.waitsForSignal() {
		u.Held++
		u.Late++
	}
}

// LimitLateSignals notes that only so many of the held signals came after the stop.
func (u *Suspension) LimitLateSignals(most uint16) { u.Late = min(most, u.Held) }

// ReleaseSignals undoes HoldSignal and LimitLateSignals.
func (u *Suspension) ReleaseSignals() { u.Held, u.Late = 0, 0 }

// NextTurn returns what outlasts a restart.
func (u *Suspension) NextTurn() Suspension {
	if u.Stop == StopPending {
		return Suspension{MustEnd: u.MustEnd, Stop: StopCarried, StopText: u.StopText}
	}
	return Suspension{MustEnd: u.MustEnd}
}

// Others returns the names of the signals for which a job waits besides WaitName.
func (u *Suspension) Others() []string { return strings.Split(u.otherNames, NameSeparator)[1:] }

func (u *Suspension) waitsForSignal() bool {
	return u.WaitsOn == OnSignal || u.WaitsOn == OnSignalOrTime
}

// waitsForName reports whether a job waits under a name.
func (u *Suspension) waitsForName(name string) bool {
	return name == u.WaitName || u.otherNames != "" && slices.Contains(u.Others(), name)
}

// IsEndless reports whether the delay of a waiting job is no deadline. That of a call is DeadlineMS.
func (u *Suspension) IsEndless() bool { return u.WaitsOn >= OnSignal }

// Waiting returns what a job waits for, or nil.
func (u *Suspension) Waiting() *fsmpb.Waiting {
	switch u.WaitsOn {
	case NoWait:
		return nil
	case OnTime:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_SLEEP, Name: u.WaitName}
	case OnChildren:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_CALL, Name: u.WaitName, Children: uint32(u.Items), Open: uint32(u.Open)}
	}
	return &fsmpb.Waiting{Kind: fsmpb.StepKind_SIGNAL, Name: u.WaitName, OtherNames: u.Others()}
}

// ShownStop returns the stop of a job, or nil.
func (u *Suspension) ShownStop() *fsmpb.Stop {
	if u.Stop == NoStop {
		return nil
	}
	reason, by, _ := strings.Cut(u.StopText, NameSeparator)
	return &fsmpb.Stop{Reason: reason, By: by, Recorded: u.Stop == StopRecorded}
}

// StopText returns the stored form of the reason for a stop and of its author.
func StopText(reason, by string) string { return reason + NameSeparator + by }

// HasPendingStop is false for a dead letter, because a stop is meant for the job's own handler.
// During a commit, a stop waits for the outcome.
func (m *Message) HasPendingStop() bool {
	return (m.Stop == StopPending || m.Stop == StopCarried) && m.Source == "" && m.Phase != SagaCommitting
}

// TakesStop reports whether a stop ends the present wait of a job.
func (m *Message) TakesStop() bool { return m.Stoppable && m.HasPendingStop() }

// IsWokenBy reports whether a signal ends the wait of a job.
func (m *Message) IsWokenBy(signal *fsmpb.Step) bool {
	return m.waitsForSignal() && m.waitsForName(signal.Name) && !IsVoid(signal)
}

// SharesWith reports whether a replacement has signals that an older job can take.
func (m *Message) SharesWith(older *Message) bool { return m.WaitsFor == older.Number && m.Shared > 0 }

// HasDied reports whether a job is dead or a dead letter.
func (m *Message) HasDied() bool { return m.State == Dead || m.Source != "" }
