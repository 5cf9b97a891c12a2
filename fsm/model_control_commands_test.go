package fsm

import (
	"cmp"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// withIfExists sets the option of a message as a node does.
func (s *speaker) withIfExists(m *fsmpb.NewMessage, how fsmpb.IfExists) *fsmpb.NewMessage {
	m.IfExists, m.NeedsLevel_4 = how, how >= sendOnce
	return m
}

// stop returns a stop for a job, in any form that a signal can have.
func (s *speaker) stop(t *rapid.T, queue string, x *modelMessage) *fsmpb.Command {
	c := s.signal(t, queue, x)
	signal := c.GetSignalMessage()
	if signal == nil {
		signal = c.GetMerged().Parts[0].Operations[0].Signal
	}
	signal.Stop, signal.Name, signal.Force = true, "", rarely(t, "force", 6)
	signal.BeforeCommit = rarely(t, "before the commit", 3)
	if k := signal.IdempotencyKey; k != nil {
		k.RequestHash = append(k.RequestHash, " as a stop"...)
	}
	return c
}

func stopByID(queue string, number uint64) *fsmpb.Command {
	c := signalJob(queue, &fsmpb.Receipt{Number: number}, "", "enough")
	c.GetSignalMessage().Stop = true
	return c
}

// sendsOf returns jobs that x sends. Many have the queue and the key of x.
func (s *speaker) sendsOf(t *rapid.T, queue string, x *modelMessage, least int) (all []*fsmpb.QueuedMessage) {
	for range least + one(t, "more sends", []int{0, 0, 1, 3}) {
		to := one(t, "to", []string{queue, s.queue(t)})
		all = append(all, &fsmpb.QueuedMessage{Queue: to, Message: s.successor(t, to, x)})
	}
	return all
}

// addWaitOptions adds options to a wait or call. A few are invalid.
func (s *speaker) addWaitOptions(t *rapid.T, x *modelMessage, r *fsmpb.MessageReturn) {
	w, anyOptions := r.Wait, rarely(t, "options that may not fit", 30)
	w.Stoppable = (x.counted || anyOptions) && !rarely(t, "unstoppable", 5)
	if (w.Kind == signalEntry || anyOptions) && rarely(t, "other names", 2) {
		w.OtherNames = []string{s.stepName(t), SentSignal}
	}
	if w.Kind == callEntry && rarely(t, "timeout", 4) {
		w.HasTimeout, r.DelayS = !anyOptions, new(one(t, "timeout", []uint32{3, 1, 20, 0, 5}))
	}
}

// tour leads one job through stops, restarts and tries in a random order. Independent random
// commands seldom give several of them to a job that has a rare feature already.
func (c *comparison) tour(t *rapid.T, number uint64) {
	stages := []func(*rapid.T, string, *modelMessage){
		c.ask, c.choose, c.interruptCall, c.loop, c.sendToKey, c.dieWithNotice, c.chargeAndShip,
	}
	for _, stage := range rapid.Permutation(stages).Draw(t, "stages") {
		if q, x := c.model.locate(number); x != nil {
			x.toured = true
			stage(t, c.model.nameOf(q), x)
		}
	}
	if _, x := c.model.locate(number); x != nil && x.late > 0 && rarely(t, "ends as stopped", 2) {
		c.work(t, number, &fsmpb.MessageReturn{Stopped: true})
	}
}

// ask saves a step that sends jobs.
func (c *comparison) ask(t *rapid.T, _ string, x *modelMessage) {
	if queue, r := c.lease(t, x.number); r != nil {
		save := saveStep(queue, r, &fsmpb.Step{Name: "ask"})
		save.GetChangeVisibility().Changes[0].Send = c.speaker.sendsOf(t, queue, x, 1)
		c.say(t, save)
	}
}

// choose waits for several names, while signals and stops come before or after the wait begins.
func (c *comparison) choose(t *rapid.T, _ string, x *modelMessage) {
	queue, r := c.lease(t, x.number)
	if r == nil {
		return
	}
	wait := &fsmpb.Wait{Kind: signalEntry, Name: "x", OtherNames: []string{"y", SentSignal}, Stoppable: x.counted}
	commands := []*fsmpb.Command{
		returnJobs(queue, &fsmpb.MessageReturn{Receipt: r, Wait: wait}),
		signalJob(queue, &fsmpb.Receipt{Number: x.number}, "y", ""),
		stopByID(queue, x.number),
	}
	if rarely(t, "any order", 3) {
		commands = rapid.Permutation(commands).Draw(t, "order")
	}
	for _, command := range commands[:one(t, "commands", []int{3, 1, 3})] {
		c.say(t, command)
	}
}

// interruptCall lets a call time out, or stops or cancels the parent, while a child is at work.
func (c *comparison) interruptCall(t *rapid.T, _ string, x *modelMessage) {
	s := c.speaker
	queue, r := c.lease(t, x.number)
	if r == nil {
		return
	}
	call := s.call(t, "timed", one(t, "to", sharedQueues), draw(t, "children", 1, 2))
	call.HasTimeout, call.Stoppable = true, x.counted && !x.mustStop()
	c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: r, Wait: call, DelayS: new(uint32(3))}))
	if x.open == 0 {
		return
	}
	child := x.lastNamed("timed").Children[0]
	c.lease(t, child)
	c.interfere(t, []uint64{child})
	switch one(t, "end", []string{"timeout", "stop", "timeout", "stop", "cancel", "timeout"}) {
	case "stop":
		c.say(t, stopByID(queue, x.number))
	case "cancel":
		c.say(t, cancelJob(queue, x.number))
	default:
		s.now = max(s.now, x.deadlineMS())
	}
	if rarely(t, "the child fails", 3) {
		c.work(t, child, &fsmpb.MessageReturn{Error: "failed"})
	}
	for _, child := range x.lastNamed("timed").GetChildren() {
		c.endChild(t, child)
	}
}

// loop restarts a job once or twice.
func (c *comparison) loop(t *rapid.T, queue string, x *modelMessage) {
	if x.source != "" && rarely(t, "back to its source", 2) {
		c.say(t, c.speaker.retry(t, queue, x))
	}
	for range draw(t, "turns", 1, 2) {
		restart := &fsmpb.Restart{Body: "again", UnreadSignals: []uint32{1, 3}}
		if x.hasSends() && rarely(t, "unreported", 5) {
			restart.UnreadSignals, restart.Unreported = nil, true
		}
		c.work(t, x.number, &fsmpb.MessageReturn{Restart: restart})
	}
}

// sendToKey sends messages with the key of a job.
func (c *comparison) sendToKey(t *rapid.T, queue string, x *modelMessage) {
	if x.key == "" {
		return
	}
	with := func(how fsmpb.IfExists) *fsmpb.NewMessage {
		return c.speaker.withIfExists(c.speaker.successor(t, queue, x), how)
	}
	to := one(t, "to", []string{queue, cmp.Or(x.source, queue)})
	c.say(t, sendAll(to, with(sendOnce), with(sendAsSignal), with(sendAsSignal)))
}

// dieWithNotice kills and retries a job while its queue has on_dead.
func (c *comparison) dieWithNotice(t *rapid.T, queue string, x *modelMessage) {
	before := proto.CloneOf(c.model.queues[queue].settings)
	to := cmp.Or(before.OnDead, before.DeadLetterQueue, one(t, "on_dead", []string{"c", "d"}))
	c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: queue, OnDead: &to, DeadLetterQueue: new("")}))
	for range one(t, "deaths", []int{1, 1, 3}) {
		id := &fsmpb.Receipt{Number: x.number}
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: id, Dead: true}))
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: id}))
	}
	if before.DeadLetterQueue != "" {
		c.say(t, updateQueue(&fsmpb.UpdateQueue{Name: queue, OnDead: new(""), DeadLetterQueue: &to}))
	}
}

// signalReplacement signals the key of a job that was replaced during its first run.
func (c *comparison) signalReplacement(t *rapid.T) {
	c.say(t, sendWithKey(one(t, "queue", sharedQueues), "j4", fsmpb.IfExists_REPLACE))
	if queue, r := c.lease(t, c.model.sent); r != nil {
		c.say(t, sendWithKey(queue, "j4", fsmpb.IfExists_REPLACE))
		c.say(t, signalJob(queue, &fsmpb.Receipt{Key: "j4"}, "x", ""))
		wait := &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Kind: signalEntry, Name: "x"}}
		c.say(t, one(t, "next", []*fsmpb.Command{cancelJob(queue, c.model.sent), returnJobs(queue, wait)}))
	}
}
