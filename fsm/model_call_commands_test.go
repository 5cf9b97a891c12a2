package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// retryCalls lets a call fail and repeats it, several times. That takes a dozen commands in the
// right order, between which random ones reach the parent and its children.
func (c *comparison) retryCalls(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	parent, call := c.jobToFollow(t), s.call(t, "all", s.queue(t), draw(t, "children", 2, 4))
	for range 4 {
		c.work(t, parent, &fsmpb.MessageReturn{Wait: call})
		_, x := c.model.locate(parent)
		if x == nil || x.lastNamed("all") == nil {
			parent, call = c.jobToFollow(t), s.call(t, "all", s.queue(t), 2)
			continue
		}
		record := x.lastNamed("all")
		for _, child := range record.Children {
			c.endChild(t, child)
		}
		c.interfere(t, record.Children)
		c.work(t, parent, &fsmpb.MessageReturn{Dead: true, FailedStep: "all"})
		c.interfere(t, record.Children)
		if rarely(t, "children are lost", 4) {
			c.deleteJobs(t, record.Children)
		}
		if q, x := c.model.locate(parent); x != nil {
			c.say(t, s.retry(t, c.model.nameOf(q), x))
		}
		c.interfere(t, append([]uint64{parent}, record.Children...))
		call = s.repeatCall(t, record)
	}
	c.check(t)
}

// deleteJobs deletes those of the jobs that are still open.
func (c *comparison) deleteJobs(t *rapid.T, numbers []uint64) {
	for _, number := range numbers {
		if q, x := c.model.locate(number); x != nil {
			byID := &fsmpb.DeleteMessage{Queue: c.model.nameOf(q), Receipts: []*fsmpb.Receipt{{Number: number}}}
			c.say(t, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: byID}})
		}
	}
}

// lease tries to receive a certain job. The receipt is nil if that fails.
func (c *comparison) lease(t *rapid.T, number uint64) (queue string, r *fsmpb.Receipt) {
	for range 6 {
		switch q, x := c.model.locate(number); {
		case x == nil || x.place == "dead" || x.open > 0:
			return "", nil
		case x.place == "leased":
			return c.model.nameOf(q), &fsmpb.Receipt{Queue: q.id, Number: number, Delivery: x.deliveries}
		case x.place == "delayed":
			c.say(t, c.speaker.retry(t, c.model.nameOf(q), x))
		default:
			c.say(t, c.speaker.receiveFrom(t, q))
		}
	}
	return "", nil
}

// work receives a job and returns it.
func (c *comparison) work(t *rapid.T, number uint64, r *fsmpb.MessageReturn) {
	if queue, receipt := c.lease(t, number); receipt != nil {
		r.Receipt = receipt
		c.say(t, returnJobs(queue, r))
	}
}

// endChild lets an open child succeed or die, often after a step.
func (c *comparison) endChild(t *rapid.T, number uint64) {
	s := c.speaker
	if _, x := c.model.locate(number); x == nil || !x.isAwaited() {
		return
	}
	if queue, r := c.lease(t, number); r != nil {
		step := &fsmpb.Step{Name: s.stepName(t), Value: s.stepValue(t), Error: one(t, "error", []string{"", "refused"})}
		if rapid.Bool().Draw(t, "saves") {
			c.say(t, saveStep(queue, r, step))
		}
		c.say(t, commandOf(nil, queue, one(t, "end", []*fsmpb.Operation{
			{Return: &fsmpb.MessageReturn{Receipt: r, Dead: true, Error: "gave up", FailedStep: step.Name}},
			{Return: &fsmpb.MessageReturn{Receipt: r, Queue: s.queue(t)}},
			{Delete: r, Result: step.Value},
		})))
	}
	if q, x := c.model.locate(number); x != nil && x.isAwaited() {
		kill := &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: number}, Dead: true}
		c.say(t, returnJobs(c.model.nameOf(q), kill))
	}
}

// interfere adds a few random commands for some jobs, and sometimes raises the level.
func (c *comparison) interfere(t *rapid.T, numbers []uint64) {
	if c.model.level < MaxLevel && rarely(t, "next level", 100) {
		c.say(t, raiseLevel(c.model.level+1))
	}
	number := one(t, "job", numbers)
	for range one(t, "commands", []int{0, 1, 0, 4}) {
		if q, x := c.model.locate(number); x != nil {
			c.advanceJob(t, q, x)
		}
	}
}
