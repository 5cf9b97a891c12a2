package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// lacksOn is lacks for a queue, schedule, set or task of a known origin.
func (c *modelCaller) lacksOn(verb fsmpb.Verb, queue string, selfRegistered bool) *fsmpb.Result {
	isEnough := func(r *fsmpb.Right) bool {
		return r.Pattern == "@registered" && slices.Contains(modelVerbs[r.Verb], verb)
	}
	if selfRegistered && slices.ContainsFunc(c.can, isEnough) {
		return nil
	}
	return c.lacksByName(verb, queue)
}

// lacks returns an error that names the right, or nil if the caller has it. A free name is open to self-registered users.
func (c *modelCaller) lacks(verb fsmpb.Verb, queue string) *fsmpb.Result {
	q := c.queues[queue]
	return c.lacksOn(verb, queue, queue != "*" && (q == nil || q.selfRegistered))
}

// hasOtherOrigin reports whether one of these queues exists with another origin.
func (m *model) hasOtherOrigin(selfRegistered bool, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return m.queues[name] != nil && m.queues[name].selfRegistered != selfRegistered
	})
}

// isTaken reports whether the other kind of user has taken a name since q has named it.
func (m *model) isTaken(q *modelQueue, name string, sinceMS int64) bool {
	return m.hasOtherOrigin(q.selfRegistered, name) && m.queues[name].createdMS > sinceMS
}

// canPassTo reports whether a job can go to the other queue without a caller who names it.
func (q *modelQueue) canPassTo(to *modelQueue) bool {
	return q.canMoveTo(to) && to.selfRegistered == q.selfRegistered
}

// distrusts reports whether a self-registered user has created a topic or limiter, and the caller is none.
func (c *modelCaller) distrusts(q *modelQueue) bool {
	return q.selfRegistered && !slices.ContainsFunc(c.can, func(r *fsmpb.Right) bool { return r.Pattern == "@registered" })
}
