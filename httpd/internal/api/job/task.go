package job

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// StartedTask is the response to a request that starts a task. Its status is 202.
type StartedTask struct {
	ID string `json:"TaskId"`
}

func (h *Handlers) startTask(ctx context.Context, r *api.Request, task *fsmpb.CreateTask) (any, error) {
	task.Queue = r.Queue
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: task}})
	if err != nil {
		return nil, err
	}
	return StartedTask{api.FormatID(result.GetTask().GetId())}, nil
}

// startReturns starts a task that returns messages.
func (h *Handlers) startReturns(ctx context.Context, r *api.Request, task *fsmpb.CreateTask, m *wire.MessageReturn) (any, error) {
	if m.Error != "" {
		return nil, apierror.Invalid("Error", "not be given with Filter, because only the consumer of a message can fail an attempt. Filter.Error selects messages by their error")
	}
	switch state := task.Filter.GetState(); {
	case state > fsmpb.MessageState_DEAD && !m.Rerun:
		return nil, apierror.Invalid("Filter.State", "not be %s, because finished jobs cannot be returned. "+
			`To run them again from the beginning, add Rerun, or use "fastqueue rerun"`, wire.StateName(state))
	case m.Rerun && (state <= fsmpb.MessageState_DEAD || state == fsmpb.MessageState_FINISHED):
		return nil, apierror.Invalid("Filter.State", "be done, cancelled or expired with Rerun. "+
			"Choose one, so that jobs which somebody has cancelled do not run by accident")
	}
	var err error
	if task.Return, err = m.Options(func(name string) string { return name }, h.Node); err != nil {
		return nil, err
	}
	return h.startTask(ctx, r, task)
}

// TaskView is the JSON of a task.
type TaskView struct {
	ID        string          `json:"id"`
	Queue     string          `json:"queue"`
	Action    string          `json:"action"` // return, rerun, stop or delete
	Status    string          `json:"status"`
	PerSecond uint32          `json:"per_second"` // 0: no limit
	Total     uint64          `json:"total"`
	Done      uint64          `json:"done"`
	Skipped   uint64          `json:"skipped"`
	Filter    filterView      `json:"filter"`
	Created   wire.Timestamp  `json:"created"`
	CreatedBy string          `json:"created_by"`
	Ended     *wire.Timestamp `json:"ended"`           // null: it has not ended
	Error     string          `json:"error,omitempty"` // why the cluster has cancelled or paused it

	Warning string `json:"first_warning,omitempty"`
	Warned  uint64 `json:"warned,omitzero"` // messages with a warning
}

// filterView is the JSON of a filter in a response.
type filterView struct {
	State       string          `json:"State,omitempty"`
	Group       string          `json:"MessageGroupId,omitempty"`
	Worker      string          `json:"Worker,omitempty"`
	Error       string          `json:"Error,omitempty"`
	Attributes  wire.Attributes `json:"Attributes,omitempty"`
	Text        string          `json:"Text,omitempty"`
	MinAttempts uint32          `json:"MinAttempts,omitzero"`
	SentBefore  *wire.Timestamp `json:"SentBefore,omitempty"`
	SentAfter   *wire.Timestamp `json:"SentAfter,omitempty"`
	Set         string          `json:"Set,omitempty"`
	WaitName    string          `json:"WaitName,omitempty"`
	SinceBefore *wire.Timestamp `json:"SinceBefore,omitempty"`
	SinceAfter  *wire.Timestamp `json:"SinceAfter,omitempty"`
	MoreTexts   []string        `json:"MoreTexts,omitempty"`
	Pattern     string          `json:"ErrorPattern,omitempty"`
}

func viewOfTask(t *fsmpb.Task) TaskView {
	action := "delete"
	if t.GetCreate().GetReturn().GetRerun() {
		action = "rerun"
	} else if t.GetCreate().GetReturn() != nil {
		action = "return"
	} else if t.GetCreate().GetStop() != nil {
		action = "stop"
	}
	f := t.GetCreate().GetFilter()
	filter := filterView{
		State: wire.AnyState, Group: f.GetGroup(), Worker: f.GetWorker(), Error: f.GetError(), Attributes: f.GetAttributes(), Text: f.GetText(),
		MinAttempts: f.GetMinAttempts(), SentBefore: wire.TimestampOrNull(f.GetSentBeforeMs()), Set: f.GetSet(),
		SentAfter: wire.TimestampOrNull(f.GetSentAfterMs()), WaitName: f.GetWaitName(), MoreTexts: f.GetMoreTexts(),
		SinceBefore: wire.TimestampOrNull(f.GetSinceBeforeMs()), SinceAfter: wire.TimestampOrNull(f.GetSinceAfterMs()),
		Pattern: f.GetErrorPattern(),
	}
	if f != nil && f.State != nil {
		filter.State = wire.StateName(f.GetState())
	}
	_, reason := apierror.ExplainRejection(errcode.Of(t.GetError()))
	return TaskView{
		ID: api.FormatID(t.GetId()), Queue: t.GetCreate().GetQueue(), Action: action, Status: strings.ToLower(t.GetStatus().String()),
		PerSecond: t.GetCreate().GetPerSecond(), Total: t.GetTotal(), Done: t.GetDone(), Skipped: t.GetSkipped(), Filter: filter,
		Created: wire.TimestampOf(t.GetCreatedMs()), CreatedBy: t.GetCreatedBy(), Ended: wire.TimestampOrNull(t.GetEndedMs()), Error: reason,
		Warning: wire.WarningOf(t.GetWarning()).Detail, Warned: t.GetWarned(),
	}
}

// TaskList is the response to GET /v1/tasks.
type TaskList struct {
	Tasks []TaskView `json:"tasks"`
}

// ListTasks answers GET /v1/tasks.
func (h *Handlers) ListTasks(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r, "queue")
	if err != nil {
		return nil, err
	}
	if _, ok := api.ParseID(at.After); !ok && at.After != "" {
		return nil, apierror.Invalid("after", "be the id that ended the page before, a whole number")
	}
	tasks, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.Task, bool, error) {
		id, _ := api.ParseID(after)
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListTasks{ListTasks: &fsmpb.ListTasks{After: id, Limit: limit, Queue: p.Get("queue")}}})
		return result.GetTasks().GetTasks(), result.GetTasks().GetMore(), err
	}, func(t *fsmpb.Task) string { return api.FormatID(t.GetId()) })
	if err != nil {
		return nil, err
	}
	out := TaskList{Tasks: make([]TaskView, 0, len(tasks))}
	for _, t := range tasks {
		out.Tasks = append(out.Tasks, viewOfTask(t))
	}
	return api.PageOf(r, p, out, next), nil
}

// TaskChange is the JSON of PATCH /v1/tasks/{id}.
type TaskChange struct {
	Paused    *bool          `json:"paused"`
	PerSecond decode.Integer `json:"per_second"`
}

// UpdateTask answers PATCH /v1/tasks/{id}.
func (h *Handlers) UpdateTask(ctx context.Context, r *api.Request) (any, error) {
	var in TaskChange
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	rate, err := in.PerSecond.Between("per_second", 0, wire.MaxTaskRate, 0)
	if err != nil {
		return nil, err
	}
	id, ok := api.ParseID(r.Param("id"))
	if !ok {
		return nil, &errcode.Error{Code: errcode.TaskNotFound}
	}
	update := &fsmpb.UpdateTask{Id: id, Paused: in.Paused}
	if in.PerSecond.Given {
		update.PerSecond = proto.Uint32(uint32(rate))
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateTask{UpdateTask: update}})
	if err != nil {
		return nil, err
	}
	return viewOfTask(result.GetTask()), nil
}

// CancelTask answers DELETE /v1/tasks/{id}.
func (h *Handlers) CancelTask(ctx context.Context, r *api.Request) (any, error) {
	id, ok := api.ParseID(r.Param("id"))
	if !ok {
		return nil, &errcode.Error{Code: errcode.TaskNotFound}
	}
	_, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CancelTask{CancelTask: &fsmpb.CancelTask{Id: id}}})
	return nil, err
}
