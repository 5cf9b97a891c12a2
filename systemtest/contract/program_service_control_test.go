//go:build system

package contract

import (
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const stopReason = "not needed"

// prepare does what must happen once before a job passes an instruction.
func (e *execution) prepare(in *instruction, r request) {
	switch {
	case in.Op == "stop":
		e.stop(r.job, r.id)
	case in.Op == "restart": // it deletes the records and failures that the oracle needs
		e.beforeRestart.Store(r.job, e.peek(r.job, r.id))
	case in.Op != "signal" || in.Stopper == byTimeout:
	case e.willStop(in, r):
		// The signal must not overtake the stop. It stays unread, so no later turn may wait for it.
		if !in.Late && r.name == in.Name && e.find(r.job).Restarts == 0 {
			e.signal(in, r)
		}
	case in.Late:
		go e.endWait(in, r)
	default:
		e.signal(in, r)
	}
}

func (e *execution) willStop(in *instruction, r request) bool {
	stop := e.peek(r.job, r.id).Stop
	return stop != nil && !stop.Recorded && !in.Unstoppable
}

// endWait signals or stops a job as soon as it waits.
func (e *execution) endWait(in *instruction, r request) {
	var m client.Peeked
	for m.Waiting == nil || m.Waiting.Name != in.Name {
		nodes.Pause(e.ctx, 200*time.Millisecond)
		m = e.peek(r.job, r.id)
		if e.ctx.Err() != nil {
			return
		}
	}
	job := r.job
	if in.Stopper == byParent {
		job = job[:strings.LastIndex(job, "/")]
		m = e.peek(job, m.Parent.MessageID)
	}
	if in.Stopper != "" {
		e.stop(job, m.MessageID)
		if m.Stop == nil && !in.Unstoppable {
			e.saw(lateStop)
			return
		}
	}
	e.saw(lateSignal)
	e.signal(in, r)
}

type namedValue struct {
	name  string
	value int
}

// signalsOf returns the signals for an instruction, in the order in which they are sent.
func signalsOf(in *instruction, value int) (all []namedValue) {
	if len(in.Names) == 0 {
		return []namedValue{{in.Name, value}}
	}
	for range in.Times {
		all = append(all, namedValue{in.Names[value%len(in.Names)], value})
		value /= len(in.Names)
	}
	return all
}

func (e *execution) signal(in *instruction, r request) {
	queue := e.find(r.job).Queue
	for _, one := range signalsOf(in, valueOf(r.job, r.name, r.state)) {
		_, err := e.admin.Signal(e.ctx, queue, client.ByID(r.id), one.name, fmt.Sprint(one.value))
		e.abortOn(err)
	}
}

func (e *execution) stop(job, id string) {
	_, err := e.admin.Stop(e.ctx, e.find(job).Queue, client.ByID(id), stopReason)
	e.abortOn(err)
}

func (e *execution) peek(job, id string) client.Peeked {
	m, err := e.admin.PeekOne(e.ctx, e.find(job).Queue, client.ByID(id))
	e.abortOn(err)
	return m
}

func (e *execution) abortOn(err error) {
	if err != nil {
		e.abort(err)
	}
}
