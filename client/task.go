package client

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// TaskOptions are the options of ReturnAll and DeleteAll. DeleteAll uses only PerSecond, Max,
// Force and KeepSignals.
type TaskOptions struct {
	PerSecond int // messages in each second; 0: no limit
	Max       int // number of messages, beginning with the oldest ones; 0: all

	Delay time.Duration // time until the messages are ready, in whole seconds; 0: at once
	Dead  bool          // the messages become dead instead of ready
	Queue string        // move the messages to this queue; empty: as in Return

	OnlyFailed  bool      // ReturnAll selects only failures, as in ReturnOptions
	Force       bool      // as in ReturnOptions and CancelOptions
	KeepSignals bool      // as in ReturnOptions and CancelOptions
	RedoCalls   *[]string // as in ReturnOptions
}

// Task returns, stops or deletes all messages of a queue that match a filter.
type Task struct {
	ID        string     `json:"id"`
	Queue     string     `json:"queue"`
	Action    string     `json:"action"` // return, rerun, stop or delete
	Status    TaskStatus `json:"status"`
	PerSecond int        `json:"per_second"` // 0: no limit
	Total     int64      `json:"total"`      // messages that matched when the task began
	Done      int64      `json:"done"`
	Skipped   int64      `json:"skipped"` // deleted, changed or could not move before their turn
	Filter    Filter     `json:"filter"`
	Created   time.Time  `json:"created"`
	CreatedBy string     `json:"created_by"`
	Ended     *time.Time `json:"ended"`           // nil: it has not ended
	Error     string     `json:"error,omitempty"` // why the cluster has cancelled or paused it, such as a deleted queue

	Warning string `json:"first_warning,omitempty"` // the Detail of the first Warning
	Warned  int64  `json:"warned,omitzero"`         // messages with a warning
}

// TaskStatus is the status of a task.
type TaskStatus string

// The statuses of a task.
const (
	TaskRunning   TaskStatus = "running"
	TaskPaused    TaskStatus = "paused"
	TaskDone      TaskStatus = "done"
	TaskCancelled TaskStatus = "cancelled"
)

// TaskUpdate changes the fields of a task that are not nil.
type TaskUpdate struct {
	Paused    *bool `json:"paused,omitempty"`     // false resumes the task; nil: no change
	PerSecond *int  `json:"per_second,omitempty"` // messages in each second; 0: no limit; nil: no change
}

// taskRequest is the JSON of ReturnMessage, StopMessage and DeleteMessage with a filter.
type taskRequest struct {
	Action    string `json:"Action"`
	Filter    Filter `json:"Filter"`
	PerSecond int    `json:"PerSecond,omitzero"`
	Max       int    `json:"MaxNumberOfMessages,omitzero"`
	Delay     int64  `json:"DelaySeconds,omitzero"`
	Dead      bool   `json:"Dead,omitzero"`
	Queue     string `json:"Queue,omitzero"`

	Redo        []string  `json:"Redo,omitempty"`
	RedoCalls   *[]string `json:"RedoCalls,omitzero"`
	Force       bool      `json:"Force,omitzero"`
	KeepSignals bool      `json:"KeepSignals,omitzero"`
	Rerun       bool      `json:"Rerun,omitzero"`
	OnlyFailed  bool      `json:"OnlyFailed,omitzero"`

	Reason       string `json:"Reason,omitzero"`
	BeforeCommit bool   `json:"BeforeCommit,omitzero"`
}

// ReturnAll starts a task that returns all messages that match a filter, as Return does by their IDs.
// The cluster continues it even if a node fails. Use Tasks to see its progress.
func (c *Client) ReturnAll(ctx context.Context, queue string, f Filter, o TaskOptions) (Task, error) {
	return c.startTask(ctx, queue, "return", returnTask(f, o))
}

func returnTask(f Filter, o TaskOptions) taskRequest {
	return taskRequest{
		Action: "ReturnMessage", Filter: f, PerSecond: o.PerSecond, Max: o.Max, Delay: seconds(o.Delay), Dead: o.Dead, Queue: o.Queue,
		KeepSignals: o.KeepSignals, RedoCalls: o.RedoCalls, OnlyFailed: o.OnlyFailed, Force: o.Force,
	}
}

// DeleteAll starts a task that deletes all messages that match a filter.
func (c *Client) DeleteAll(ctx context.Context, queue string, f Filter, o TaskOptions) (Task, error) {
	return c.startTask(ctx, queue, "delete", taskRequest{
		Action: "DeleteMessage", Filter: f, PerSecond: o.PerSecond, Max: o.Max,
		Force: o.Force, KeepSignals: o.KeepSignals,
	})
}

func (c *Client) startTask(ctx context.Context, queue, action string, in taskRequest) (Task, error) {
	in.Filter.State = cmp.Or(in.Filter.State, AnyState)
	var out struct {
		ID string `json:"TaskId"`
	}
	err := c.do(ctx, call{method: http.MethodPost, path: "/queue/" + url.PathEscape(queue), in: in, out: &out})
	return Task{ID: out.ID, Queue: queue, Action: action, Status: TaskRunning, PerSecond: in.PerSecond, Filter: in.Filter}, err
}

// Tasks returns the tasks of a queue, or of all queues if the name is empty. Tasks that have ended are
// listed for 7 days. It ends after an error.
func (c *Client) Tasks(ctx context.Context, queue string) iter.Seq2[Task, error] {
	var query url.Values
	if queue != "" {
		query = url.Values{"queue": {queue}}
	}
	return apicall.Pages(ctx, sender{c}, "/tasks", query, func(p *struct {
		Tasks []Task `json:"tasks"`
	}) []Task {
		return p.Tasks
	}, func(t Task) string { return t.ID })
}

// UpdateTask pauses or resumes a task, or changes its rate.
func (c *Client) UpdateTask(ctx context.Context, id string, u TaskUpdate) (Task, error) {
	var t Task
	err := c.do(ctx, call{method: http.MethodPatch, path: "/tasks/" + url.PathEscape(id), in: u, out: &t, repeatable: true})
	return t, err
}

// CancelTask ends a task. The remaining messages stay as they are.
func (c *Client) CancelTask(ctx context.Context, id string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: "/tasks/" + url.PathEscape(id), repeatable: true})
}
