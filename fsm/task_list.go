package fsm

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// This file stores, loads and lists the records of tasks.

// taskOf returns the task of a queue that has not ended, or nil.
func (s *state) taskOf(q *queue) *fsmpb.Task {
	for _, t := range s.tasks {
		if t.Queue == q.rec.Id && !ended(t) {
			return t
		}
	}
	return nil
}

func (s *state) taskIndex(id uint64) (int, bool) {
	return slices.BinarySearchFunc(s.tasks, id, func(t *fsmpb.Task, id uint64) int {
		if t.Id < id {
			return -1
		}
		return int(min(t.Id-id, 1))
	})
}

// task returns a copy of a task that the caller may change and save, or nil. Other goroutines read the
// tasks in s.tasks.
func (s *state) task(id uint64) *fsmpb.Task {
	if i, ok := s.taskIndex(id); ok {
		return proto.CloneOf(s.tasks[i])
	}
	return nil
}

func (s *state) saveTask(t *fsmpb.Task) {
	i, _ := s.taskIndex(t.Id)
	s.tasks[i], s.tasksChanged = t, true
	s.batch.Set(store.TaskKey(t.Id), s.encode(t))
}

func (s *state) dropTask(id uint64) {
	i, _ := s.taskIndex(id)
	s.tasks = slices.Delete(s.tasks, i, i+1)
	s.batch.Delete(store.TaskKey(id))
}

func (s *state) loadTasks(r scanner) (err error) {
	s.tasksChanged = true
	lower, upper := store.TasksAfter(0)
	r.Scan(lower, upper, func(key, value []byte) bool {
		t := &fsmpb.Task{}
		if err = decode(value, t); err != nil {
			err = fmt.Errorf("task record %q: %w", key, err)
			return false
		}
		s.tasks = append(s.tasks, t)
		s.needs.addTask(t, 1)
		return true
	})
	return err
}

// publishTasks publishes the running tasks if a batch has changed any task.
func (f *FSM) publishTasks() {
	if !f.state.tasksChanged {
		return
	}
	f.state.tasksChanged = false
	running := slices.DeleteFunc(slices.Clone(f.state.tasks), func(t *fsmpb.Task) bool { return t.Status != fsmpb.TaskStatus_RUNNING })
	f.shared.running.Store(&running)
}

// RunningTasks returns the tasks that the leader must continue. Callers must not change them.
func (f *reader) RunningTasks() []*fsmpb.Task { return *f.shared.running.Load() }

// listTasks lists the tasks of one queue, or of all queues that the caller may look at.
func (v *View) listTasks(by *caller, c *fsmpb.ListTasks) *fsmpb.QueryResult {
	if c.Queue != "" {
		if err := by.lacks(fsmpb.Verb_LOOK, c.Queue); err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
	}
	out := &fsmpb.TaskList{}
	lower, upper := store.TasksAfter(c.After)
	for _, t := range list(v, lower, upper, func() *fsmpb.Task { return &fsmpb.Task{} }, -1) {
		if c.Queue != "" && t.Create.Queue != c.Queue || !by.mayOn(fsmpb.Verb_LOOK, t.Create.Queue, t.SelfRegistered) {
			continue
		}
		if out.More = len(out.Tasks) == int(c.Limit); out.More {
			break
		}
		out.Tasks = append(out.Tasks, t)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Tasks{Tasks: out}}
}
