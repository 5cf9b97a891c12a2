package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// taskCommand runs a command about tasks. They have the names t1, t2, ...
func (s *scenario) taskCommand(verb string, args []string, a arguments) string {
	switch verb {
	case "task":
		return s.createTask(args, a)
	case "step":
		return s.step(s.task(args[0]), a)
	case "update-task":
		c := &fsmpb.UpdateTask{Id: s.taskID(args[0])}
		if paused, ok := a.options["paused"]; ok {
			c.Paused = proto.Bool(paused == "true")
		}
		if _, ok := a.options["rate"]; ok {
			c.PerSecond = proto.Uint32(uint32(s.number(a, "rate", 0)))
		}
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_UpdateTask{UpdateTask: c}})
	case "cancel-task":
		return s.outcome(&fsmpb.Command{Op: &fsmpb.Command_CancelTask{CancelTask: &fsmpb.CancelTask{Id: s.taskID(args[0])}}})
	}
	return s.listTasks(a)
}

// createTask returns the messages that match the options, or deletes them.
func (s *scenario) createTask(args []string, a arguments) string {
	c := &fsmpb.CreateTask{Queue: args[1], Filter: s.filter(a), PerSecond: uint32(s.number(a, "rate", 0)), Max: s.number(a, "max", 0)}
	c.MustMove, c.Cancel = a.options["must-move"] == "true", cancelOptions(a)
	if args[0] == "return" {
		c.Return = &fsmpb.MessageReturn{DelayS: s.seconds(a, "delay"), Dead: a.options["dead"] == "true", Queue: a.options["to"]}
		c.Return.Redo, c.Return.OnlyFailed = splitList(a.options["redo"]), a.options["only-failed"] == "true"
		c.Return.Force = a.options["force"] == "true"
	}
	if args[0] == "rerun" {
		c.Return = &fsmpb.MessageReturn{Rerun: true}
	}
	if args[0] == "stop" {
		c.Stop = &fsmpb.SignalMessage{Stop: true, Value: a.options["reason"], BeforeCommit: a.options["before-commit"] == "true"}
	}
	r := s.apply(&fsmpb.Command{Principal: s.caller, Op: &fsmpb.Command_CreateTask{CreateTask: c}})
	if r.Error != nil {
		return errorLine(r.Error)
	}
	s.tasks = append(s.tasks, r.GetTask().Id)
	return fmt.Sprintf("t%d\n", len(s.tasks))
}

func (s *scenario) taskID(name string) uint64 {
	n, err := strconv.Atoi(strings.TrimPrefix(name, "t"))
	if err != nil || n > len(s.tasks) {
		return 0
	}
	return s.tasks[n-1]
}

func (s *scenario) task(name string) *fsmpb.Task {
	i, ok := s.fsm.state.taskIndex(s.taskID(name))
	if !ok {
		s.t.Fatalf("there is no task %q", name)
	}
	return s.fsm.state.tasks[i]
}

// step proposes a step as the leader does, with up to numbers=N messages. It repeats it again=N times.
// after-delete=m1 and after-return=m1 change a message after the search, and so does after-failure=r1, a moment later.
func (s *scenario) step(t *fsmpb.Task, a arguments) string {
	numbers, count := s.fsm.FindMessages(s.t.Context(), t)
	n := min(len(numbers), int(s.number(a, "numbers", limits.MaxTaskMessages)))
	c := &fsmpb.StepTask{Id: t.Id, After: t.Position, Numbers: numbers[:n], Last: n == len(numbers), Total: count}
	if gone, ok := a.options["after-delete"]; ok {
		s.deleteMessages(t.Create.Queue, []string{gone}, a)
	}
	if a.options["after-purge"] == "true" {
		s.outcome(purgeQueue(t.Create.Queue))
	}
	if taken, ok := a.options["after-return"]; ok {
		s.returnMessages(t.Create.Queue, []string{taken}, a)
	}
	if failing, ok := a.options["after-failure"]; ok {
		s.now++
		s.returnMessages(t.Create.Queue, []string{failing}, a)
	}
	for range 1 + s.number(a, "again", 0) {
		if r := s.apply(&fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: c}}); r.Error != nil {
			return errorLine(r.Error)
		}
	}
	return s.progress(s.fsm.state.task(t.Id))
}

func (s *scenario) progress(t *fsmpb.Task) string {
	line := fmt.Sprintf("t%d %s in %s: %d of %d done, %d skipped", slices.Index(s.tasks, t.Id)+1, strings.ToLower(t.Status.String()), t.Create.Queue, t.Done, t.Total, t.Skipped)
	if t.Warned > 0 {
		line += fmt.Sprintf(", %d with warnings such as %s", t.Warned, t.Warning.Code)
	}
	if t.Error != nil {
		return line + ", " + errorLine(t.Error)
	}
	return line + "\n"
}

// listTasks prints the tasks in pages of max=N.
func (s *scenario) listTasks(a arguments) string {
	c := &fsmpb.ListTasks{Limit: uint32(s.number(a, "max", limits.MaxTasks)), Queue: a.options["queue"]}
	var out strings.Builder
	for more := true; more; {
		result := s.fsm.Query(&fsmpb.Query{Principal: s.caller, Op: &fsmpb.Query_ListTasks{ListTasks: c}})
		if result.Error != nil {
			return errorLine(result.Error)
		}
		r := result.GetTasks()
		for _, t := range r.Tasks {
			out.WriteString(s.progress(t))
			c.After = t.Id
		}
		if more = r.More; more {
			out.WriteString("next page\n")
		}
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}
