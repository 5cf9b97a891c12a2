package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	longestTaskDelay = 500 * time.Millisecond // other workers receive some of the messages first
	taskPause        = 50 * time.Millisecond  // between looks at the progress
	slowestTask      = 20                     // messages in each second
)

// labelled returns the attributes of the messages with a label.
func labelled(label string) map[string]client.Attribute {
	return map[string]client.Attribute{"label": client.StringAttribute(label)}
}

// runTask sends messages, and lets a task return, move or delete them while other workers use them.
func (w *worker) runTask(ctx context.Context) {
	t := &history.Task{Queue: mortalQueue, Label: fmt.Sprintf("task %d", w.bodies.Add(1))}
	w.sendLabelled(ctx, t.Queue, w.batchSize(), t.Label)
	nodes.Pause(ctx, w.upTo(longestTaskDelay))
	filter, o := client.Filter{Attributes: labelled(t.Label)}, client.TaskOptions{}
	if w.random.IntN(2) == 0 {
		o.PerSecond = slowestTask + w.random.IntN(1_000)
	}
	start := w.api.ReturnAll
	switch w.random.IntN(3) {
	case 0:
		t.Delete, start = true, w.api.DeleteAll
	case 1:
		t.To, o.Queue = lettersQueue, lettersQueue
	}
	var task client.Task
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		task, err = start(ctx, t.Queue, filter, o)
		return err
	})
	t.Start = span.Start
	t.Outcome, _ = w.outcomeOf("start task", err, expected{client.CodeTaskRunning: true})
	if t.Outcome == history.OK && w.watch(ctx, task.ID) {
		t.End = time.Now()
	}
	w.history.AddTask(t)
}

// watch changes a task at random until it has ended. It returns false if the load stops before.
func (w *worker) watch(ctx context.Context, id string) (ended bool) {
	for ctx.Err() == nil {
		paused, rate := w.random.IntN(4) == 0, slowestTask+w.random.IntN(1_000)
		update := client.TaskUpdate{Paused: &paused}
		if w.random.IntN(4) == 0 {
			update.PerSecond = &rate
		}
		_, err := w.request(ctx, func(ctx context.Context) error {
			if w.random.IntN(50) == 0 {
				return w.api.CancelTask(ctx, id)
			}
			_, err := w.api.UpdateTask(ctx, id, update)
			return err
		})
		if _, code := w.outcomeOf("change task", err, expected{client.CodeTaskEnded: true}); code == client.CodeTaskEnded {
			return true
		}
		nodes.Pause(ctx, taskPause)
	}
	return false
}

// endTasks cancels the tasks that have not ended, and records the final progress of all. A restored
// cluster has only copies of them.
func (l *Load) endTasks(ctx context.Context, api *client.Client) error {
	for t, err := range api.Tasks(ctx, "") {
		if err != nil {
			return err
		}
		if t.Ended == nil {
			if err := api.CancelTask(ctx, t.ID); err != nil {
				return err
			}
			return fmt.Errorf("task %s was %s", t.ID, t.Status)
		}
		if api != l.allNodes {
			continue
		}
		l.history.EndTask(t.Filter.Attributes["label"].StringValue, t.Status == client.TaskDone, int(t.Done), int(t.Skipped))
	}
	return nil
}
