package fsm

import (
	"math"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// These actions lead jobs to the rules of keys, stops, isolation and schedules that few random commands reach.

func (s *speaker) bulkStop(t *rapid.T) *fsmpb.SignalMessage {
	return &fsmpb.SignalMessage{Stop: true, Value: "recall", BeforeCommit: rarely(t, "before the commit", 2)}
}

func (s *speaker) addTechnicalMark(t *rapid.T, o *fsmpb.Operation) {
	if step := o.Change.GetStep(); step != nil {
		step.Technical = rarely(t, "technical", 2)
	}
	if o.Return.GetDead() {
		o.Return.Technical = rarely(t, "technical", 2)
	}
}

// addReplayTime gives steps, tries and waits a replay time, which can be above the limit. Some of them are parallel.
func (s *speaker) addReplayTime(t *rapid.T, o *fsmpb.Operation) {
	if !rarely(t, "slow run", 2) {
		return
	}
	ms := one(t, "replay time", []uint32{3_000, math.MaxUint32})
	if step := o.Change.GetStep(); step != nil {
		step.ReplayMs, step.Parallel, step.Meta = ms, ms == 3_000, "types"
	}
	if try := o.Change.GetTry(); try != nil {
		try.ReplayMs, try.Cancelled, try.Attempts = ms-1, ms == 3_000, 2
	}
	if wait := o.Return.GetWait(); wait != nil {
		wait.ReplayMs, wait.Parallel = ms-2, ms == 3_000
		wait.Meta, wait.Read = "columns", 1+ms%2
	}
	if restart := o.Return.GetRestart(); restart != nil {
		restart.Meta = "types"
	}
}

// emptyQueue begins an action.
func (c *comparison) emptyQueue(t *rapid.T) string {
	c.prepareQueues(t)
	queue := one(t, "queue", sharedQueues)
	c.say(t, purgeQueue(queue))
	return queue
}

func (s *speaker) order(t *rapid.T, queue string) *fsmpb.NewMessage {
	n := s.message(t, queue, withBody("order").Content)
	n.Key, n.Group, n.Set = "j1", "g1", ""
	how := []fsmpb.IfExists{fsmpb.IfExists_IGNORE, fsmpb.IfExists_REPLACE, fsmpb.IfExists_UPDATE, jobstate.ByWindow}
	return s.withIfExists(n, one(t, "if exists", how))
}

// resendOrders sends one key again and again, while its jobs are stopped, die and roll back.
func (c *comparison) resendOrders(t *rapid.T) {
	queue := c.emptyQueue(t)
	for range 3 {
		c.say(t, sendAll(queue, c.speaker.order(t, queue)))
		number := c.model.sent
		c.try(t, number, "charge", false)
		for range draw(t, "events", 4, 10) {
			c.disturbOrder(t, queue, number)
			if rarely(t, "resend", 2) {
				c.say(t, sendAll(queue, c.speaker.order(t, queue)))
			}
		}
		c.say(t, cancelWith(queue, number, &fsmpb.Cancel{Force: true}))
	}
	c.check(t)
}

func (c *comparison) disturbOrder(t *rapid.T, queue string, number uint64) {
	s, key := c.speaker, &fsmpb.Receipt{Key: "j1", Group: "g1"}
	switch one(t, "event", []string{"bug", "stop", "refund", "retry", "signal", "minute", "ship", "cancel", "any"}) {
	case "bug":
		c.work(t, number, &fsmpb.MessageReturn{Dead: true, Error: "code_changed: bug", RollBack: true, Technical: true})
	case "stop":
		c.say(t, stopByID(queue, number))
	case "refund":
		c.work(t, number, &fsmpb.MessageReturn{Stopped: true})
		c.say(t, sendAll(queue, s.order(t, queue)))
		c.runCompensations(t)
	case "retry":
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: number}}))
	case "signal":
		c.say(t, signalJob(queue, key, "x", ""))
	case "minute":
		s.now += one(t, "pause", []int64{60_000, 5_000})
	case "ship":
		c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: number}}))
		c.try(t, number, "ship", true)
		c.save(t, number, &fsmpb.Step{Name: "ship"})
		c.continueOrder(t, number)
	case "cancel":
		c.say(t, cancelJob(queue, c.model.sent-uint64(draw(t, "before the newest", 0, 1))))
	default:
		c.interfere(t, []uint64{c.model.sent, number})
	}
}

// continueOrder ends a run with a restart, or with a follow-up job that has the key of the order.
func (c *comparison) continueOrder(t *rapid.T, number uint64) {
	if queue, r := c.lease(t, number); r != nil {
		next := []*fsmpb.QueuedMessage{{Queue: queue, Message: c.speaker.order(t, queue)}}
		c.say(t, commandOf(nil, queue, one(t, "end", []*fsmpb.Operation{
			{Return: &fsmpb.MessageReturn{Receipt: r, Restart: &fsmpb.Restart{}}}, {Delete: r, FollowUps: next},
		})))
	}
}

// runCompensations works on those that reserve a key. Some become sagas themselves.
func (c *comparison) runCompensations(t *rapid.T) {
	for _, x := range c.model.jobs() {
		if x.reserves.queue == 0 || rarely(t, "later", 3) {
			continue
		}
		switch one(t, "work", []string{"die", "continue", "saga", "any"}) {
		case "saga":
			c.try(t, x.number, "charge", false)
			fallthrough
		case "die":
			c.work(t, x.number, &fsmpb.MessageReturn{Dead: true})
		case "continue":
			c.continueOrder(t, x.number)
		}
		c.interfere(t, []uint64{x.number})
	}
}

// stopCalls stops a job whose call has a compensation, commits, or cleans up after a failure.
func (c *comparison) stopCalls(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	for range 4 {
		c.say(t, sendAll(queue, s.message(t, queue, []byte("order"))))
		number, call := c.model.sent, s.call(t, "book", one(t, "to", sharedQueues), draw(t, "children", 1, 2))
		if rarely(t, "a failed step", 2) {
			if rarely(t, "with a compensation", 2) {
				c.try(t, number, "charge", false)
			}
			c.save(t, number, &fsmpb.Step{Name: "charge", Error: "timeout", Technical: true})
		}
		if call.Stoppable = true; !rarely(t, "plain call", 4) {
			call.Rollback = s.options(t, rarely(t, "commit", 2))
		}
		c.work(t, number, &fsmpb.MessageReturn{Wait: call})
		c.startChildren(t, number, call)
		stop := stopByID(queue, number)
		stop.GetSignalMessage().BeforeCommit = rarely(t, "before the commit", 2)
		c.say(t, stop)
		c.say(t, tick())
		c.interfere(t, []uint64{number})
	}
	c.check(t)
}

// startChildren lets the children of a call get somewhere, or repeats the call with new ones.
func (c *comparison) startChildren(t *rapid.T, parent uint64, call *fsmpb.Wait) {
	q, x := c.model.locate(parent)
	if x == nil || x.open == 0 {
		return
	}
	children := x.lastNamed(x.wait.name).Children
	switch one(t, "children", []string{"fail", "wait", "saga", "repeat", "run"}) {
	case "fail":
		c.work(t, children[0], &fsmpb.MessageReturn{Error: "down", DelayS: new(uint32(2))})
	case "saga":
		c.try(t, children[0], "charge", false)
	case "run":
		c.lease(t, children[0])
	case "repeat":
		for _, child := range children {
			c.lease(t, child) // or the cancel would decline a commit
			c.say(t, cancelJob(call.Queue, child))
		}
		c.say(t, returnJobs(c.model.nameOf(q), &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: parent}}))
		c.work(t, parent, &fsmpb.MessageReturn{Wait: call})
	}
}

// expireLeases lets the leases of pushed jobs expire again and again.
func (c *comparison) expireLeases(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	c.say(t, updateQueue(&fsmpb.UpdateQueue{
		Name: queue, MaxAttempts: new(one(t, "max_attempts", []uint32{0, 5})), RetentionS: new(uint32),
	}))
	c.say(t, sendAll(queue, s.message(t, queue, []byte("poison")), s.message(t, queue, []byte("neighbour"))))
	number := c.model.sent
	for range draw(t, "deliveries", 4, 10) {
		pushed := receive(queue, 2)
		pushed.GetReceiveMessage().Pushed, pushed.GetReceiveMessage().Tries = true, !rarely(t, "plain consumer", 5)
		pushed.GetReceiveMessage().VisibilityTimeoutS = new(one(t, "visibility", []uint32{2, 2, 0}))
		c.say(t, pushed)
		if q, x := c.model.locate(number); x != nil && rarely(t, "a step with two attempts", 4) {
			try := tryWith(c.model.nameOf(q), &fsmpb.Receipt{Queue: q.id, Number: number, Delivery: x.deliveries}, "charge", nil)
			try.GetChangeVisibility().Changes[0].Try = &fsmpb.Try{Name: "charge", Count: 1, Attempts: 2}
			c.say(t, try)
		}
		switch one(t, "worker", []string{"crashes", "is busy", "crashes", "is late", "any"}) {
		case "is busy":
			c.work(t, number, &fsmpb.MessageReturn{NotBegun: true, DelayS: new(one(t, "delay", []uint32{900, 1}))})
		case "is late":
			s.now += 2_000
			c.say(t, s.namedJobCommand(t, queue))
		case "any":
			c.interfere(t, []uint64{number})
		}
		s.now += one(t, "pause", []int64{3_000, 10_000, 600_000})
		c.say(t, tick())
	}
	c.check(t)
}

// blockSchedule runs a schedule while its earlier job fails.
func (c *comparison) blockSchedule(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	c.say(t, updateQueue(&fsmpb.UpdateQueue{
		Name: queue, MaxAttempts: new(uint32), RetryDelayS: new(uint32(2)), MaxRetryDelayS: new(uint32(300)), RetentionS: new(uint32),
	}))
	schedule := s.schedule(t, "s", queue)
	schedule.Message, schedule.Paused = s.order(t, queue), false
	c.say(t, &fsmpb.Command{Op: &fsmpb.Command_DeleteSchedule{DeleteSchedule: &fsmpb.DeleteSchedule{Name: "s"}}})
	c.say(t, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: schedule}}})
	for range draw(t, "runs", 4, 10) {
		fire := &fsmpb.FireSchedule{Name: "s"}
		run := &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}}
		if rarely(t, "manual", 3) {
			c.say(t, run)
		} else {
			s.now += one(t, "pause", []int64{2_000, 0})
			fire.PlannedMs, fire.NextMs = max(1, c.model.schedules["s"].GetNextMs()), s.now+60_000
			c.add(s.now, []*fsmpb.Command{run})
		}
		if x := c.model.queues[queue].all(); len(x) > 0 && x[0].place == "ready" {
			number := x[0].number // the next command can clear the slice
			if rarely(t, "step", 4) {
				c.save(t, number, &fsmpb.Step{Name: "x"})
			}
			delay := one(t, "delay", []*uint32{nil, nil, new(uint32(5))})
			c.work(t, number, &fsmpb.MessageReturn{Error: "down", DelayS: delay})
		}
	}
	c.check(t)
}

// failCleanUp lets a child die after its stop. Then its parent ends, and the child is retried.
func (c *comparison) failCleanUp(t *rapid.T) {
	s, queue := c.speaker, c.emptyQueue(t)
	c.say(t, sendAll(queue, s.message(t, queue, []byte("trip"))))
	parent, call := c.model.sent, s.call(t, "book", one(t, "to", sharedQueues), 1)
	c.work(t, parent, &fsmpb.MessageReturn{Wait: call})
	child := c.model.sent
	c.work(t, child, &fsmpb.MessageReturn{Wait: &fsmpb.Wait{Kind: signalEntry, Name: "x", Stoppable: true}})
	c.say(t, stopByID(call.Queue, child))
	c.work(t, child, &fsmpb.MessageReturn{Dead: true, Error: "the refund has failed"})
	if rarely(t, "restart", 3) {
		c.work(t, parent, &fsmpb.MessageReturn{Restart: &fsmpb.Restart{}})
	} else {
		c.say(t, cancelJob(queue, parent))
	}
	c.say(t, returnJobs(call.Queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: child}}))
	c.interfere(t, []uint64{child})
	c.check(t)
}
