package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func showTask(t *fsmpb.Task) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Task{Task: proto.CloneOf(t)}}
}

func (m *model) task(id uint64) *fsmpb.Task {
	for _, t := range m.tasks {
		if t.Id == id {
			return t
		}
	}
	return nil
}

// activeTask returns the task of a queue that has not ended.
func (m *model) activeTask(q *modelQueue) *fsmpb.Task {
	for _, t := range m.tasks {
		if t.Queue == q.id && t.EndedMs == 0 {
			return t
		}
	}
	return nil
}

func (m *model) createTask(by *modelCaller, q *modelQueue, c *fsmpb.CreateTask) *fsmpb.Result {
	switch {
	case c.Return.GetQueue() != "" && m.queues[c.Return.Queue] == nil:
		return coded(errcode.QueueNotFound)
	case c.Return.GetQueue() != "" && !q.canMoveTo(m.queues[c.Return.Queue]):
		return coded(errcode.Invalid)
	case (c.Return != nil || c.Stop != nil) && (c.Filter.GetState() > fsmpb.MessageState_DEAD) != c.Return.GetRerun():
		return coded(errcode.Invalid)
	case c.Return.GetRerun() && c.Filter.GetState() == fsmpb.MessageState_FINISHED:
		return coded(errcode.Invalid)
	case c.Stop != nil && (c.Return != nil || len(c.Stop.Value) > 256):
		return coded(errcode.Invalid)
	case m.activeTask(q) != nil:
		return coded(errcode.TaskRunning)
	}
	t := &fsmpb.Task{Id: m.newID(), Create: proto.CloneOf(c), Queue: q.id, CreatedMs: m.now, CreatedBy: by.name, End: m.sent + 1, SelfRegistered: q.selfRegistered}
	t.Set = m.idOfSet(c.Filter.GetSet())
	if target := c.Return.GetQueue(); target != "" {
		t.CannotMoveSteps = by.lacks(fsmpb.Verb_RECEIVE, target).GetError()
	}
	if len(c.Return.GetRedo()) > 0 || c.Stop != nil || c.Return.GetRerun() {
		t.Can = by.can
	}
	m.tasks = append(m.tasks, t)
	return showTask(t)
}

// taskOf returns a task that the caller may change. Who may not look at its queue does not learn that it exists.
func (m *model) taskOf(by *modelCaller, id uint64) (*fsmpb.Task, *fsmpb.Result) {
	t := m.task(id)
	if t == nil || by.lacksOn(fsmpb.Verb_LOOK, t.Create.Queue, t.SelfRegistered) != nil {
		return nil, coded(errcode.TaskNotFound)
	}
	return t, by.lacks(fsmpb.Verb_MANAGE, t.Create.Queue)
}

func (m *model) updateTask(by *modelCaller, c *fsmpb.UpdateTask) *fsmpb.Result {
	t, err := m.taskOf(by, c.Id)
	switch {
	case err != nil:
		return err
	case t.EndedMs != 0:
		return coded(errcode.TaskEnded)
	}
	if c.Paused != nil {
		t.Status = map[bool]fsmpb.TaskStatus{true: fsmpb.TaskStatus_PAUSED, false: fsmpb.TaskStatus_RUNNING}[*c.Paused]
		t.Error = nil
	}
	if c.PerSecond != nil {
		t.Create.PerSecond = *c.PerSecond
	}
	return showTask(t)
}

func (m *model) cancelTask(by *modelCaller, id uint64) *fsmpb.Result {
	t, err := m.taskOf(by, id)
	if err != nil {
		return err
	}
	if t.EndedMs == 0 {
		t.Error = nil
	}
	m.endTask(t, fsmpb.TaskStatus_CANCELLED)
	return showTask(t)
}

// endTask ends a task unless it has ended. It is deleted seven days later.
func (m *model) endTask(t *fsmpb.Task, status fsmpb.TaskStatus) {
	if t == nil || t.EndedMs != 0 {
		return
	}
	t.Status, t.EndedMs = status, m.now
	m.due[store.Due{At: m.now + 7*24*3_600_000, Kind: store.DueTask, Owner: t.Id}] = true
}

// stepTask handles the named messages in their order. A step that does not continue where the task is has no effect.
func (m *model) stepTask(c *fsmpb.StepTask) *fsmpb.Result {
	t := m.task(c.Id)
	if t == nil || t.Status != fsmpb.TaskStatus_RUNNING || t.Position != c.After {
		return &fsmpb.Result{}
	}
	limited := func() bool { return t.Create.Max > 0 && t.Done >= t.Create.Max }
	if t.Total == 0 {
		if t.Total = c.Total; t.Create.Max > 0 {
			t.Total = min(t.Total, t.Create.Max)
		}
	}
	q, bytes, handled := m.queueOf(store.Due{Owner: t.Queue}), 0, 0
	for _, number := range c.Numbers {
		x := cmp.Or(q.find(number), q.findFinished(number))
		if x != nil {
			bytes += x.weight()
		}
		tooMany := t.Create.PerSecond > 0 && m.rates[t.Id].used(m.now) >= int(t.Create.PerSecond)
		tooLarge := bytes > m.budget.taskBytes && (x == nil || bytes > x.weight())
		if limited() || tooMany || tooLarge {
			break
		}
		m.note("a task meets a waiting job", x != nil && x.wait != nil)
		m.note("a task meets a child", x != nil && x.parent != nil)
		m.note("a task meets a dead letter", x != nil && x.source != "")
		code := m.handle(q, x, t)
		if code == "busy" {
			break
		}
		if code == errcode.QueueFull && t.Create.Return.GetRerun() {
			m.note("a rerun pauses", true)
			t.Status, t.Error = fsmpb.TaskStatus_PAUSED, &fsmpb.Error{Code: code}
			break
		}
		if (code == errcode.QueueNotFound || code == errcode.Invalid) || t.Create.MustMove && code == errcode.QueueFull {
			t.Error = &fsmpb.Error{Code: code}
		} else if code == errcode.Forbidden {
			t.Error = t.CannotMoveSteps
		}
		if t.Error != nil {
			m.endTask(t, fsmpb.TaskStatus_CANCELLED)
			break
		}
		handled++
		t.Position = number
		if code == errcode.MessageNotFound && t.Create.Return.GetRerun() {
			m.note(errcode.WarnRerunTooLate, true)
			t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnRerunTooLate}), t.Warned+1
		}
		if code != "" {
			t.Skipped++
			continue
		}
		if all := m.takeWarnings(); len(all) > 0 {
			t.Warning, t.Warned = cmp.Or(t.Warning, all[0]), t.Warned+1
		}
		if t.Done++; t.Create.PerSecond > 0 {
			m.rates[t.Id] = m.counted(m.rates[t.Id])
		}
	}
	if limited() || c.Last && handled == len(c.Numbers) {
		m.endTask(t, fsmpb.TaskStatus_DONE)
	}
	return showTask(t)
}

// handle returns or deletes a message for a task, unless the message has left the state of the filter. Otherwise it returns an
// error code.
func (m *model) handle(q *modelQueue, x *modelMessage, t *fsmpb.Task) (code string) {
	c := t.Create
	switch {
	case x == nil || !x.hasState(c.Filter), !slices.Contains(q.peek(c.Filter, t.Set, m.level), x.number):
		return errcode.MessageNotFound
	case c.Filter.ErrorPattern != "" && x.failures[len(x.failures)-1].FailedMs > t.CreatedMs:
		return errcode.MessageNotFound
	case c.Stop == nil && c.Return == nil && m.level >= visibleChangesLevel && x.hasSignalSince(c.Filter.SinceBeforeMs):
		return errcode.MessageNotFound
	case c.Stop != nil && m.resistsStop(q, x):
		t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnCompensationSpared}), t.Warned+1
		return errcode.CompensationsHeld
	case c.Stop != nil:
		return m.stopForTask(q, x, t)
	case c.Return.GetRerun():
		if x.sinceMS > t.CreatedMs {
			return "skipped"
		}
		code = m.rerun(&modelCaller{can: t.Can, queues: m.queues}, q, &fsmpb.Receipt{Number: x.number}).Error.GetCode()
		if code == errcode.Invalid || code == errcode.Forbidden {
			return "skipped"
		}
		return code
	case x.isFinished():
		m.removeEarly(q, x)
		return ""
	case c.Return == nil && m.resistsDelete(x, nil, c.Cancel):
		m.note("a task skips a job with compensations", true)
		t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnCompensationsHeld}), t.Warned+1
		return errcode.CompensationsHeld
	case c.Return == nil && !c.Cancel.GetForce() && x.kept && codec.ContentOf(x.content).Compensates != nil:
		m.note(errcode.WarnCompensationSpared, true)
		t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnCompensationSpared}), t.Warned+1
		return errcode.CompensationsHeld
	case c.Return == nil:
		m.cancel(q, x, c.Cancel, "")
		return ""
	case x.needsForce && !c.Return.Force:
		m.note(errcode.WarnCompensationInDoubt, true)
		t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnCompensationInDoubt}), t.Warned+1
		return errcode.CompensationsHeld
	case (x.wait != nil && !m.extendsWait(x, c) || x.waitsFor != 0 || x.awaitsKey()) && c.Return.Queue == "" && !c.Return.Dead:
		return jobWaits
	}
	if c.MustMove && c.Return.Queue == "" && !c.Return.Dead && !q.canPassTo(m.queues[x.source]) {
		return errcode.QueueNotFound
	}
	if m.isTaken(q, c.Return.Queue, t.CreatedMs) {
		return errcode.QueueNotFound
	}
	if t.CannotMoveSteps != nil && m.bringsSteps(q, x, c.Return.Queue) {
		return errcode.Forbidden
	}
	r := proto.CloneOf(c.Return)
	r.Receipt = &fsmpb.Receipt{Number: x.number}
	var by *modelCaller
	if len(t.Can) > 0 {
		by = &modelCaller{can: t.Can, queues: m.queues}
	}
	m.metRival = false
	returned := m.returnOne(by, q, r)
	if m.metRival {
		t.Warning, t.Warned = cmp.Or(t.Warning, &fsmpb.Warning{Code: errcode.WarnKeyTaken}), t.Warned+1
	}
	if returned.Error.GetCode() == errcode.Forbidden {
		return "skipped"
	}
	m.warnings = returned.Warnings
	return returned.Error.GetCode()
}

// hasSignalSince reports whether an unfinished job has got a signal at a time or later. 0 is no time.
func (x *modelMessage) hasSignalSince(ms int64) bool {
	isNew := func(e *fsmpb.Step) bool { return e.Kind == fsmpb.StepKind_SIGNAL && e.AtMs >= ms }
	return ms != 0 && !x.isFinished() && slices.ContainsFunc(x.entries, isNew)
}

// extendsWait reports whether a task names a wait with a deadline, and has a later one for it.
func (m *model) extendsWait(x *modelMessage, c *fsmpb.CreateTask) bool {
	hasDeadline := !x.isEndless() && x.wait.kind != callEntry
	return c.Filter.GetWaitName() != "" && hasDeadline &&
		m.now+int64(c.Return.GetDelayS())*1000 > max(m.now, x.atMS)
}

// matching returns the messages that a task has not handled, with the lowest number first.
func (m *model) matching(t *fsmpb.Task) (numbers []uint64) {
	q := m.queueOf(store.Due{Owner: t.Queue})
	for _, number := range q.peek(t.Create.Filter, t.Set, m.level) {
		if number > t.Position && number < t.End && (!t.Create.Return.GetOnlyFailed() || q.find(number).isFailure()) {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// wantTasks compares the messages that a leader would find for each running task.
func (m *model) wantTasks(t *rapid.T, f *FSM) {
	running := 0
	for _, task := range m.tasks {
		if task.Status != fsmpb.TaskStatus_RUNNING {
			continue
		}
		running++
		want := m.matching(task)
		if got, count := f.FindMessages(t.Context(), task); fmt.Sprint(got) != fmt.Sprint(want) || count != uint64(len(want)) {
			t.Fatalf("task %v finds %d messages, %v, the model has %v", task, count, got, want)
		}
	}
	if got := len(f.RunningTasks()); got != running {
		t.Fatalf("%d running tasks are published, the model has %d", got, running)
	}
}

// taskCommand starts, continues or changes a task. Low numbers are the most frequent ones.
func (s *speaker) taskCommand(t *rapid.T, queue string) *fsmpb.Command {
	c := &fsmpb.Command{Principal: s.principal(t)}
	var task *fsmpb.Task
	q := s.model.queues[queue]
	if q != nil {
		task = s.model.activeTask(q)
	}
	if task == nil && (q == nil || len(q.messages)+len(q.finished) == 0) && draw(t, "without messages", 0, 9) < 9 {
		return s.queueCommand(t)
	}
	if len(s.model.tasks) > 0 && draw(t, "other task", 0, 19) == 19 {
		task = latest(t, "task", s.model.tasks)
	}
	if task == nil || draw(t, "new task", 0, 19) == 19 {
		c.Op = &fsmpb.Command_CreateTask{CreateTask: s.newTask(t, queue)}
		return c
	}
	switch draw(t, "task command", 0, 12) {
	case 12:
		c.Op = &fsmpb.Command_CancelTask{CancelTask: &fsmpb.CancelTask{Id: task.Id + uint64(draw(t, "after", 0, 1))}}
	case 11:
		c.Op = &fsmpb.Command_UpdateTask{UpdateTask: &fsmpb.UpdateTask{Id: task.Id, Paused: proto.Bool(true)}}
	case 9, 10:
		c.Op = &fsmpb.Command_UpdateTask{UpdateTask: &fsmpb.UpdateTask{
			Id: task.Id, Paused: proto.Bool(false), PerSecond: proto.Uint32(one(t, "rate", []uint32{0, 1, 3})),
		}}
	default:
		return &fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: s.step(t, task)}}
	}
	return c
}

func (s *speaker) newTask(t *rapid.T, queue string) *fsmpb.CreateTask {
	c := &fsmpb.CreateTask{Queue: queue, Filter: &fsmpb.MessageFilter{
		Error: one(t, "because", []string{"", "", "", "time"}), Group: one(t, "of", []string{"", "", "", "g1"}),
	}}
	if c.Filter.Error != "" && s.model.level >= ErrorPatternLevel && s.model.sent%2 == 0 {
		c.Filter.ErrorPattern = "timeout: no answer"
	}
	if state := draw(t, "in", 0, 7); state > 3 {
		c.Filter.State = fsmpb.MessageState(state - 4).Enum()
	}
	if q := s.model.queues[queue]; q != nil && len(q.finished) > 0 && rapid.Bool().Draw(t, "finished") {
		c.Filter.State = fsmpb.MessageState(one(t, "as", []int{8, 4, 5, 6})).Enum()
	}
	if oneIn(t, "only new ones", 5) {
		c.Filter.SentAfterMs = s.now - int64(draw(t, "age", 0, 10_000))
	}
	if rarely(t, "only those that are in their state already", 5) {
		c.Filter.SinceBeforeMs = s.now - int64(draw(t, "for", 0, 10_000))
	}
	if draw(t, "with limits", 0, 2) == 0 {
		c.PerSecond, c.Max = one(t, "rate", []uint32{0, 1, 3}), uint64(draw(t, "max", 0, 5))
	}
	if draw(t, "delete", 0, 2) > 0 {
		c.Return = &fsmpb.MessageReturn{Dead: draw(t, "dead", 0, 5) == 0, Queue: one(t, "to", []string{"", "", "a", "b", "t", "c"})}
		if !c.Return.Dead && rarely(t, "redo", 5) {
			c.Return.Redo = []string{"x"}
		}
		c.Return.OnlyFailed = rarely(t, "only failures", 4)
		c.MustMove = rapid.Bool().Draw(t, "must move")
		if draw(t, "with delay", 0, 3) == 0 {
			c.Return.DelayS = proto.Uint32(uint32(draw(t, "delay", 0, 10)))
		}
	} else {
		c.Cancel = s.cancelOptions(t)
	}
	if rarely(t, "rerun", 4) || c.Filter.GetState() > jobstate.Dead && rarely(t, "rerun finished jobs", 2) {
		c.Return, c.Cancel, c.MustMove = &fsmpb.MessageReturn{Rerun: true}, nil, false
	} else if rarely(t, "stop", 4) {
		c.Stop, c.Cancel, c.MustMove = s.bulkStop(t), nil, false
		if !rarely(t, "stop with a return", 10) {
			c.Return = nil
		}
	}
	return c
}

// step is what a leader would propose now. The commands of the same entry can change the messages before it is applied.
func (s *speaker) step(t *rapid.T, task *fsmpb.Task) *fsmpb.StepTask {
	c := &fsmpb.StepTask{Id: task.Id, After: task.Position, Last: true}
	if s.model.queueOf(store.Due{Owner: task.Queue}) == nil {
		return c
	}
	c.Numbers = s.model.matching(task)
	c.Total = uint64(len(c.Numbers))
	if n := draw(t, "messages for later steps", 0, 10); n > 0 && n <= len(c.Numbers) {
		c.Numbers, c.Last = c.Numbers[:len(c.Numbers)-n], false
	}
	return c
}
