package query

import (
	"context"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// RunningTasks returns the tasks that the leader must continue. Callers must not change them.
func (rd *Reader) RunningTasks() []*fsmpb.Task { return *rd.published.RunningTasks.Load() }

// listTasks lists the tasks of one queue, or of all queues that the caller may look at.
func (v *View) listTasks(by *access.Caller, c *fsmpb.ListTasks) *fsmpb.QueryResult {
	if c.Queue != "" {
		if err := by.Lacks(fsmpb.Verb_LOOK, c.Queue); err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
	}
	out := &fsmpb.TaskList{}
	lower, upper := store.TasksAfter(c.After)
	for _, t := range Records(v, lower, upper, func() *fsmpb.Task { return &fsmpb.Task{} }, -1) {
		if c.Queue != "" && t.Create.Queue != c.Queue || !by.MayOn(fsmpb.Verb_LOOK, t.Create.Queue, t.SelfRegistered) {
			continue
		}
		if out.More = len(out.Tasks) == int(c.Limit); out.More {
			break
		}
		out.Tasks = append(out.Tasks, t)
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Tasks{Tasks: out}}
}

// maxFound is the number of messages that FindMessages returns.
const maxFound = 100_000

// found collects the lowest numbers of the messages that a task has not handled yet.
type found struct {
	page    page // for the filter
	task    *fsmpb.Task
	numbers []uint64
	highest uint64 // messages with higher numbers are only counted
	count   uint64
}

// FindMessages returns the next messages of a task in the order of their numbers, and how many there
// are. The count is exact for the first step only. Unless all of them are returned, call it again later.
// It reads a snapshot, which can take minutes if the filter needs the contents. It stops when ctx ends.
func (rd *Reader) FindMessages(ctx context.Context, t *fsmpb.Task) (numbers []uint64, count uint64) {
	v := rd.View()
	defer v.Close()
	w := &found{page: page{v: v, queue: &fsmpb.Queue{Id: t.Queue}, query: &fsmpb.PeekMessages{Filter: t.Create.Filter}}, task: t, highest: t.End - 1}
	w.page.set, w.page.traces = t.Set, tracesOf(t.Create.Filter)
	w.page.discards, w.page.onlyFailed = Discards(t), t.Create.Return.GetOnlyFailed()
	for _, list := range listsOf(t.Create.Filter) {
		lower, upper := w.page.bounds(list)
		v.Scan(lower, upper, func(key, value []byte) bool {
			if w.page.isListed(list, value) {
				w.add(jobstate.NumberIn(list, key, value))
			}
			return ctx.Err() == nil
		})
	}
	w.keepLowest()
	return w.numbers, w.count
}

// Discards reports whether a task deletes or stops its messages, or makes them dead.
func Discards(t *fsmpb.Task) bool { return t.Create.Return == nil || t.Create.Return.Dead }

func (w *found) add(number uint64) {
	counted := w.task.Total > 0
	if number <= w.task.Position || number >= w.task.End || counted && number > w.highest || !w.page.selects(number) {
		return
	}
	w.count++
	if number > w.highest {
		return
	}
	if w.numbers = append(w.numbers, number); len(w.numbers) == 2*maxFound {
		w.keepLowest()
	}
}

// selects reports whether an existing message matches all conditions but the state. It reads only what
// these conditions need.
func (p *page) selects(number uint64) bool {
	f := p.query.Filter
	if f.Worker != "" || f.Group != "" || f.Set != "" || f.Error != "" || f.ErrorPattern != "" || f.MinAttempts > 0 || f.OpenIn != 0 || f.WaitName != "" || LimitsSince(f) || p.onlyFailed {
		if _, _, ok := p.attempted(number); !ok {
			return false
		}
	}
	if !readsContent(f) && f.SentBeforeMs == 0 && f.SentAfterMs == 0 && f.Set == "" && f.OpenIn == 0 {
		return true
	}
	return p.content(number) != nil
}

func (w *found) keepLowest() {
	slices.Sort(w.numbers)
	if len(w.numbers) > maxFound {
		w.numbers = w.numbers[:maxFound]
		w.highest = w.numbers[maxFound-1]
	}
}
