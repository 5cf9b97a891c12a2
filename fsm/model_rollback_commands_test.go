package fsm

import (
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

func tryWith(queue string, r *fsmpb.Receipt, name string, o *fsmpb.RollbackOptions) *fsmpb.Command {
	c := saveStep(queue, r, nil)
	change := c.GetChangeVisibility().Changes[0]
	change.Try, change.Rollback = &fsmpb.Try{Name: name}, o
	return c
}

func onRollback(queue, body string) *fsmpb.RollbackOptions {
	return &fsmpb.RollbackOptions{OnRollback: &fsmpb.QueuedMessage{Queue: queue, Message: withBody(body)}}
}

func forceStop(queue string, number uint64) *fsmpb.Command {
	c := stopByID(queue, number)
	c.GetSignalMessage().Force = true
	return c
}

func cancelWith(queue string, number uint64, how *fsmpb.Cancel) *fsmpb.Command {
	c := cancelJob(queue, number)
	c.GetDeleteMessage().Cancel = how
	return c
}

func receiveSagas(queue string, n int) *fsmpb.Command {
	c := receive(queue, n)
	c.GetReceiveMessage().Tries, c.GetReceiveMessage().Rollbacks = true, true
	return c
}

// options returns a compensation, a commit mark, or both. A few are invalid.
func (s *speaker) options(t *rapid.T, commits bool) *fsmpb.RollbackOptions {
	o := &fsmpb.RollbackOptions{Commit: commits}
	if commits && !rarely(t, "both options", 4) {
		return o
	}
	to := s.queue(t)
	n := s.message(t, to, nil)
	n.Content = withBody(one(t, "refund", []string{"all", "half", ""})).Content
	if !rarely(t, "compensation with any options", 20) {
		n.Key, n.IfExists, n.Set = "", jobstate.ByWindow, ""
	}
	o.OnRollback = &fsmpb.QueuedMessage{Queue: to, Message: n}
	return o
}

func (s *speaker) cancelOptions(t *rapid.T) *fsmpb.Cancel {
	if !rarely(t, "options of a cancel", 2) {
		return nil
	}
	return &fsmpb.Cancel{Force: rarely(t, "force", 2), KeepSignals: rarely(t, "keep signals", 2)}
}

// addRollbackFields adds the options of rollbacks to the work on a job.
func (s *speaker) addRollbackFields(t *rapid.T, x *modelMessage, o *fsmpb.Operation) {
	s.addTechnicalMark(t, o)
	s.addReplayTime(t, o)
	switch r := o.Return; {
	case o.Change.GetTry().GetName() != "" && rarely(t, "try with options", 2):
		o.Change.Rollback = s.options(t, rarely(t, "commit", 3))
	case o.Change.GetStep() != nil && x.commits() && rarely(t, "end of the commit", 2):
		o.Change.Step.Name, o.Change.Step.NoEffect = x.commit().Name, rarely(t, "no effect", 2)
	case r.GetWait().GetKind() == callEntry && rarely(t, "call with options", 8):
		r.Wait.Rollback = s.options(t, rarely(t, "commit", 2))
	case r.GetDead():
		r.RollBack = rarely(t, "roll back", 2)
		if x.hasSends() {
			r.Unread = &fsmpb.UnreadSignals{Positions: []uint32{uint32(draw(t, "unread", 0, len(x.entries)))}}
		}
	}
}

// addRetryFields adds options to the retry of a job.
func (s *speaker) addRetryFields(t *rapid.T, x *modelMessage, r *fsmpb.MessageReturn) {
	r.KeepSignals = x.cause != nil && rarely(t, "keep signals", 2)
	if call := x.newest(callEntry, ""); call != nil && rarely(t, "redo a whole call", 5) {
		r.RedoCalls = []string{one(t, "call", []string{call.Name, call.Name, "x"})}
		r.Redo = append(r.Redo, r.RedoCalls...)
	}
}

// runSagas leads jobs and children to a rollback or a commit, with trouble before and during the
// commit.
func (c *comparison) runSagas(t *rapid.T) {
	c.prepareQueues(t)
	for range 4 {
		number := c.jobToFollow(t)
		family := []uint64{number}
		c.try(t, number, "charge", false)
		for range draw(t, "stages", 1, 3) {
			commits := rarely(t, "commit", 2)
			if rarely(t, "call", 2) {
				family = append(family, c.callInSaga(t, number, commits)...)
			} else {
				c.stepInSaga(t, number, commits)
			}
			c.interfere(t, family)
			c.trouble(t, number)
		}
	}
	c.check(t)
}

// try begins a step with options.
func (c *comparison) try(t *rapid.T, number uint64, name string, commits bool) {
	if queue, r := c.lease(t, number); r != nil {
		c.say(t, tryWith(queue, r, name, c.speaker.options(t, commits)))
	}
}

func (c *comparison) save(t *rapid.T, number uint64, step *fsmpb.Step) {
	if queue, r := c.lease(t, number); r != nil {
		c.say(t, saveStep(queue, r, step))
	}
}

func (c *comparison) stepInSaga(t *rapid.T, number uint64, commits bool) {
	step := &fsmpb.Step{Name: one(t, "name", []string{"x", "charge", "y"})}
	step.Error, step.NoEffect = one(t, "error", []string{"", "refused"}), !rarely(t, "unknown effect", 4)
	step.Technical = rarely(t, "technical", 2)
	c.try(t, number, step.Name, commits)
	if q, _ := c.model.locate(number); q != nil && commits && rarely(t, "stop", 3) {
		c.say(t, stopByID(c.model.nameOf(q), number))
	} else {
		c.trouble(t, number)
	}
	c.save(t, number, step)
}

// callInSaga makes a call with options, whose children can have compensations of their own.
func (c *comparison) callInSaga(t *rapid.T, number uint64, commits bool) (children []uint64) {
	s := c.speaker
	c.lease(t, number)
	_, x := c.model.locate(number)
	if x == nil {
		return nil
	}
	call := s.call(t, one(t, "name", []string{"book", "pack"}), s.queue(t), draw(t, "children", 1, 2))
	call.Rollback, call.Stoppable, call.HasTimeout = s.options(t, commits), x.counted, true
	c.work(t, number, &fsmpb.MessageReturn{Wait: call, DelayS: new(one(t, "timeout", []uint32{30, 3}))})
	children = x.lastNamed(call.Name).GetChildren()
	for _, child := range children {
		if rarely(t, "the child is a saga", 2) {
			c.try(t, child, "charge", false)
		}
		c.trouble(t, one(t, "job", []uint64{number, child}))
		if queue, r := c.lease(t, child); r != nil && rarely(t, "succeeds", 2) {
			c.say(t, commandOf(nil, queue, &fsmpb.Operation{Delete: r}))
		}
		c.endChild(t, child)
	}
	return children
}

// trouble often does something that could lose the compensations of a job.
func (c *comparison) trouble(t *rapid.T, number uint64) {
	q, x := c.model.locate(number)
	if x == nil || rarely(t, "no trouble", 3) {
		return
	}
	s, queue := c.speaker, c.model.nameOf(q)
	kinds := []string{"stop", "failure", "stop all", "force", "no target", "cancel", "task", "sends"}
	switch one(t, "trouble", kinds) {
	case "stop":
		c.say(t, stopByID(queue, number))
	case "failure":
		c.work(t, number, &fsmpb.MessageReturn{
			Dead: true, Error: "declined\nline 2", RollBack: rarely(t, "uncaught", 2), Technical: rarely(t, "technical", 2),
		})
	case "stop all":
		c.stopAllSagas()
	case "force":
		c.say(t, forceStop(queue, number))
		c.work(t, number, &fsmpb.MessageReturn{Dead: true})
		c.say(t, forceStop(queue, number))
	case "no target":
		if to := only(x.compensations()).GetQueue(); to != "" && to != queue {
			c.say(t, deleteQueue(to))
			c.say(t, stopByID(queue, number))
			c.work(t, number, &fsmpb.MessageReturn{Stopped: true})
			c.say(t, s.create(t, to))
		}
	case "task":
		create := &fsmpb.CreateTask{Queue: queue, Filter: &fsmpb.MessageFilter{}, Cancel: s.cancelOptions(t)}
		if rarely(t, "bulk stop", 2) {
			create.Stop, create.Cancel = s.bulkStop(t), nil
		}
		c.say(t, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: create}})
		c.say(t, s.taskCommand(t, queue))
	case "sends":
		c.sendToKey(t, queue, x)
		fallthrough
	case "cancel":
		c.say(t, c.speaker.cancelOrErase(t, queue, number))
	}
}

// stopAllSagas lets rollbacks share the budget of one entry.
func (c *comparison) stopAllSagas() {
	commands := []*fsmpb.Command{tick()}
	for _, x := range c.model.jobs() {
		if x.isSaga() {
			q, _ := c.model.locate(x.number)
			stop := stopByID(c.model.nameOf(q), x.number)
			stop.Principal = c.speaker.users[0]
			commands = append(commands, stop)
		}
	}
	c.add(c.speaker.now, commands)
}

// chargeAndShip is a stage of a tour. It commits, or else the next stop would end the tour.
func (c *comparison) chargeAndShip(t *rapid.T, queue string, x *modelMessage) {
	if x.source != "" {
		c.say(t, c.speaker.retry(t, queue, x))
	}
	c.try(t, x.number, "charge", false)
	c.try(t, x.number, "ship", true)
	c.save(t, x.number, &fsmpb.Step{Name: "ship"})
}

// loseCleanUp gives up a child with a step and without compensations, and then ends its parent.
func (c *comparison) loseCleanUp(t *rapid.T) {
	c.prepareQueues(t)
	s, parent := c.speaker, c.jobToFollow(t)
	call := s.call(t, "book", one(t, "to", sharedQueues), 1)
	call.HasTimeout = true
	c.work(t, parent, &fsmpb.MessageReturn{Wait: call, DelayS: new(uint32(10))})
	_, x := c.model.locate(parent)
	if x == nil || !x.wait.isFor("book") {
		return
	}
	child := x.lastNamed("book").Children[0]
	c.save(t, child, &fsmpb.Step{Name: "charge"})
	if rarely(t, "stop", 2) {
		c.say(t, stopByID(call.Queue, child))
	}
	c.work(t, child, &fsmpb.MessageReturn{Error: "down", Dead: rarely(t, "dead", 2)})
	s.now = max(s.now, x.deadlineMS())
	c.say(t, tick())
	if q, _ := c.model.locate(parent); q != nil && rarely(t, "a stop meets the refund", 3) {
		refund := s.call(t, "refund", call.Queue, 1)
		refund.Stoppable = true
		c.say(t, stopByID(c.model.nameOf(q), parent))
		c.work(t, parent, &fsmpb.MessageReturn{Wait: refund})
	}
	if queue, r := c.lease(t, parent); r != nil {
		c.say(t, commandOf(nil, queue, &fsmpb.Operation{Delete: r}))
	}
	c.check(t)
}
