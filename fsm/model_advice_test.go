package fsm

import (
	"cmp"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

// These rules report what keys, sets and stops would lose silently.

func (m *model) adviseNewerJob(q, to *modelQueue, x *modelMessage) {
	newest := x.number
	for _, other := range slices.Concat(to.messages, to.finished) {
		if other.name == x.name {
			newest = max(newest, other.number)
		}
	}
	for _, k := range to.keys {
		if k.text == x.name {
			newest = max(newest, k.number)
		}
	}
	isHome := m.nameOf(to) == cmp.Or(x.source, m.nameOf(q))
	m.advise(x.name != "" && isHome && newest != x.number && q.successorOf(x) == nil, errcode.WarnNewerJobHasKey, jobid.Format(newest))
}

func (x *modelMessage) swallowsStop(w *fsmpb.Wait) bool {
	stop := slices.Index(x.entries, x.newest(stopEntry, w.Name))
	loops := stop >= 0 && slices.ContainsFunc(x.entries[stop:], func(e *fsmpb.Step) bool {
		return e.Name == w.Name && (e.Kind == sleepEntry || e.Kind == timeoutEntry && e.VoidMs == 0)
	})
	return loops && w.Stoppable && x.source == ""
}

// makeMistakes lets a job swallow its stop, or send a duplicate of itself or of another job.
func (c *comparison) makeMistakes(t *rapid.T) {
	queue := one(t, "queue", sharedQueues)
	c.say(t, sendWithKey(queue, "j5", jobstate.ByWindow))
	c.say(t, sendWithKey(queue, "j6", jobstate.ByWindow))
	number := c.model.sent
	in, r := c.lease(t, number)
	if r == nil {
		return
	}
	if rarely(t, "stop", 2) {
		c.say(t, stopByID(in, number))
		for range 3 {
			wait := &fsmpb.Wait{Kind: sleepEntry, Name: "z", Stoppable: true}
			c.work(t, number, &fsmpb.MessageReturn{Wait: wait, DelayS: new(uint32(0))})
		}
		return
	}
	next := sendWithKey(queue, one(t, "key", []string{"j5", "j6"}), jobstate.ByWindow).GetSendMessage().Messages[0]
	next.Set = one(t, "set", setNames)
	if rarely(t, "delayed", 2) {
		next.DelayS = new(uint32(1))
	}
	c.say(t, createSet(next.Set, queue))
	c.say(t, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
		Queue: in, Receipts: []*fsmpb.Receipt{r}, Send: []*fsmpb.QueuedMessage{{Queue: queue, Message: next}},
	}}})
}
