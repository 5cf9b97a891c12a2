package sqs

import (
	"context"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const maxMovesPerSecond = 500

func resourceNotFound(message string) *Error {
	return &Error{Type: "ResourceNotFoundException", Status: 404, Message: message}
}

type startMoveInput struct {
	Source      string  `json:"SourceArn"`
	Destination string  `json:"DestinationArn"`
	PerSecond   integer `json:"MaxNumberOfMessagesPerSecond"`
}

type startMoveOutput struct {
	Handle string `json:"TaskHandle"`
}

// startMessageMoveTask moves the ready messages of a dead-letter queue. Without a destination, each one returns to the queue in
// which it died.
func startMessageMoveTask(ctx context.Context, c *call, in *startMoveInput) (any, error) {
	if in.Source == "" {
		return nil, missingParameter("SourceArn")
	}
	perSecond, err := in.PerSecond.between("MaxNumberOfMessagesPerSecond", 1, maxMovesPerSecond, 0, "Must be between 1 and 500, if provided.")
	if err != nil {
		return nil, err
	}
	source := queueOfARN(in.Source)
	if _, err := c.read(ctx, source); err != nil {
		if errcode.Has(err, errcode.QueueNotFound) {
			return nil, resourceNotFound("The resource that you specified for the SourceArn parameter doesn't exist.")
		}
		return nil, err
	}
	sources, _, err := c.list(ctx, pageInput{}, &fsmpb.ListQueues{DeadLetterQueue: source})
	if err != nil {
		return nil, err
	}
	if len(sources) == 0 {
		return nil, invalidParameter("Source queue must be configured as a Dead Letter Queue.")
	}
	result, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: &fsmpb.CreateTask{
		Queue: source, Filter: &fsmpb.MessageFilter{State: fsmpb.MessageState_READY.Enum()},
		Return: &fsmpb.MessageReturn{Queue: queueOfARN(in.Destination)}, PerSecond: uint32(perSecond), MustMove: true,
	}}})
	switch {
	case errcode.Has(err, errcode.TaskRunning):
		return nil, invalidParameter("There is already a task running. Only one active task is allowed for a source queue arn at a given time.")
	case isOtherOrder(err):
		return nil, invalidParameter("The source queue and destination queue must be of the same queue type.")
	case err != nil && in.Destination != "" && errcode.Has(err, errcode.QueueNotFound):
		return nil, resourceNotFound("The resource that you specified for the DestinationArn parameter doesn't exist.")
	case err != nil:
		return nil, err
	}
	return startMoveOutput{taskHandle(result.GetTask())}, nil
}

func isOtherOrder(err error) bool {
	e, ok := errors.AsType[*errcode.Error](err)
	return ok && e.Code == errcode.OtherOrder
}

// taskHandle returns the handle of a task.
func taskHandle(t *fsmpb.Task) string {
	return base64.StdEncoding.EncodeToString([]byte(strconv.FormatUint(t.GetId(), 10) + ":" + t.GetCreate().GetQueue()))
}

func taskOf(handle string) (id uint64, ok bool) {
	b, err := base64.StdEncoding.DecodeString(handle)
	if err != nil {
		return 0, false
	}
	text, _, _ := strings.Cut(string(b), ":")
	id, err = strconv.ParseUint(text, 10, 64)
	return id, err == nil
}

type cancelMoveInput struct {
	Handle string `json:"TaskHandle"`
}

type cancelMoveOutput struct {
	Moved uint64 `json:"ApproximateNumberOfMessagesMoved"`
}

func cancelMessageMoveTask(ctx context.Context, c *call, in *cancelMoveInput) (any, error) {
	if in.Handle == "" {
		return nil, missingParameter("TaskHandle")
	}
	id, ok := taskOf(in.Handle)
	if !ok {
		return nil, invalidParameter("Value for parameter TaskHandle is invalid.")
	}
	result, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CancelTask{CancelTask: &fsmpb.CancelTask{Id: id}}})
	if errcode.Has(err, errcode.TaskNotFound) {
		return nil, resourceNotFound("Task does not exist.")
	}
	return cancelMoveOutput{result.GetTask().GetDone()}, err
}

type listMovesInput struct {
	Source string  `json:"SourceArn"`
	Max    integer `json:"MaxResults"`
}

type listMovesOutput struct {
	Results []moveTask `json:"Results,omitempty" flat:"ListMessageMoveTasksResultEntry"`
}

type moveTask struct {
	Handle      string `json:"TaskHandle,omitzero"` // only while it runs
	Status      string `json:"Status"`
	Source      string `json:"SourceArn"`
	Destination string `json:"DestinationArn,omitzero"`
	PerSecond   uint32 `json:"MaxNumberOfMessagesPerSecond,omitzero"`
	Moved       uint64 `json:"ApproximateNumberOfMessagesMoved"`
	ToMove      uint64 `json:"ApproximateNumberOfMessagesToMove"`
	Reason      string `json:"FailureReason,omitzero"`
	Started     int64  `json:"StartedTimestamp"` // milliseconds since 1970
}

// listMessageMoveTasks lists the latest tasks of a queue, from newest to oldest.
func listMessageMoveTasks(ctx context.Context, c *call, in *listMovesInput) (any, error) {
	if in.Source == "" {
		return nil, missingParameter("SourceArn")
	}
	most, err := in.Max.between("MaxResults", 1, 10, 1, "Must be between 1 and 10, if provided.")
	if err != nil {
		return nil, err
	}
	queue := queueOfARN(in.Source)
	if _, err := c.read(ctx, queue); err != nil {
		if errcode.Has(err, errcode.QueueNotFound) {
			return nil, resourceNotFound("The resource that you specified for the SourceArn parameter doesn't exist.")
		}
		return nil, err
	}
	result, err := c.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListTasks{ListTasks: &fsmpb.ListTasks{Queue: queue, Limit: limits.MaxTasks}}})
	if err != nil {
		return nil, err
	}
	out, tasks := &listMovesOutput{}, result.GetTasks().GetTasks()
	for i := len(tasks) - 1; i >= 0 && len(out.Results) < int(most); i-- {
		if tasks[i].GetCreate().GetReturn() != nil { // others delete messages
			out.Results = append(out.Results, c.moveTask(tasks[i]))
		}
	}
	return out, nil
}

func (c *call) moveTask(t *fsmpb.Task) moveTask {
	statuses := map[fsmpb.TaskStatus]string{
		fsmpb.TaskStatus_RUNNING: "RUNNING", fsmpb.TaskStatus_PAUSED: "RUNNING", fsmpb.TaskStatus_DONE: "COMPLETED", fsmpb.TaskStatus_CANCELLED: "CANCELLED",
	}
	out := moveTask{
		Status: statuses[t.GetStatus()], Source: c.arn(t.GetCreate().GetQueue()), PerSecond: t.GetCreate().GetPerSecond(),
		Moved: t.GetDone(), ToMove: t.GetTotal(), Started: t.GetCreatedMs(),
	}
	if t.GetError() != nil {
		out.Status, out.Reason = "FAILED", c.failureReason(t.GetError())
	}
	if out.Status == "RUNNING" {
		out.Handle = taskHandle(t)
	}
	if to := t.GetCreate().GetReturn().GetQueue(); to != "" {
		out.Destination = c.arn(to)
	}
	return out
}

// failureReason returns why a task has failed. SQS reports the code of an error.
func (c *call) failureReason(e *fsmpb.Error) string {
	if e.GetCode() == errcode.NoSource {
		return "CouldNotDetermineMessageSource"
	}
	return rejection(e, c).code()
}
