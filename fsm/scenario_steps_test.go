package fsm

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// stepCommand runs a command about durable steps. Its words are the queue, a receipt or a job, and the name of an entry.
// With bytes=N, dots fill a value.
func (s *scenario) stepCommand(verb string, args []string, a arguments) string {
	queue, job := args[0], s.named(args[1:2])[0]
	if verb == "steps" {
		return s.steps(queue, job)
	}
	name, value := args[2], a.options["value"]
	value += strings.Repeat(".", max(0, int(s.number(a, "bytes", 0))-len(value)))
	replayMS := uint32(s.number(a, "replay-ms", 0))
	switch verb {
	case "save":
		step := &fsmpb.Step{Name: name, Value: value, Error: a.options["error"], NoEffect: a.options["no-effect"] == "true"}
		step.Technical, step.ReplayMs = a.options["technical"] == "true", replayMS
		step.Parallel, step.Meta = a.options["parallel"] == "true", a.options["meta"]
		return s.save(queue, &fsmpb.VisibilityChange{Receipt: job, VisibilityTimeoutS: 30, Renewal: true, Step: step, Send: s.sendsOf(a), Pause: s.pauseOf(a), Output: s.outputOf(a)})
	case "try":
		try := &fsmpb.Try{Name: name, Count: uint32(s.number(a, "count", 1)), Error: a.options["error"], ReplayMs: replayMS}
		try.Attempts = uint32(s.number(a, "attempts", 0))
		return s.save(queue, &fsmpb.VisibilityChange{Receipt: job, VisibilityTimeoutS: 30, Renewal: true, Try: try, Rollback: s.rollbackOf(a)})
	case "stop":
		stop := &fsmpb.SignalMessage{Queue: queue, Job: job, Value: name, Stop: true}
		stop.Force, stop.BeforeCommit = a.options["force"] == "true", a.options["before-commit"] == "true"
		return s.signal(stop, a.options["key"])
	case "restart":
		restart := &fsmpb.Restart{Body: name, Meta: a.options["meta"], Send: s.sendsOf(a), UnreadSignals: unreadOf(a)}
		restart.Unreported = a.options["unread"] == "unknown"
		c := returnJobs(queue, &fsmpb.MessageReturn{Receipt: job, Restart: restart, Output: s.outputOf(a)})
		c.Principal = s.caller
		r := s.apply(c)
		if r.Error != nil {
			return errorLine(r.Error)
		}
		return s.returnedLine(r.GetReturn().Messages[0])
	case "signal":
		return s.signal(&fsmpb.SignalMessage{Queue: queue, Job: job, Name: name, Value: value}, a.options["key"])
	}
	w := &fsmpb.Wait{Kind: waitKinds[verb], Name: name, Queue: a.options["to"], Rollback: s.rollbackOf(a), ReplayMs: replayMS}
	if progress, ok := a.options["progress"]; ok {
		w.Progress = &progress
	}
	w.Postpone, w.Parallel = a.options["postpone"] == "true", a.options["parallel"] == "true"
	w.Meta, w.Read = a.options["meta"], uint32(s.number(a, "read", 0))
	w.OtherNames, w.Stoppable = splitList(a.options["or"]), a.options["stoppable"] == "true"
	w.HasTimeout = verb == "call" && a.options["delay"] != ""
	items := splitList(a.options["items"])
	for i := range s.number(a, "children", 0) {
		items = append(items, fmt.Sprint("item", i))
	}
	for i, item := range items {
		w.Children = append(w.Children, s.message(item, arguments{options: map[string]string{
			"name": a.options["name"], "set": a.options["set"], "attributes": a.options["attributes"],
		}}))
		w.Children[i].Group = a.options["group"]
	}
	c := &fsmpb.ReturnMessage{Queue: queue, Returns: []*fsmpb.MessageReturn{{Receipt: job, Wait: w, DelayS: s.seconds(a, "delay"), Output: s.outputOf(a)}}}
	first := s.fsm.state.nextNumber
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}})
	for number := first; number < s.fsm.state.nextNumber && len(w.Children) < 10; number++ {
		s.nameOf(number) // many children get no names
	}
	if err := cmp.Or(r.Error, only(r.GetReturn().GetMessages()).GetError()); err != nil {
		return errorLine(err)
	}
	return s.returnedLine(r.GetReturn().Messages[0])
}

var waitKinds = map[string]fsmpb.StepKind{
	"sleep": fsmpb.StepKind_SLEEP, "wait-for": fsmpb.StepKind_SIGNAL, "call": fsmpb.StepKind_CALL,
}

func (s *scenario) save(queue string, change *fsmpb.VisibilityChange) string {
	c := &fsmpb.ChangeVisibility{Queue: queue, Changes: []*fsmpb.VisibilityChange{change}}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	return codes(r.GetChangeVisibility().Errors) + warningLines(r.GetChangeVisibility().Warnings)
}

func (s *scenario) signal(c *fsmpb.SignalMessage, idempotencyKey string) string {
	if idempotencyKey != "" {
		c.IdempotencyKey = &fsmpb.IdempotencyKey{Key: idempotencyKey, RequestHash: fmt.Append(nil, c.Name, c.Value, c.Job.Number, c.Job.Key)}
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_SignalMessage{SignalMessage: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	return replayed(r) + "signalled " + s.nameOf(r.GetSignalled()) + "\n" + warningLines(r.Warnings)
}

// steps prints the entries that a peek shows.
func (s *scenario) steps(queue string, job *fsmpb.Receipt) string {
	c := &fsmpb.PeekMessages{Queue: queue, Number: job.Number, Key: job.Key, Group: job.Group, Ended: job.Ended}
	r := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	var out strings.Builder
	for _, e := range r.GetPeek().Messages[0].Steps {
		out.WriteString("  " + s.stepLine(e) + "\n")
	}
	return cmp.Or(out.String(), "no entries\n")
}

func (s *scenario) stepLine(e *fsmpb.Step) string {
	line := strings.ToLower(e.Kind.String()) + " " + e.Name
	for _, child := range e.Children {
		line += " " + s.nameOf(child)
	}
	if e.Kind == fsmpb.StepKind_CHILD {
		line += fmt.Sprintf("[%d] %s", e.Index, s.nameOf(e.Child))
	}
	for _, field := range [][2]string{{"value", strings.TrimRight(e.Value, ".")}, {"error", e.Error}, {"by", e.By}, {"saved-in", e.SavedIn}, {"or", strings.Join(e.OtherNames, ",")}} {
		if field[1] != "" {
			line += " " + field[0] + "=" + field[1]
		}
	}
	if e.Kind == fsmpb.StepKind_STOP {
		line += " ends=" + strings.ToLower(e.Ends.String())
	}
	if e.BeganMs != 0 {
		line += fmt.Sprintf(" after %s", s.until(e.AtMs)-s.until(e.BeganMs))
	}
	if e.ReplayMs != 0 {
		line += fmt.Sprint(" replay-ms=", e.ReplayMs)
	}
	if e.Parallel {
		line += " parallel"
	}
	if e.Meta != "" {
		line += " meta=" + e.Meta
	}
	if e.ReadAfter != 0 {
		line += fmt.Sprint(" read-after=", e.ReadAfter)
	}
	if e.Technical {
		line += " technical"
	}
	if e.VoidMs != 0 {
		line += " void"
	}
	return line
}

// stepMarks shows how many entries a job has, and what it waits for.
func stepMarks(entries int, w *fsmpb.Waiting) (marks string) {
	if entries > 0 {
		marks = fmt.Sprintf(" entries=%d", entries)
	}
	if w != nil {
		marks += fmt.Sprintf(" waits=%s:%s", strings.ToLower(w.Kind.String()), w.Name)
	}
	if w.GetChildren() > 0 {
		marks += fmt.Sprintf(" open=%d/%d", w.Open, w.Children)
	}
	return marks
}

func warningLines(all []*fsmpb.Warning) (lines string) {
	for _, w := range all {
		lines += strings.TrimRight("  warning "+w.Code+" "+strings.Join(w.Names, ","), " ") + "\n"
	}
	return lines
}

// sendsOf returns the jobs of the option send=QUEUE:BODY,...
func (s *scenario) sendsOf(a arguments) (all []*fsmpb.QueuedMessage) {
	for _, job := range splitList(a.options["send"]) {
		to, body, _ := strings.Cut(job, ":")
		all = append(all, &fsmpb.QueuedMessage{Queue: to, Message: s.message(body, a)})
	}
	return all
}

func unreadOf(a arguments) (positions []uint32) {
	for _, text := range splitList(a.options["unread"]) {
		if n, err := strconv.Atoi(text); err == nil {
			positions = append(positions, uint32(n))
		}
	}
	return positions
}

// rollbackOf returns the options on-rollback=QUEUE:BODY, undo-group=GROUP and commit=true, or nil.
func (s *scenario) rollbackOf(a arguments) *fsmpb.RollbackOptions {
	o := &fsmpb.RollbackOptions{Commit: a.options["commit"] == "true"}
	if to, body, ok := strings.Cut(a.options["on-rollback"], ":"); ok {
		o.OnRollback = &fsmpb.QueuedMessage{Queue: to, Message: s.message(body, arguments{})}
		o.OnRollback.Message.Group = a.options["undo-group"]
	} else if !o.Commit {
		return nil
	}
	return o
}

// cancelOptions returns the options force=true and keep-signals=true, or nil.
func cancelOptions(a arguments) *fsmpb.Cancel {
	c := &fsmpb.Cancel{Force: a.options["force"] == "true", KeepSignals: a.options["keep-signals"] == "true"}
	if !c.Force && !c.KeepSignals {
		return nil
	}
	return c
}

func rollbackMarks(m *fsmpb.PeekedMessage) (marks string) {
	if r := m.Rollback; r != nil {
		marks = fmt.Sprintf(" %s=%d", strings.ToLower(r.State.String()), r.Compensations)
		if m.Stop != nil {
			marks += " stop=" + m.Stop.Reason
		}
	}
	if c := codec.ContentOf(m.Message.GetContent()).Compensates; c != nil {
		marks += fmt.Sprintf(" undoes=%s/%s reason=%q", c.Queue, c.Step, c.Reason)
		for _, saved := range c.Values {
			if saved.Value == nil {
				marks += " no-value"
			} else {
				marks += fmt.Sprintf(" value=%q", *saved.Value)
			}
		}
	}
	return marks
}
