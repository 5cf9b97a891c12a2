package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// runFlows follows one job at a time through steps, waits, calls, deaths and retries. Independent
// random commands seldom get that far. The level can rise on the way.
func (c *comparison) runFlows(t *rapid.T) {
	s := c.speaker
	c.prepareQueues(t)
	c.say(t, createKey(teammate, "manage a", "send b", "receive t", "send t"))
	if rarely(t, "dead letters for another team", 2) {
		unset := updateQueue(&fsmpb.UpdateQueue{Name: "a", DeadLetterQueue: new("")})
		set := updateQueue(&fsmpb.UpdateQueue{Name: "a", DeadLetterQueue: new("b")})
		unset.GetUpdateQueue().OnDead = new("")
		unset.Principal, set.Principal = teammate, teammate
		c.add(s.now, []*fsmpb.Command{unset, set})
	}
	upgrades := rarely(t, "with an upgrade", 8)
	var number, replacement uint64
	for range 80 {
		q, x := c.model.locate(number)
		if x == nil || replacement != 0 && x.replacedBy == 0 && rarely(t, "on to its replacement", 2) {
			q, x = c.model.locate(replacement)
		}
		if x == nil || rarely(t, "other job", 40) {
			number = c.jobToFollow(t)
			continue
		}
		number, replacement = x.number, x.replacedBy
		if c.model.level < MaxLevel && upgrades && len(x.entries) > 1 && rarely(t, "next level", 10) {
			c.say(t, raiseLevel(c.model.level+1))
			continue
		}
		q, x = s.relative(t, q, x)
		c.advanceJob(t, q, x)
		if !x.toured && rarely(t, "tour", x.oddsOfTour()) {
			c.tour(t, x.number)
		}
	}
	c.check(t)
}

// oddsOfTour prefers jobs with a rare feature.
func (x *modelMessage) oddsOfTour() int {
	if x.postponed > 0 || x.position != 0 || x.hasHiddenRecord() {
		return 4
	}
	return 40
}

// advanceJob adds an entry with a command for a job, sometimes during a pause.
func (c *comparison) advanceJob(t *rapid.T, q *modelQueue, x *modelMessage) {
	s := c.speaker
	commands := []*fsmpb.Command{s.commandFor(t, q, x)}
	odds := 8
	if x.postponed > 0 {
		odds = 2
	}
	if x.place == "leased" && rarely(t, "no room for children", odds) {
		commands = s.crowdedCall(t, q, x)
	}
	for rarely(t, "command that shares the budgets of the entry", 8) {
		commands = append(commands, s.flowCommand(t, s.queue(t)))
	}
	by := s.users[0]
	if (c.model.nameOf(q) == "a" || x.source == "a") && rarely(t, "by the teammate", 5) {
		by = teammate
	}
	for _, command := range commands {
		command.Principal = by
	}
	if rarely(t, "in a pause", 40) {
		c.add(s.now, []*fsmpb.Command{pauseCluster(s.users[0], true)})
		commands = append(commands, pauseCluster(s.users[0], false))
	}
	s.now += one(t, "pause", []int64{0, 10, 100, 300, 1_000})
	c.add(s.now, commands)
}

// crowdedCall lets a job call a queue that is full for this moment.
func (s *speaker) crowdedCall(t *rapid.T, q *modelQueue, x *modelMessage) []*fsmpb.Command {
	queue := s.model.nameOf(q)
	to := one(t, "to", without(slices.Clone(sharedQueues), []string{queue}))
	r := &fsmpb.MessageReturn{
		Receipt: &fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: x.deliveries},
		Wait:    s.call(t, s.stepName(t), to, 2),
	}
	r.Wait.Postpone = true
	length := one(t, "max_length", settingValues["max_length"])
	return []*fsmpb.Command{
		updateQueue(&fsmpb.UpdateQueue{Name: to, MaxLength: new(uint64(1))}),
		sendAll(to, &fsmpb.NewMessage{Content: []byte("in the way"), Group: "g4"}),
		returnJobs(queue, r),
		updateQueue(&fsmpb.UpdateQueue{Name: to, MaxLength: &length}),
	}
}

// jobToFollow returns the number of a job that another action has left, or sends one.
func (c *comparison) jobToFollow(t *rapid.T) uint64 {
	s, queue := c.speaker, c.speaker.queue(t)
	m := s.message(t, queue, fmt.Appendf(nil, "at %d", s.now))
	switch one(t, "job", []string{"with key", "old", "member", "copy", "with key", "notice"}) {
	case "notice":
		for _, x := range c.model.jobs() {
			if x.isNotice {
				return x.number
			}
		}
	case "old":
		if all := c.model.queues[queue].all(); len(all) > 0 {
			return latest(t, "job", all).number
		}
	case "with key":
		m.Key = one(t, "key", []string{"j1", "j2", "j3"})
		if rarely(t, "once", 3) {
			s.withIfExists(m, sendOnce)
		}
	case "member":
		m.Set = one(t, "set", setNames)
		c.say(t, &fsmpb.Command{Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: m.Set}}})
		create := s.newSet(t, m.Set, s.queue(t))
		c.say(t, &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: create}})
	case "copy":
		queue, m = "t", s.published(t, "t")
	}
	c.say(t, sendAll(queue, m))
	return c.model.sent
}

// relative mostly returns the job that has to go on for x to go on: x, or an open child of it.
// Sometimes it returns a child that has died.
func (s *speaker) relative(t *rapid.T, q *modelQueue, x *modelMessage) (*modelQueue, *modelMessage) {
	var children []uint64
	dead := rarely(t, "dead child", 6)
	for _, child := range s.model.jobs() {
		if child.parent != nil && child.parent.number == x.number && child.isAwaited() != dead {
			children = append(children, child.number)
		}
	}
	if len(children) == 0 || rarely(t, "the parent itself", 10) {
		return q, x
	}
	q, x = s.model.locate(one(t, "child", children))
	return s.relative(t, q, x)
}

// flowCommand returns a command for any job of a queue.
func (s *speaker) flowCommand(t *rapid.T, queue string) *fsmpb.Command {
	q := s.model.queues[queue]
	if len(q.all()) == 0 {
		return sendAll(queue, s.message(t, queue, []byte("flow")))
	}
	return s.commandFor(t, q, one(t, "job", q.messages))
}

// commandFor mostly does what a worker or an operator would do with a job in its state.
func (s *speaker) commandFor(t *rapid.T, q *modelQueue, x *modelMessage) *fsmpb.Command {
	queue := s.model.nameOf(q)
	goesOn := x.place == "leased" || x.hasSteps()
	canBeReplaced := goesOn && x.key != "" && q.settings.Fifo == 0
	isDead := x.place == "dead" || x.source != "" && x.place == "ready"
	switch {
	case rarely(t, "disturbance", 7):
		return s.disturb(t, q, x)
	case x.deliveries > 0 && rarely(t, "stop", 25):
		return s.stop(t, queue, x)
	case s.model.activeTask(q) != nil && rarely(t, "task", 2):
		return s.taskCommand(t, queue)
	case canBeReplaced && x.replacedBy == 0 && rarely(t, "replacement", 2):
		return sendAll(queue, s.successor(t, queue, x))
	case (x.replacedBy != 0 || x.waitsFor != 0) && rarely(t, "signal for a replaced job", 3):
		return s.signal(t, queue, x)
	case (x.wait != nil || x.source != "") && rarely(t, "task", 8):
		return s.taskCommand(t, queue)
	case x.replacedBy != 0 && rarely(t, "short retention", 12):
		return updateQueue(&fsmpb.UpdateQueue{Name: queue, RetentionS: new(uint32(2))})
	case q.hidesSteps && len(x.entries) > 0 && rarely(t, "death that hides records", 4):
		return returnJobs(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: x.number}, Dead: true})
	case x.wait != nil && rarely(t, "cancel", 10):
		return cancelJob(queue, x.number)
	case x.wait != nil && x.wait.kind == signalEntry && !rarely(t, "no signal", 3):
		return s.signal(t, queue, x)
	case isDead && x.parent != nil && rarely(t, "late success", 4):
		from := cmp.Or(s.model.queues[x.source], q)
		late := &fsmpb.Receipt{Queue: from.id, Number: x.number, Delivery: x.deliveries, Lenient: true}
		return mergedAlone(s.model.nameOf(from), &fsmpb.Operation{Delete: late, Result: s.stepValue(t)})
	case x.place == "dead", (isDead || x.place == "delayed") && rarely(t, "retry", 3):
		return s.retry(t, queue, x)
	case x.place == "ready" && !rarely(t, "late worker", 15), x.place == "delayed":
		return s.receiveFrom(t, q)
	}
	receipt := &fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: max(1, x.deliveries)}
	receipt.Lenient = rarely(t, "lenient", 20)
	o := s.workOn(t, queue, x, receipt)
	s.addRollbackFields(t, x, o)
	switch {
	case o.Return != nil && rarely(t, "with deaths", 8): // they share the budget of an entry
		return returnJobs(queue, append([]*fsmpb.MessageReturn{o.Return}, s.deaths(t, queue)...)...)
	case rapid.Bool().Draw(t, "merged"):
		return mergedAlone(queue, o)
	}
	return commandOf(nil, queue, o)
}

// receiveFrom receives jobs. If a limit or another job is in the way, it often removes that.
func (s *speaker) receiveFrom(t *rapid.T, q *modelQueue) *fsmpb.Command {
	queue := s.model.nameOf(q)
	i := slices.IndexFunc(q.messages, q.holds)
	if q.count("ready") > 0 && min(s.model.room(q), s.model.allowed(q)+len(q.resuming()), q.deliverable()) == 0 {
		if i >= 0 && rarely(t, "cancel the job in the way", 2) {
			return cancelJob(queue, q.messages[i].number)
		}
		if rarely(t, "other limits", 4) {
			return updateQueue(s.update(t, queue))
		}
	}
	c := receive(queue, one(t, "max", []int{10, 10, 1, 3}))
	r := c.GetReceiveMessage()
	r.Pushed, r.History = rapid.Bool().Draw(t, "pushed"), rapid.Bool().Draw(t, "history")
	r.Tries = !rarely(t, "old worker", 4)
	r.Rollbacks = r.Tries
	r.VisibilityTimeoutS = one(t, "visibility", []*uint32{nil, new(uint32(8))})
	return c
}

func cancelJob(queue string, number uint64) *fsmpb.Command {
	c := &fsmpb.DeleteMessage{Queue: queue, Receipts: []*fsmpb.Receipt{{Number: number}}}
	return &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}
}

// retry returns a job by its ID.
func (s *speaker) retry(t *rapid.T, queue string, x *modelMessage) *fsmpb.Command {
	r := &fsmpb.MessageReturn{}
	if rarely(t, "with options", 5) {
		r = s.returns(t, queue).Returns[0]
	}
	r.Receipt = &fsmpb.Receipt{Number: x.number}
	for names := x.canRedo(); len(names) > 0 && rarely(t, "redo", 3); {
		r.Redo = append(r.Redo, one(t, "name", slices.Concat(names, names, []string{"zz"})))
	}
	s.addRetryFields(t, x, r)
	return returnJobs(queue, r)
}

// disturb does something to a job that its handler does not expect.
func (s *speaker) disturb(t *rapid.T, q *modelQueue, x *modelMessage) *fsmpb.Command {
	queue, id := s.model.nameOf(q), &fsmpb.Receipt{Number: x.number}
	kinds := []string{"signal", "move", "task", "other job", "retry", "kill", "update", "cancel", "purge", "key"}
	switch one(t, "disturbance", kinds) {
	case "signal":
		return s.signal(t, queue, x)
	case "move":
		return returnJobs(queue, &fsmpb.MessageReturn{Receipt: id, Queue: s.queue(t)})
	case "task":
		return s.taskCommand(t, queue)
	case "other job":
		return s.flowCommand(t, s.queue(t))
	case "retry":
		return s.retry(t, queue, x)
	case "kill":
		return returnJobs(queue, &fsmpb.MessageReturn{Receipt: id, Dead: true})
	case "update":
		return updateQueue(s.update(t, queue))
	case "cancel":
		return s.cancelOrErase(t, queue, x.number)
	case "purge":
		return purgeQueue(queue)
	}
	return s.namedJobCommand(t, queue)
}

// successor returns a message with the key of a job.
func (s *speaker) successor(t *rapid.T, queue string, x *modelMessage) *fsmpb.NewMessage {
	next := s.message(t, queue, []byte("next"))
	next.Key, next.Group = x.key, x.group
	return s.withIfExists(next, s.ifExists(t, x.key))
}
