//go:build system

package contract

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/client"
)

type stopState int

const (
	noStop stopState = iota
	stopPending
	stopCarried // pending since before the last restart
	stopRaised
)

// A try mixes in the cause of the failure that it has caught.
const (
	causeOther = iota
	causeChildTimeout
	causeStop // plus the length of the reason
)

// letter is a send that has become a signal of the program's first job.
type letter struct {
	successor *instruction
	name      string
	state     int
}

func (j *plainJob) requestStop(reason string) {
	if j.stop == noStop {
		j.stop, j.stopReason = stopPending, reason
	}
}

// takesStop reports whether a pending stop ends a wait, call or restart.
func (j *plainJob) takesStop(in *instruction) bool {
	if j.stop != stopPending && j.stop != stopCarried {
		return false
	}
	if in.Unstoppable {
		j.saw(stopPassedOver)
		return false
	}
	j.saw(situation("stopped " + in.Op))
	j.stop, j.cause = stopRaised, causeStop+len(j.stopReason)
	return true
}

func (j *plainJob) signal(in *instruction, name string, state int) (int, bool) {
	j.take(name, state)
	switch {
	case in.Stopper == byOperator:
		j.requestStop(stopReason)
	case in.Stopper == byTimeout:
		j.requestStop("timeout")
	case in.Stopper == byParent && j.parent.stop == noStop:
		j.saw(childStopped)
		j.parent.requestStop(stopReason)
		j.requestStop(stopReason)
	}
	if j.takesStop(in) { // also if the signal is there, because that came after the stop
		return 0, false
	}
	if j.held, j.late = 0, 0; in.Timeout {
		return 0, false
	}
	for _, one := range signalsOf(in, valueOf(j.name, name, state)) {
		if len(in.Names) > 0 {
			j.saw(choice)
			state = mix(state, slices.Index(in.Names, one.name))
		}
		state = mix(state, one.value)
	}
	return state, true
}

func (j *plainJob) message(in *instruction, state int) (int, bool) {
	if len(j.inbox) == j.held {
		if j.takesStop(in) {
			return 0, false
		}
		j.held, j.late = 0, 0
	}
	if len(j.inbox) == 0 {
		return 0, false
	}
	j.saw(messageRead)
	oldest := j.inbox[0]
	j.inbox = j.inbox[1:]
	return mix(state, oldest.state), true
}

func (j *plainJob) call(in *instruction, suffix string, state int) (int, bool) {
	if j.cleansUp(in.Name + suffix) {
		passed := *in
		passed.Unstoppable, in = true, &passed
	}
	if j.takesStop(in) {
		return 0, false
	}
	start, ok := state, true
	for _, child := range in.Do {
		c := &plainJob{oracle: j.oracle, name: j.name + "/" + child.Name + suffix, parent: j}
		value, succeeded := c.run(child, start)
		state, ok = mix(state, value), ok && succeeded
	}
	switch {
	case ok && len(in.Do) > 1:
		j.saw(itemsReordered)
	case ok && in.Seconds == shortCallSeconds:
		j.saw(timeoutCaughtByChild)
	case !ok && j.takesStop(in):
		return 0, false
	case !ok && in.Seconds == shortCallSeconds:
		j.saw(callTimedOut)
		j.cause = causeChildTimeout
	}
	return state, ok || in.Errors
}

// cleansUp reports whether the node has taken a call for a clean-up, which no stop ends. It must if
// only steps lie between a failure and the call, and must not after a later sleep. Otherwise that
// depends on when signals have come, so the records decide.
func (j *plainJob) cleansUp(name string) bool {
	may, must := false, false
	for _, r := range j.stored.Steps {
		switch {
		case r.Name == name:
			isStopped := slices.ContainsFunc(j.records(name), func(r client.StepEntry) bool { return r.Kind == client.KindStop })
			j.expect(!must || !isStopped, "a stop has skipped the clean-up %s", name)
			return may && !isStopped
		case r.Voided != nil, r.Kind == client.KindStep && r.Error == "":
		case r.Error != "", r.Kind == client.KindTimeout:
			may, must = true, true
		default:
			may, must = may && r.Kind != client.KindSleep, false
		}
	}
	return false
}

// missedItsStop reports whether the timeout of its call has cancelled a child before its wait. A
// child that has begun is stopped instead, unless it loses its lease.
func (j *plainJob) missedItsStop() bool {
	if len(j.stored.Steps) > 0 {
		return false
	}
	j.expect(j.lostLeases > 0, "it was cancelled without a stop")
	for key := range j.unexplained {
		if key.job == j.name && j.find(key.name).Op == "signal" {
			delete(j.unexplained, key)
		}
	}
	return true
}

// restart runs the next turn of a job.
func (j *plainJob) restart(in *instruction, state int) (int, bool) {
	j.saw("restart")
	if j.parent != nil && j.stop == stopRaised {
		j.expect(j.stored.State == client.Cancelled, "a stopped child must not restart")
		return 0, false
	}
	next := &plainJob{oracle: j.oracle, name: j.name + restartSuffix, inbox: j.inbox, parent: j.parent}
	if j.stop == stopPending {
		next.stop, next.stopReason = stopCarried, j.stopReason
		next.held, next.late = len(j.inbox), j.late
	}
	if len(j.inbox) > 0 {
		j.saw(messageCarried)
	}
	state, ok := next.run(in, state)
	j.expect(next.stored.MessageID == j.stored.MessageID, "its restart has another ID")
	return state, ok
}

// send notes that the node has accepted the job which an instruction sends.
func (j *plainJob) send(in *instruction, suffix string, state int) {
	switch {
	case in.IfExists == client.IfExistsSignal:
		j.inbox = append(j.inbox, letter{in.Do[0], j.name + "/" + in.Do[0].Name + suffix, state})
		if j.stop != noStop {
			j.held++
			j.late++
		}
	case in.Key == finishedKey:
		j.saw(onceAfterDone)
	case in.IfExists == client.IfExistsOnce && slices.Contains(j.sent, in.Body):
		j.saw(onceWhileOpen)
	default:
		j.sent = append(j.sent, cmp.Or(in.Body, fmt.Sprint(j.name, " ", in.Name+suffix, " ", state)))
	}
}
