package fsm

import (
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// These rules keep a compensation, a clean-up or a signal that the end of a job would lose.

// keepDoubtful runs just before a commit succeeds.
func (m *model) keepDoubtful(x *modelMessage) {
	q, _ := m.locate(x.number)
	if len(x.compensations()) > 0 {
		m.readLabels(q, x)
	}
	for _, e := range x.compensations() {
		if m.blocksCompensation(q, e) || !x.isInDoubt(e.Name) {
			continue
		}
		m.note("a commit keeps a compensation", true)
		n := jobOfCompensation(e)
		n.DelayS = new(uint32(0))
		sent := m.sendCompensation(q, x, e, n)
		sent.needsForce = true
		m.kill(m.queues[e.Queue], sent, fmt.Sprintf(jobCommittedError, jobid.Format(x.number), m.nameOf(q), e.Name))
	}
}

func (x *modelMessage) isInDoubt(name string) bool {
	saved := x.lastNamed(name)
	if saved == nil || saved.Kind == stepEntry {
		return saved == nil || saved.Technical
	}
	items, succeeded, declined := x.itemsOf(saved), 0, 0
	for _, e := range items {
		switch tie := x.ties[e.Child]; {
		case e.Error == "":
			succeeded++
		case strings.HasPrefix(e.Error, "dead: ") && !e.Technical && (tie == nil || !tie.began):
			declined++
		}
	}
	return succeeded < len(items) && declined < len(items)
}

// declineUnseenCommit runs after the last child of a call has reported.
func (m *model) declineUnseenCommit(x *modelMessage) {
	call := x.lastNamed(x.wait.name)
	wasSeen := slices.ContainsFunc(x.itemsOf(call), func(e *fsmpb.Step) bool { return !e.NoEffect })
	if x.commits() && x.commit().Name == call.Name && call.RepeatedAfter == 0 && !wasSeen {
		m.declineCommit(x)
	}
}

// cleansUpWith reports whether a wait is a call that no stop may end.
func (m *model) cleansUpWith(x *modelMessage, w *fsmpb.Wait) bool {
	if w.Kind != callEntry || w.Rollback != nil || x.commits() || len(x.compensations()) > 0 {
		return false
	}
	var isHandling, hasCalledSince, isKnownQueue, wasKnownQueue bool
	for i, e := range x.entries {
		switch {
		case !counts(e):
		case isSetback(e):
			isHandling, hasCalledSince, wasKnownQueue = true, false, isKnownQueue
		case e.Kind == sleepEntry, e.ReadAfter != 0, int(w.Read) == i+1:
			isHandling = false
		case e.Kind == callEntry:
			hasCalledSince, isKnownQueue = true, isKnownQueue || e.Queue == w.Queue
		}
	}
	return isHandling && (!hasCalledSince || !wasKnownQueue)
}

// mustCleanUpItself reports whether no compensation of its call undoes the steps of a child.
func (m *model) mustCleanUpItself(x *modelMessage) bool {
	if !x.began || !x.isAwaited() {
		return false
	}
	parent, _ := m.tieOf(x)
	return parent == nil || parent.newest(compensationEntry, x.parent.call) == nil
}

// diedOfSignal returns the name of the signal that a redo can drop, or "".
func (m *model) diedOfSignal(x *modelMessage) string {
	if x.cause.GetKind() == signalEntry {
		return x.cause.Name
	}
	return ""
}

// keepsSignal reports whether a retry leaves the signal of which a job has died.
func (m *model) keepsSignal(x *modelMessage) bool {
	name := m.diedOfSignal(x)
	alike := slices.DeleteFunc(slices.Clone(x.entries), func(e *fsmpb.Step) bool {
		return e.Kind != signalEntry || e.Name != name || !counts(e) && e != x.cause
	})
	return name != "" && (len(alike) == 1 || alike[0] != x.cause || wasSent(x.cause))
}

// commitInDoubt lets a job commit after a charge has failed, and retries the compensation in several ways.
func (c *comparison) commitInDoubt(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	c.say(t, sendAll(queue, s.message(t, queue, []byte("order"))))
	number := c.model.sent
	c.try(t, number, "charge", false)
	if !rarely(t, "cancelled step", 4) {
		c.save(t, number, &fsmpb.Step{Name: "charge", Error: "timeout", Technical: !rarely(t, "declined", 4)})
	}
	c.try(t, number, "ship", true)
	c.save(t, number, &fsmpb.Step{Name: "ship"})
	for _, x := range c.model.jobs() {
		in, _ := c.model.locate(x.number)
		if !x.needsForce || in == nil {
			continue
		}
		r := &fsmpb.MessageReturn{Force: rarely(t, "force", 3)}
		if rarely(t, "bulk", 2) {
			c.runTask(t, &fsmpb.CreateTask{Queue: c.model.nameOf(in), Filter: &fsmpb.MessageFilter{State: jobstate.Dead.Enum()}, Return: r}, nil)
		} else {
			r.Receipt = &fsmpb.Receipt{Number: x.number}
			c.say(t, returnJobs(c.model.nameOf(in), r))
		}
	}
	c.check(t)
}
