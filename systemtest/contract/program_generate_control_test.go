//go:build system

package contract

import (
	"fmt"

	"github.com/fastqueue/fastqueue/client"
)

// Stops, timeouts and messages race with a job. This file places them where timing cannot change
// the result: a stop comes at a known instruction, and a timeout expires either always or never.

const (
	shortStepSeconds = 0.05
	shortCallSeconds = 1
	ampleSeconds     = 36_000

	finishedKey = "finished" // belongs to a done job in the outbox
)

// stopper says what stops a job that waits for a signal.
type stopper string

const (
	byOperator stopper = "operator"
	byParent   stopper = "parent" // the operator stops the parent
	byTimeout  stopper = "timeout"
)

// body gives a job its instructions, perhaps with a stop, messages and restarts.
func (g *generator) body(job *instruction, length int) {
	at, isRoot := job.place, job == g.root
	// A cancelled job cannot be retried, and would not reach its kill.
	at.hasStops = (isRoot && !g.kills() || at.isCaught) && g.oneIn(3)
	at.hasMessages = isRoot && g.oneIn(4)
	if job.Fails == 0 && (isRoot && g.oneIn(5) || g.oneIn(16)) {
		job.Restarts, length = 1+g.IntN(2), 1
	}
	for i := 0; at.hasMessages && i < 2; i++ {
		job.Do = append(job.Do, g.post(at))
	}
	if at.hasStops && (job.Restarts > 0 || g.oneIn(3)) {
		job.Do = append(job.Do, g.add("stop", at))
	}
	job.Do = append(job.Do, g.block(at, length)...)
	sendInSteps(job.Do, nil)
}

// sendInSteps turns each send that can precede a wait for a signal into a step, because that wait would
// make the job dead. It takes and returns the sends so far.
func sendInSteps(block, unsent []*instruction) []*instruction {
	for _, in := range block {
		switch in.Op {
		case "send":
			unsent = append(unsent, in)
		case "signal":
			for _, send := range unsent {
				if !in.Timeout {
					send.Op = "step"
				}
			}
		case "loop":
			unsent = sendInSteps(in.Do, sendInSteps(in.Do, unsent))
		case "if", "try", "parallel", "branch":
			unsent = sendInSteps(in.Else, sendInSteps(in.Do, unsent))
		}
	}
	return unsent
}

// control returns an instruction with a stop, a message or the timeout of a call, or nil.
func (g *generator) control(at place) *instruction {
	switch {
	case at.hasStops && g.oneIn(3):
		return g.guarded(at, g.stoppedWait)
	case at.hasStops && g.oneIn(5):
		return g.stoppedWait(at)
	case at.hasMessages && g.oneIn(4):
		return g.guarded(at, g.message)
	case at.hasMessages && g.oneIn(8):
		return g.post(at)
	case g.oneIn(40):
		return g.guarded(at, func(at place) *instruction { return g.stuckCall(at, byTimeout) })
	}
	return nil
}

// guarded returns a try whose compensation cannot fail. Its wait shows that a stop comes only once.
func (g *generator) guarded(at place, inner func(place) *instruction) *instruction {
	in := g.add("try", at)
	in.Else = []*instruction{g.add(g.pick("step", "step", "wait"), at)}
	at.isCaught = true
	in.Do = []*instruction{inner(at)}
	return in
}

// message returns a wait for a message. All of these have one name, and a job is dead if it keeps
// repeating its stopped wait, so only one of them is stoppable.
func (g *generator) message(at place) *instruction {
	in := g.add("message", at)
	in.Unstoppable = at.hasStops && (g.hasStoppableMessage || at.loops > 0)
	g.hasStoppableMessage = true
	return in
}

func (g *generator) stoppedWait(at place) *instruction {
	switch g.IntN(3) {
	case 0:
		in, wait := g.add("loop", at), g.add("wait", at) // after a wait, no call counts as a clean-up
		wait.Unstoppable = true
		in.Times, in.Do = 1, []*instruction{wait, g.stuckCall(at, byParent)}
		return in
	case 1:
		in := g.instruction("signal", at)
		in.Timeout, in.Late, in.Stopper = false, true, byOperator
		return in
	}
	in := g.add("loop", at) // the stop must end the second of two waits with one name
	at.loops++
	in.Times, in.Do = 2, []*instruction{g.instruction("wait", at), g.add("stop", at)}
	return in
}

// stuckCall returns a call whose child waits until it is stopped. Some children catch that.
func (g *generator) stuckCall(at place, by stopper) *instruction {
	call, child := g.add("call", at), g.add("job", place{})
	call.Queue, call.Do = g.queue(), []*instruction{child}
	if by == byTimeout {
		call.Seconds = shortCallSeconds
	}
	stuck := g.add("signal", place{})
	stuck.Late, stuck.Stopper = true, by
	child.Queue, child.Stopper, child.Do = call.Queue, by, []*instruction{stuck}
	if g.oneIn(2) {
		child.Do[0] = g.guarded(place{}, func(place) *instruction { return stuck })
	}
	return call
}

// post returns a step that sends a message to its own job. If unread, that becomes an empty job.
func (g *generator) post(at place) *instruction {
	in, successor := g.step(at), g.add("job", place{})
	successor.Queue = g.root.Queue
	in.Queue, in.Key, in.IfExists = g.root.Queue, g.key(), client.IfExistsSignal
	in.Body, in.Do = "", []*instruction{successor}
	return in
}

// addSend lets an instruction send a job to the outbox.
func (g *generator) addSend(in *instruction) {
	in.Queue = g.queues.outbox
	if g.oneIn(3) {
		in.IfExists, in.Key = client.IfExistsOnce, g.pick(g.key(), g.key(), finishedKey)
		in.Body = fmt.Sprint(g.seed, "/", in.Key)
	}
}
