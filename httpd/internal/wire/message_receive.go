package wire

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// ReceiveRequest is the JSON of ReceiveMessage.
type ReceiveRequest struct {
	ActionRequest
	Max               decode.Integer             `json:"MaxNumberOfMessages"`
	VisibilityTimeout decode.Integer             `json:"VisibilityTimeout"`
	Wait              decode.Integer             `json:"WaitTimeSeconds"`
	Worker            decode.FreeText            `json:"Worker"`
	SystemAttributes  systemAttributeNames       `json:"SystemAttributeNames"`
	Delete            decode.BoundedList[string] `json:"DeleteReceiptHandles"`
	History           bool                       `json:"History,case:strict"`
}

// Command validates the request. The duration is how long to wait for the first message, and otherwise is that of the queue.
func (in *ReceiveRequest) Command(queue string, otherwise time.Duration) (*fsmpb.Command, time.Duration, error) {
	most, err := in.Max.Between("MaxNumberOfMessages", 1, limits.MaxReceive, 1)
	if err != nil {
		return nil, 0, err
	}
	visibility, err := in.VisibilityTimeout.Between("VisibilityTimeout", 0, int64(limits.MaxVisibilityTimeout.Seconds()), 0)
	if err != nil {
		return nil, 0, err
	}
	wait, err := in.Wait.Between("WaitTimeSeconds", 0, int64(limits.MaxWait.Seconds()), int64(otherwise.Seconds()))
	if err != nil {
		return nil, 0, err
	}
	for i, h := range in.Delete {
		if err := decode.Required(fmt.Sprintf("DeleteReceiptHandles[%d]", i), h); err != nil {
			return nil, 0, err
		}
	}
	if err := checkSystemAttributes(in.SystemAttributes); err != nil {
		return nil, 0, err
	}
	worker, err := in.Worker.Within("Worker", limits.MaxWorkerBytes)
	if err != nil {
		return nil, 0, err
	}
	receive := &fsmpb.ReceiveMessage{Queue: queue, Max: uint32(most), Worker: worker, History: in.History}
	if in.VisibilityTimeout.Given {
		receive.VisibilityTimeoutS = proto.Uint32(uint32(visibility))
	}
	cmd := &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}}
	return cmd, time.Duration(wait) * time.Second, nil
}

// ReceivedMessages is the response to ReceiveMessage.
type ReceivedMessages struct {
	Messages    []ReceivedMessage `json:"Messages"`
	MaxAttempts *uint32           `json:"MaxAttempts,omitzero"` // of the queue. Only with History and messages
	Workflow    *bool             `json:"Workflow,omitzero"`    // of the queue. Only with CountsTries and messages
	Rollbacks   bool              `json:"Rollbacks,omitzero"`   // only with KnowsRollbacks and messages
	Edition     uint32            `json:"Edition,omitzero"`     // of the queue. Only with KnowsEditions and messages
	Level       uint32            `json:"Level,omitzero"`       // of the cluster. Only with WantsLevel and messages

	DeleteResults []DeleteOutcome `json:"DeleteResults,omitempty"` // for each of DeleteReceiptHandles, in the same order
}

// DeleteOutcome reports whether a message was deleted, and otherwise why not.
type DeleteOutcome struct {
	Handle  string `json:"ReceiptHandle"`
	Deleted bool   `json:"Deleted"`
	Code    string `json:"Code,omitempty"`
	Message string `json:"Message,omitempty"`
}

type ReceivedMessage struct {
	ID            string     `json:"MessageId"`
	Body          string     `json:"Body"`
	Attributes    Attributes `json:"Attributes"`
	ReceiptHandle string     `json:"ReceiptHandle"`

	SystemAttributes map[string]string `json:"SystemAttributes,omitempty"` // if requested
	Steps            []StepView        `json:"Steps,omitempty"`
	Topic            string            `json:"Topic,omitempty"` // from which it is a copy
	Compensates      *CompensatedView  `json:"Compensates,omitzero"`
	Planned          string            `json:"Planned,omitempty"`

	// Only with History.
	LastAttempt bool      `json:"LastAttempt,omitzero"`
	Failures    []Failure `json:"Failures,omitempty"`

	// Only with CountsTries.
	Tries     []TryView `json:"Tries,omitempty"`
	Uncounted bool      `json:"Uncounted,omitzero"`

	Restarts uint32 `json:"Restarts,omitzero"` // only with KnowsRollbacks
}

func DeleteOutcomes(handles []string, rejected []*fsmpb.Error) ([]DeleteOutcome, error) {
	if err := apierror.CheckResults(len(rejected), len(handles)); err != nil {
		return nil, err
	}
	out := make([]DeleteOutcome, len(handles))
	for i, e := range rejected {
		out[i] = DeleteOutcome{Handle: handles[i], Deleted: e.GetCode() == ""}
		if !out[i].Deleted {
			out[i].Code, out[i].Message = apierror.ExplainRejection(errcode.Of(e))
		}
	}
	return out, nil
}

// ErrLate means that messages have waited for too long in this node.
var ErrLate = errors.New("half of the lease is over")

func ReceiptOf(received *fsmpb.ReceiveResult, d *fsmpb.Delivery) *fsmpb.Receipt {
	return &fsmpb.Receipt{Queue: received.GetQueue(), Number: d.GetNumber(), Delivery: d.GetDelivery()}
}

// ReceivedResponse builds the response to a receive. A delivery without a message was purged in the
// meantime.
func ReceivedResponse(receiptKey []byte, received *fsmpb.ReceiveResult, system []string) (ReceivedMessages, error) {
	out := ReceivedMessages{Messages: make([]ReceivedMessage, 0, len(received.GetDeliveries()))}
	receipts := jobid.NewReceipts(receiptKey)
	for _, d := range received.GetDeliveries() {
		if d.GetMessage() == nil {
			continue
		}
		var content fsmpb.Content
		if err := proto.Unmarshal(d.GetMessage().GetContent(), &content); err != nil {
			return out, fmt.Errorf("decode message %s: %w", jobid.Format(d.GetNumber()), err)
		}
		out.Messages = append(out.Messages, ReceivedMessage{
			ID:            jobid.Format(d.GetNumber()),
			Body:          content.GetBody(),
			Attributes:    content.GetAttributes(),
			ReceiptHandle: receipts.Encode(ReceiptOf(received, d)),

			SystemAttributes: systemAttributes(system, d),
			Topic:            d.GetMessage().GetTopic(),
			Compensates:      CompensatedOf(content.GetCompensates()),
			Planned:          content.GetPlanned(),
			LastAttempt:      d.GetLast(), Failures: FailuresOf(d.GetFailures()), Steps: StepsOf(d.GetSteps()),
			Tries: TriesOf(d), Uncounted: IsUncounted(received, d), Restarts: d.GetRestarts(),
		})
		out.MaxAttempts, out.Workflow, out.Rollbacks = received.MaxAttempts, received.Workflow, received.Rollbacks
		out.Edition, out.Level = received.Edition, received.Level
	}
	return out, nil
}
