package fsm

import (
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// runFlows replaces the queues a and b, and lets a few jobs save steps, wait, get signals and call children, while operators
// return, move and purge them.
func (c *comparison) runFlows(t *rapid.T) {
	s, fifo := c.speaker, one(t, "fifo", []uint32{0, 0, 0, 1})
	if c.model.level < StepsLevel {
		c.say(t, raiseLevel(StepsLevel))
	}
	for _, q := range [][2]string{{"b", ""}, {"a", one(t, "dead_letter_queue", []string{"", "b"})}} {
		create := createQueue(q[0])
		o := create.GetCreateQueue().Settings
		o.Fifo, o.DeadLetterQueue, o.MaxAttempts, o.VisibilityTimeoutS = fifo, q[1], uint32(draw(t, "max_attempts", 0, 2)), 5
		o.MaxLength = one(t, "max_length", []uint64{unlimited, unlimited, 1, 3})
		o.RetentionS, o.DeduplicationWindowS = one(t, "retention", []uint32{0, 0, 8}), one(t, "window", []uint32{0, 2})
		o.KeepFinishedS, o.MaxFinished = s.keeping(t)
		c.say(t, deleteQueue(q[0]))
		c.say(t, create)
	}
	if rapid.Bool().Draw(t, "retried call") {
		c.retryCall(t)
	}
	for range draw(t, "steps", 30, 90) {
		command := s.flowCommand(t, one(t, "queue", []string{"a", "a", "b"}))
		if r := command.GetReturnMessage(); r != nil && draw(t, "with deaths", 0, 3) == 3 { // they share the budget of an entry
			r.Returns = append(r.Returns, s.deaths(t, r.Queue)...)
		}
		c.say(t, command)
	}
	c.compare(t, c.any(t))
}

// retryCall lets a child in a die, retries its parent in b, and repeats its call. Random commands rarely get that far.
func (c *comparison) retryCall(t *rapid.T) {
	work := func(queue string, do func(*fsmpb.Receipt)) {
		c.say(t, receive(queue, 10))
		q := c.model.queues[queue]
		for _, x := range slices.Backward(slices.Clone(q.all())) { // a dead letter before its parent
			if x.place == "leased" && x.source == "" {
				do(&fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: x.deliveries})
			} else if x.place == "leased" && rapid.Bool().Draw(t, "return dead letter") {
				c.say(t, returnJobs(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: x.deliveries}}))
			}
		}
	}
	call := func(r *fsmpb.Receipt) {
		child := &fsmpb.NewMessage{Content: []byte{byte('0' + r.Delivery)}, Group: "child"}
		w := &fsmpb.Wait{Kind: callEntry, Name: "x", Queue: "a", Children: []*fsmpb.NewMessage{child}}
		c.say(t, returnJobs("b", &fsmpb.MessageReturn{Receipt: r, Wait: w}))
	}
	c.say(t, sendAll("b", &fsmpb.NewMessage{Content: []byte("parent"), Group: "parent"}))
	work("b", call)
	work("a", func(r *fsmpb.Receipt) {
		steps := []*fsmpb.Step{{Name: "y", Value: c.speaker.stepValue(t)}, {Name: "x", Error: "refused"}}
		for _, step := range steps[draw(t, "skipped steps", 0, 2):] {
			c.say(t, saveStep("a", r, step))
		}
		c.say(t, returnJobs("a", &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: "x"}))
	})
	work("b", func(r *fsmpb.Receipt) {
		c.say(t, returnJobs("b", &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: "x"}))
		c.say(t, returnJobs("b", &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: r.Number}}))
	})
	work("b", call)
}

// flowCommand mostly does what a worker or an operator would do with a job in its state.
func (s *speaker) flowCommand(t *rapid.T, queue string) *fsmpb.Command {
	q, n := s.model.queues[queue], draw(t, "flow command", 0, 39)
	switch {
	case len(q.all()) == 0 || n == 39:
		return sendAll(queue, s.message(t, queue, []byte("flow")))
	case n == 38:
		return &fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: queue}}}
	case n > 34:
		return s.namedJobCommand(t, queue)
	}
	x := one(t, "job", q.messages)
	if i := slices.IndexFunc(q.messages, awaitsSignal); i >= 0 && n < 2 { // otherwise its deadline mostly comes first
		x = q.messages[i]
	}
	id, receipt := &fsmpb.Receipt{Number: x.number}, &fsmpb.Receipt{Queue: q.id, Number: x.number, Delivery: max(1, x.deliveries)}
	switch {
	case n > 29 || x.wait != nil && n < 10:
		return s.signal(t, queue, x)
	case n > 27 || x.place == "dead" || (x.wait != nil || x.cause != nil) && n > 15:
		r := &fsmpb.MessageReturn{Receipt: id}
		if draw(t, "with options", 0, 2) == 2 {
			r = s.returns(t, queue).Returns[0]
			r.Receipt = id
		}
		return returnJobs(queue, r)
	case x.place != "leased" && n < 26:
		c := receive(queue, draw(t, "max", 1, 4))
		c.GetReceiveMessage().Pushed, c.GetReceiveMessage().History = n%2 == 1, n%3 == 1
		return c
	}
	receipt.Lenient = n == 27
	o := s.workOn(t, x, receipt)
	if rapid.Bool().Draw(t, "merged") {
		return mergedAlone(queue, o)
	}
	return commandOf(nil, queue, o)
}

// deaths lets each leased job with entries die of one.
func (s *speaker) deaths(t *rapid.T, queue string) (all []*fsmpb.MessageReturn) {
	for _, x := range s.model.queues[queue].all() {
		if x.place == "leased" && len(x.entries) > 0 {
			r := &fsmpb.Receipt{Queue: s.model.queues[queue].id, Number: x.number, Delivery: x.deliveries}
			at := draw(t, "entry", 0, len(x.entries)-1)
			signal := one(t, "failed signal", []uint32{0, 0, uint32(at + 1), uint32(at + 2)})
			all = append(all, &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: x.entries[at].Name, FailedSignal: signal})
		}
	}
	return all
}

func awaitsSignal(x *modelMessage) bool { return x.wait != nil && x.wait.kind == signalEntry }

func mergedAlone(queue string, o *fsmpb.Operation) *fsmpb.Command {
	parts := []*fsmpb.Part{{Queue: queue, Operations: []*fsmpb.Operation{o}}}
	return &fsmpb.Command{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{Parts: parts}}}
}

func (s *speaker) stepName(t *rapid.T) string {
	return one(t, "name", append(slices.Repeat([]string{"x", "y", "zz"}, 7), ""))
}

func (s *speaker) stepValue(t *rapid.T) string {
	return strings.Repeat("v", one(t, "value", []int{1, 0, 30, 600, 2_000}))
}

func (s *speaker) signal(t *rapid.T, queue string, x *modelMessage) *fsmpb.Command {
	c := signalJob(queue, &fsmpb.Receipt{Number: x.number}, s.stepName(t), s.stepValue(t))
	signal := c.GetSignalMessage()
	if x.wait != nil && draw(t, "other name", 0, 3) < 3 {
		signal.Name = x.wait.name
	}
	if x.key != "" && rapid.Bool().Draw(t, "by key") {
		signal.Job = &fsmpb.Receipt{Key: x.key, Group: x.group}
	}
	if x.source != "" && rapid.Bool().Draw(t, "to its source") {
		signal.Queue = x.source
	}
	if draw(t, "with key", 0, 3) == 3 {
		signal.IdempotencyKey = &fsmpb.IdempotencyKey{Key: "k6", RequestHash: []byte("signal " + signal.Name)}
	}
	if rapid.Bool().Draw(t, "merged") {
		return mergedAlone(signal.Queue, &fsmpb.Operation{Signal: signal})
	}
	return c
}

// workOn returns what a worker does with a job. One with a failed entry often dies of it, and a child mostly ends.
func (s *speaker) workOn(t *rapid.T, x *modelMessage, r *fsmpb.Receipt) *fsmpb.Operation {
	for i, e := range slices.Backward(x.entries) {
		if e.Kind == signalEntry && draw(t, "unfit signal", 0, 7) == 7 {
			return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: e.Name, FailedSignal: uint32(i + 1)}}
		}
		if e.VoidMs == 0 && (e.Error != "" || e.Kind == timeoutEntry) && rapid.Bool().Draw(t, "uncaught") {
			return &fsmpb.Operation{Return: &fsmpb.MessageReturn{Receipt: r, Error: "uncaught", Dead: true, FailedStep: e.Name}}
		}
	}
	work := []string{"signal", "call", "save", "sleep", "call", "save", "signal", "fail", "finish"}
	if x.isAwaited() && draw(t, "child with steps", 0, 4) < 4 {
		work = []string{"finish", "fail"}
	}
	if x.key != "" && x.hasSteps() {
		work = append(work, "continue", "continue")
	}
	wait := &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Name: s.stepName(t)}}
	switch one(t, "work", work) {
	case "finish":
		return &fsmpb.Operation{Delete: r, Result: s.stepValue(t)}
	case "continue":
		to := one(t, "to", []string{"a", "a", "b"})
		next := s.message(t, to, []byte("next"))
		next.Key, next.Group = x.key, x.group
		unread := rapid.SliceOfN(rapid.Uint32Range(0, 4), 0, 3).Draw(t, "unread signals")
		return &fsmpb.Operation{Delete: r, FollowUps: []*fsmpb.QueuedMessage{{Queue: to, Message: next}}, UnreadSignals: unread}
	case "fail":
		c := s.returns(t, "").Returns[0]
		c.Receipt, c.Dead, c.FailedStep = r, rapid.Bool().Draw(t, "dead"), s.stepName(t)
		return &fsmpb.Operation{Return: c}
	case "save":
		step := &fsmpb.Step{Name: wait.Wait.Name, Value: s.stepValue(t), Error: one(t, "error", []string{"", "refused"})}
		return &fsmpb.Operation{Change: saveStep("", r, step).GetChangeVisibility().Changes[0]}
	case "sleep":
		wait.Wait.Kind, wait.DelayS = sleepEntry, one(t, "delay", []*uint32{new(uint32(1)), new(uint32), new(uint32(20)), nil})
	case "signal":
		wait.Wait.Kind, wait.DelayS = signalEntry, one(t, "timeout", []*uint32{new(uint32(20)), new(uint32(1)), nil, new(uint32)})
	default:
		s.addChildren(t, x, wait.Wait)
	}
	return &fsmpb.Operation{Return: wait}
}

// addChildren makes a wait a call. After a retry, it mostly repeats the call that is void.
func (s *speaker) addChildren(t *rapid.T, x *modelMessage, w *fsmpb.Wait) {
	w.Kind, w.Queue = callEntry, one(t, "to", []string{"b", "a", "b", "b", "c"})
	n := draw(t, "children", 1, 4)
	for _, e := range x.entries {
		if e.Kind == callEntry && e.VoidMs != 0 && draw(t, "other call", 0, 4) < 4 {
			w.Name, n = e.Name, len(e.Children)
		}
	}
	for range n {
		m := s.message(t, w.Queue, []byte("child"))
		if draw(t, "child with key", 0, 29) < 29 {
			m.Key, m.IfExists = "", byWindow
		}
		w.Children = append(w.Children, m)
	}
}
