package fsm

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// This file stores, loads and lists the records of tasks.

// taskOf returns the task of a queue that has not ended, or nil.
func (s *state) taskOf(q *queue) *fsmpb.Task {
	for _, t := range s.tasks {
		if t.Queue == q.Rec.Id && !queuestate.TaskEnded(t) {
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
	s.Batch.Set(store.TaskKey(t.Id), s.Encode(t))
}

func (s *state) dropTask(id uint64) {
	i, _ := s.taskIndex(id)
	s.tasks = slices.Delete(s.tasks, i, i+1)
	s.Batch.Delete(store.TaskKey(id))
}

func (s *state) loadTasks(r txn.Scanner) (err error) {
	s.tasksChanged = true
	lower, upper := store.TasksAfter(0)
	r.Scan(lower, upper, func(key, value []byte) bool {
		t := &fsmpb.Task{}
		if err = codec.Decode(value, t); err != nil {
			err = fmt.Errorf("task record %q: %w", key, err)
			return false
		}
		s.tasks = append(s.tasks, t)
		s.needs.AddTask(t, 1)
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
	f.published.Running.Store(&running)
}
