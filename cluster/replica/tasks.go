package replica

import (
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// tasks holds the tasks that this leader carries out. Each has a goroutine while it runs. The state
// machine stores the progress, so the goroutine can end at any time.
type tasks struct {
	mu    sync.Mutex
	known map[uint64]*taskProgress // by ID, for tasks with a goroutine
	turn  chan struct{}            // holds a token during a search or a step, so that tasks take turns
}

// taskProgress is the position of a task, and since when it has been there.
type taskProgress struct {
	position uint64
	since    time.Time
}

// startTasks starts the goroutines of running tasks. It runs after every entry.
func (l *Leadership) startTasks() {
	if len(l.r.fsm.RunningTasks()) == 0 {
		return
	}
	l.tasks.mu.Lock()
	defer l.tasks.mu.Unlock()
	for _, t := range l.r.fsm.RunningTasks() {
		if l.tasks.known[t.Id] == nil {
			l.tasks.known[t.Id] = &taskProgress{t.Position, time.Now()}
			go l.runTask(t.Id)
		}
	}
}

// runningTask returns the progress of a task. If the task no longer runs, it returns nil, and
// startTasks may start another goroutine for it.
func (l *Leadership) runningTask(id uint64) *fsmpb.Task {
	l.tasks.mu.Lock()
	defer l.tasks.mu.Unlock()
	for _, t := range l.r.fsm.RunningTasks() {
		if t.Id == id {
			if p := l.tasks.known[id]; p.position != t.Position {
				*p = taskProgress{t.Position, time.Now()}
			}
			return t
		}
	}
	delete(l.tasks.known, id)
	return nil
}

// TasksWithoutProgress returns how long the running task of each queue has made no progress.
func (l *Leadership) TasksWithoutProgress() map[string]time.Duration {
	l.tasks.mu.Lock()
	defer l.tasks.mu.Unlock()
	idle := map[string]time.Duration{}
	for _, t := range l.r.fsm.RunningTasks() {
		if p := l.tasks.known[t.Id]; p != nil {
			idle[t.Create.Queue] = time.Since(p.since)
		}
	}
	return idle
}

// runTask finds the messages of a task and proposes steps until the task ends or is paused.
func (l *Leadership) runTask(id uint64) {
	s := &taskSearch{}
	for t := l.runningTask(id); t != nil; t = l.runningTask(id) {
		pause := l.untilQuota(t)
		lacksSpace := t.Create.GetReturn() != nil && l.disksFull() // a move stores a copy before the original is freed
		if rejects := l.r.config.RejectsSends; t.Create.GetReturn().GetRerun() && rejects != nil {
			lacksSpace = rejects()
		}
		if pause == 0 && (lacksSpace || !l.stepTask(t, s)) {
			pause = retryPause
		}
		select {
		case <-l.ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// untilQuota returns how long a task must wait for its rate. Rates count by the time of the entries.
func (l *Leadership) untilQuota(t *fsmpb.Task) time.Duration {
	now := l.clock.stamp()
	_, until := fsm.TaskQuota(t, now)
	return time.Duration(max(0, until-now)) * time.Millisecond
}

// taskSearch holds messages that a task will handle.
type taskSearch struct {
	numbers []uint64
	count   uint64 // found by the last search
	all     bool   // numbers has all of them
}

// stepTask proposes the next step of a task. It returns false if the step was not applied.
func (l *Leadership) stepTask(t *fsmpb.Task, s *taskSearch) bool {
	select {
	case l.tasks.turn <- struct{}{}:
		defer func() { <-l.tasks.turn }()
	case <-l.ctx.Done():
		return false
	}
	next, found := slices.BinarySearch(s.numbers, t.Position)
	if found {
		next++
	}
	s.numbers = s.numbers[next:]
	if len(s.numbers) == 0 && !s.all {
		s.numbers, s.count = l.r.fsm.FindMessages(l.ctx, t)
		s.all = uint64(len(s.numbers)) == s.count
	}
	quota, _ := fsm.TaskQuota(t, l.clock.stamp())
	n := min(len(s.numbers), quota)
	step := &fsmpb.StepTask{Id: t.Id, After: t.Position, Numbers: s.numbers[:n], Last: s.all && n == len(s.numbers), Total: s.count}
	if l.ctx.Err() != nil { // the search may be incomplete
		return false
	}
	result, err := l.apply(&fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: step}})
	if after := result.GetTask(); after != nil {
		l.r.config.Metrics.taskHandled(t, after)
	}
	return err == nil
}
