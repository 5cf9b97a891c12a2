package wire

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// MessageReturn ends an attempt whose work is not done. By its ID, a message also returns from other states.
type MessageReturn struct {
	MessageName
	Error decode.FreeText `json:"Error"`
	Delay decode.Integer  `json:"DelaySeconds"`
	Dead  bool            `json:"Dead"`
	Queue string          `json:"Queue"` // moves the message

	Wait         *JobWait       `json:"Wait"`
	FailedStep   *string        `json:"FailedStep"`   // name of the entry of which the job dies
	FailedSignal decode.Integer `json:"FailedSignal"` // position of that entry if it is a signal, counted from 1
	NotBegun     bool           `json:"NotBegun"`     // the delivery does not count for a rate

	Redo    redoNames `json:"Redo"`
	Restart *Restart  `json:"Restart"`
	Stopped bool      `json:"Stopped"` // the handler has not caught its stop
	Claim   *Claim    `json:"Claim"`

	RollBack    bool      `json:"RollBack"`      // the failure is a reason for a rollback
	Technical   bool      `json:"Technical"`     // no handler has decided to give up
	Unread      Positions `json:"UnreadSignals"` // of a failed run
	RedoCalls   redoNames `json:"RedoCalls"`     // their successful children run again, too
	KeepSignals bool      `json:"KeepSignals"`   // a retry keeps the signal of which the job has died

	Pause  *PauseRequest `json:"Pause"`
	Output *Output       `json:"Output"`

	OnlyFailed bool `json:"OnlyFailed"` // rejects a job that is neither dead nor in its back-off
	Force      bool `json:"Force"`      // retries a job although that may repeat or undo work

	Body  *string `json:"MessageBody"` // replaces that of the job
	Rerun bool    `json:"Rerun"`       // makes a new job of a finished one
}

// redoNames is a JSON array with the names of the steps and calls that run again.
type redoNames []string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *redoNames) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return decode.ReadList(d, (*[]string)(l), limits.MaxRedo)
}

func (m *MessageReturn) checkRedo(field func(name string) string) error {
	if len(m.Redo) > 0 && (m.Handle != "" || m.Dead) {
		return apierror.Invalid(field("Redo"), "not be given with ReceiptHandle or Dead, because it retries a dead job")
	}
	for i, name := range m.Redo {
		if err := checkStepName(field(fmt.Sprintf("Redo[%d]", i)), name); err != nil {
			return err
		}
	}
	return nil
}

// addRepairs validates the fields that say what follows a failure, and adds them to the command.
func (m *MessageReturn) addRepairs(out *fsmpb.MessageReturn, field func(name string) string) error {
	switch isWorker := m.Handle != ""; {
	case m.RollBack && (!isWorker || !m.Dead):
		return apierror.Invalid(field("RollBack"), "be given only with ReceiptHandle and Dead. To roll another job back, stop it")
	case m.Technical && (!isWorker || !m.Dead):
		return apierror.Invalid(field("Technical"), "be given only with ReceiptHandle and Dead")
	case m.OnlyFailed && isWorker:
		return apierror.Invalid(field("OnlyFailed"), "not be given with ReceiptHandle, because it is for the retry of a job that has failed")
	case m.Force && (isWorker || m.Dead):
		return apierror.Invalid(field("Force"), "not be given with ReceiptHandle or Dead, because it is for the retry of a dead job")
	case m.Unread != nil && !isWorker:
		return apierror.Invalid(field("UnreadSignals"), "be given only with ReceiptHandle")
	case (m.KeepSignals || len(m.RedoCalls) > 0) && (isWorker || m.Dead):
		return apierror.Invalid(field("RedoCalls")+" and KeepSignals", "not be given with ReceiptHandle or Dead, because they retry a dead job")
	case len(m.Redo)+len(m.RedoCalls) > limits.MaxRedo:
		return apierror.Invalid(field("RedoCalls"), "have at most %d names together with Redo", limits.MaxRedo)
	}
	for i, name := range m.RedoCalls {
		if err := checkStepName(field(fmt.Sprintf("RedoCalls[%d]", i)), name); err != nil {
			return err
		}
	}
	out.RollBack, out.Technical, out.KeepSignals, out.OnlyFailed = m.RollBack, m.Technical, m.KeepSignals, m.OnlyFailed
	out.Redo, out.RedoCalls, out.Force = slices.Concat(m.Redo, m.RedoCalls), m.RedoCalls, m.Force
	if m.Unread != nil {
		out.Unread = &fsmpb.UnreadSignals{Positions: m.Unread}
	}
	return nil
}

// addEdit validates MessageBody and Rerun, and adds them to a command that has all other fields.
func (m *MessageReturn) addEdit(out *fsmpb.MessageReturn, field func(name string) string) error {
	switch {
	case m.Rerun && (m.Handle != "" || m.Body != nil || out.SizeVT() > 0):
		return apierror.Invalid(field("Rerun"), "be given only with MessageId, MessageDeduplicationId or Filter, and with no other option")
	case m.Body != nil && (m.MessageID == "" && m.Key == "" || m.Dead):
		return apierror.Invalid(field("MessageBody"), "be given only with the MessageId or MessageDeduplicationId of one job, and not with Dead")
	case m.Body != nil && *m.Body == "":
		return apierror.Invalid(field("MessageBody"), "be a string of at least 1 byte")
	}
	out.Body, out.Rerun = m.Body, m.Rerun
	return CheckSize(len(out.GetBody()))
}

// ReturnRequest is the JSON of ReturnMessage.
type ReturnRequest struct {
	Action string `json:"Action"`
	MessageReturn
	selection
}

// ReturnedMessage is the response to ReturnMessage.
type ReturnedMessage struct {
	State string     `json:"State"`
	Until *Timestamp `json:"Until,omitempty"` // end of the delay
	Queue string     `json:"Queue,omitempty"` // where the message is now, if it has moved

	MessageID string `json:"MessageId,omitempty"` // of the new job of a rerun

	Warnings []Warning `json:"Warnings,omitempty"`
}

func ReturnedMessageOf(m *fsmpb.ReturnedMessage) ReturnedMessage {
	return ReturnedMessage{
		State: strings.ToLower(m.GetState().String()), Until: TimestampOrNull(m.GetUntilMs()), Queue: m.GetQueue(),
		MessageID: idOrNothing(m.GetRerun()), Warnings: WarningsOf(m.GetWarnings(), 0),
	}
}

type ReturnEntry struct {
	entry
	MessageReturn
}

// Encode validates the return. The receipt is added later.
func (m *MessageReturn) Encode(field func(name string) string, clock Clock) (*fsmpb.MessageReturn, error) {
	if err := m.Check(field); err != nil {
		return nil, err
	}
	if m.Error != "" && m.Handle == "" {
		return nil, apierror.Invalid(field("Error"), "be given only with ReceiptHandle, because only the consumer of a message can fail an attempt")
	}
	return m.Options(field, clock)
}

// Options validates the fields that do not name the message.
func (m *MessageReturn) Options(field func(name string) string, clock Clock) (*fsmpb.MessageReturn, error) {
	reason, err := m.Error.Within(field("Error"), limits.MaxErrorBytes)
	if err != nil {
		return nil, err
	}
	delay, err := m.Delay.Between(field("DelaySeconds"), 0, int64(limits.MaxDelay.Seconds()), 0)
	if err != nil {
		return nil, err
	}
	if m.Dead && m.Delay.Given {
		return nil, apierror.Invalid(field("DelaySeconds"), "not be given with Dead, because consumers do not receive dead messages")
	}
	if m.Queue != "" && m.Dead {
		return nil, apierror.Invalid(field("Queue"), "not be given with Dead, because moved messages are ready")
	}
	if m.Queue != "" && !decode.IsQueueName(m.Queue) {
		return nil, apierror.Invalid(field("Queue"), "be the name of a queue, %s", decode.QueueNameRule)
	}
	if m.NotBegun && (m.Handle == "" || m.Error != "" || m.Dead || m.Queue != "" || m.Wait != nil) {
		return nil, apierror.Invalid(field("NotBegun"), "be given only with ReceiptHandle, and not with Error, Dead, Queue or Wait")
	}
	if err := m.checkRedo(field); err != nil {
		return nil, err
	}
	out := &fsmpb.MessageReturn{Error: reason, Dead: m.Dead, Queue: m.Queue, NotBegun: m.NotBegun}
	if err := m.addRepairs(out, field); err != nil {
		return nil, err
	}
	if out.Pause, err = m.Pause.encode(field, m.Handle); err != nil {
		return nil, err
	}
	if m.Delay.Given {
		out.DelayS = proto.Uint32(uint32(delay))
	}
	if err := m.addEnd(out, field, clock); err != nil {
		return nil, err
	}
	if err := m.addClaim(out, field); err != nil {
		return nil, err
	}
	if err := m.addSteps(out, field, clock); err != nil {
		return nil, err
	}
	if out.Output, err = m.Output.Encode(field("Output"), m.Handle); err != nil {
		return nil, err
	}
	return out, m.addEdit(out, field)
}

// Failure returns the error in the result of the return, or nil.
func (m *MessageReturn) Failure(rejected *fsmpb.Error) error {
	if m.Wait != nil && len(m.Wait.Children) > 0 {
		return CallError(errcode.Of(rejected))
	}
	return errcode.Of(rejected)
}
