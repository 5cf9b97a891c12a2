package wire

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// StopFields are the fields of a stop, in a request and on a stream.
type StopFields struct {
	ID     string          `json:"MessageId"`
	Key    string          `json:"MessageDeduplicationId"`
	Group  string          `json:"MessageGroupId"` // of the key, if keys belong to groups
	Reason decode.FreeText `json:"Reason"`
	Force  bool            `json:"Force"` // the commit of the dead job had no effect

	BeforeCommit bool   `json:"BeforeCommit"` // reject the stop if it comes too late for a rollback
	Version      string `json:"IfVersion"`
}

// StopRequest is the JSON of StopMessage.
type StopRequest struct {
	Action string `json:"Action"`
	StopFields
	selection
}

// StopTask returns the task that the request starts, or nil if it names one job instead.
func (in *StopRequest) StopTask() (*fsmpb.CreateTask, error) {
	if in.Filter == nil && !in.Rate.Given && !in.Max.Given {
		return nil, nil
	}
	task, err := in.Task(MessageName{MessageID: in.ID, Key: in.Key, Group: in.Group, Version: in.Version})
	switch {
	case err != nil:
		return nil, err
	case in.Force:
		return nil, apierror.Invalid("Force", "not be given with Filter, because you must check the commit of each job")
	case task.Filter.GetState() > fsmpb.MessageState_DEAD:
		return nil, apierror.Invalid("Filter.State", "not be %s, because finished jobs cannot be stopped", StateName(task.Filter.GetState()))
	}
	reason, err := in.Reason.Within("Reason", limits.MaxStopReasonBytes)
	task.Stop = &fsmpb.SignalMessage{Stop: true, Value: reason, BeforeCommit: in.BeforeCommit}
	return task, err
}

// Encode validates the stop, which travels as a signal. given are the idempotency keys of the request.
func (in *StopFields) Encode(given []string) (*fsmpb.SignalMessage, error) {
	reason, err := in.Reason.Within("Reason", limits.MaxStopReasonBytes)
	if err != nil {
		return nil, err
	}
	signal := SignalFields{ID: in.ID, Key: in.Key, Group: in.Group, Version: in.Version, Name: "stop", Value: reason}
	if in.Force { // so that an idempotency key tells the two apart
		signal.Name = "force"
	}
	if in.BeforeCommit {
		signal.Name += " before commit"
	}
	out, err := signal.encode(given, "StopMessage")
	if err != nil {
		return nil, err
	}
	out.Stop, out.Force, out.BeforeCommit = true, in.Force, in.BeforeCommit
	return out, nil
}

// StopView is the JSON of the stop of a job.
type StopView struct {
	Reason   string `json:"Reason"`
	By       string `json:"By"`
	Recorded bool   `json:"Recorded,omitzero"` // it has ended a wait
}

func stopOf(s *fsmpb.Stop) *StopView {
	if s == nil {
		return nil
	}
	return &StopView{s.Reason, s.By, s.Recorded}
}

// Restart is the new beginning of a job.
type Restart struct {
	Body   string    `json:"MessageBody"`
	Meta   string    `json:"Meta"` // what its library knows of the body beyond its JSON
	Send   FollowUps `json:"Send"`
	Unread Positions `json:"UnreadSignals"`
}

// addEnd validates Stopped and Restart, each of which decides alone what becomes of a job.
func (m *MessageReturn) addEnd(out *fsmpb.MessageReturn, field func(name string) string, clock Clock) (err error) {
	name := "Stopped"
	if m.Restart != nil {
		name = "Restart"
	}
	hasOthers := m.Error != "" || m.Delay.Given || m.Dead || m.Queue != "" || m.Wait != nil || m.NotBegun
	switch {
	case m.Restart == nil && !m.Stopped:
		return nil
	case m.Handle == "" || hasOthers || m.Restart != nil && m.Stopped:
		return apierror.Invalid(field(name), "be given only with ReceiptHandle, and with no other field")
	case m.Stopped:
		out.Stopped = true
		return nil
	case m.Restart.Body == "":
		return apierror.Invalid(field("Restart.MessageBody"), "be a string of at least 1 byte")
	}
	size := len(m.Restart.Body) + len(m.Restart.Meta)
	for i := range m.Restart.Send {
		size += m.Restart.Send[i].Size()
	}
	if err := CheckSize(size); err != nil {
		return err
	}
	out.Restart = &fsmpb.Restart{Body: m.Restart.Body, Meta: m.Restart.Meta, UnreadSignals: m.Restart.Unread}
	out.Restart.Unreported = len(m.Restart.Unread) == 0 && !m.Restart.Unread.IsEmptyList()
	out.Restart.Send, err = m.Restart.Send.encodeAll(clock)
	return err
}
