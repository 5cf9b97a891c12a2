package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// suspension is the wait and the stop of a job. Only the methods in this file change it, apart from
// the decoder in step_encoding.go. They write nothing to the store, so their callers store the job.
//
// The wait of a job:
//
//	           beginWaiting                                        dropWait
//	noWait --+--> onTime ---------------------------------------+--> noWait
//	         +--> onSignal --- limitWait ---+                   |
//	         +--> onSignalOrTime <----------+ ------------------+
//	         +--> onChildren (childReports, passDeadline) ------+
//
// Its stop:
//
//	         requestStop                 deliverStop                 nextTurn
//	noStop --------------> stopPending --------------> stopRecorded ----------> noStop
//	  ^                      |     | nextTurn             ^
//	  +---- withdrawStop ----+     +--> stopCarried ------+
type suspension struct {
	waitsOn    waitKind
	waitName   string
	otherNames string // of the signals that also end its wait, each after nameSeparator
	waitMS     int64  // when the wait began; 0: at message.since
	stoppable  bool   // a stop can end its wait
	replayMS   uint32 // for the entry that ends its wait

	items      uint16 // of the call for which it waits
	open       uint16 // children of that call that have not ended
	deadlineMS int64  // of that call; 0: none, or it has passed
	timedOut   bool   // that deadline has passed

	stop     stopState
	mustEnd  bool   // its parent has given it up, so it gets no retry
	held     uint16 // its newest signals, which no run may see yet (see step_stop_order.go)
	late     uint16 // those of them that came after its stop
	stopText string // the reason of its stop, nameSeparator, and who has stopped it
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

type stopState uint8

const (
	noStop stopState = iota
	stopPending
	stopCarried // pending, and it has outlasted a restart
	stopRecorded
)

// beginWaiting begins a wait. Only a call has a deadline here, and 0 means none.
func (u *suspension) beginWaiting(kind waitKind, w *fsmpb.Wait, deadlineMS int64) {
	u.waitsOn, u.waitName, u.stoppable, u.deadlineMS = kind, w.Name, w.Stoppable, deadlineMS
	for _, name := range w.OtherNames {
		u.otherNames += nameSeparator + name
	}
}

// noteReplayTime runs before a wait begins, because a pending stop can end the wait at once.
func (u *suspension) noteReplayTime(w *fsmpb.Wait) { u.replayMS = min(w.ReplayMs, MaxReplayMS) }

// limitWait notes that an operator has given a wait a deadline.
func (u *suspension) limitWait() {
	if u.waitsOn == onSignal {
		u.waitsOn = onSignalOrTime
	}
}

// keepWaitStart runs before a waiting job is delayed again, which overwrites message.since.
func (u *suspension) keepWaitStart(sinceMS int64) { u.waitMS = cmp.Or(u.waitMS, sinceMS) }

// dropWait ends the wait of a job that has left its state.
func (u *suspension) dropWait() {
	*u = suspension{stop: u.stop, stopText: u.stopText, mustEnd: u.mustEnd, held: u.held, late: u.late}
}

func (u *suspension) expectChildren(items, open int) { u.items, u.open = uint16(items), uint16(open) }

func (u *suspension) childReports() { u.open-- }

// passDeadline lets the call of a job time out if its deadline has come.
func (u *suspension) passDeadline(nowMS int64) {
	if u.deadlineMS != 0 && u.deadlineMS <= nowMS {
		u.deadlineMS, u.timedOut = 0, true
	}
}

// shiftWaitStart and shiftDeadline convert the times of a wait, for a restore with another clock.
func (u *suspension) shiftWaitStart(convert func(ms int64) int64) { u.waitMS = convert(u.waitMS) }
func (u *suspension) shiftDeadline(convert func(ms int64) int64) {
	u.deadlineMS = convert(u.deadlineMS)
}

// requestStop stops a job, unless it has a stop already.
func (u *suspension) requestStop(text string) {
	if u.stop == noStop {
		u.stop, u.stopText = stopPending, text
	}
}

// deliverStop notes that the stop has ended a wait. The clean-up then gets all retries.
func (u *suspension) deliverStop() { u.stop, u.mustEnd = stopRecorded, false }

// withdrawStop removes a stop that no handler has seen.
func (u *suspension) withdrawStop() {
	if u.stop != stopRecorded {
		u.stop, u.stopText = noStop, ""
		u.releaseSignals()
	}
}

// forbidRetry lets the next failure cancel a job, unless it is cleaning up.
func (u *suspension) forbidRetry() { u.mustEnd = u.stop != stopRecorded }

func (u *suspension) allowRetry() { u.mustEnd = false }

// holdSignal counts a signal that is being appended, if it comes after a stop.
func (u *suspension) holdSignal() {
	if u.stop != noStop && !u.waitsForSignal() {
		u.held++
		u.late++
	}
}

// limitLateSignals notes that only so many of the held signals came after the stop.
func (u *suspension) limitLateSignals(most uint16) { u.late = min(most, u.held) }

func (u *suspension) releaseSignals() { u.held, u.late = 0, 0 }

// nextTurn returns what outlasts a restart.
func (u *suspension) nextTurn() suspension {
	if u.stop == stopPending {
		return suspension{mustEnd: u.mustEnd, stop: stopCarried, stopText: u.stopText}
	}
	return suspension{mustEnd: u.mustEnd}
}

func (u *suspension) others() []string { return strings.Split(u.otherNames, nameSeparator)[1:] }

func (u *suspension) waitsForSignal() bool {
	return u.waitsOn == onSignal || u.waitsOn == onSignalOrTime
}

// waitsForName reports whether a job waits under a name.
func (u *suspension) waitsForName(name string) bool {
	return name == u.waitName || u.otherNames != "" && slices.Contains(u.others(), name)
}

// isEndless reports whether the delay of a waiting job is no deadline. That of a call is deadlineMS.
func (u *suspension) isEndless() bool { return u.waitsOn >= onSignal }

// waiting returns what a job waits for, or nil.
func (u *suspension) waiting() *fsmpb.Waiting {
	switch u.waitsOn {
	case noWait:
		return nil
	case onTime:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_SLEEP, Name: u.waitName}
	case onChildren:
		return &fsmpb.Waiting{Kind: fsmpb.StepKind_CALL, Name: u.waitName, Children: uint32(u.items), Open: uint32(u.open)}
	}
	return &fsmpb.Waiting{Kind: fsmpb.StepKind_SIGNAL, Name: u.waitName, OtherNames: u.others()}
}

// shownStop returns the stop of a job, or nil.
func (u *suspension) shownStop() *fsmpb.Stop {
	if u.stop == noStop {
		return nil
	}
	reason, by, _ := strings.Cut(u.stopText, nameSeparator)
	return &fsmpb.Stop{Reason: reason, By: by, Recorded: u.stop == stopRecorded}
}
