package httpd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// receiveRequest is the JSON of ReceiveMessage.
type receiveRequest struct {
	actionRequest
	Max               integer              `json:"MaxNumberOfMessages"`
	VisibilityTimeout integer              `json:"VisibilityTimeout"`
	Wait              integer              `json:"WaitTimeSeconds"`
	Worker            freeText             `json:"Worker"`
	SystemAttributes  systemAttributeNames `json:"SystemAttributeNames"`
	Delete            boundedList[string]  `json:"DeleteReceiptHandles"`
	History           bool                 `json:"History,case:strict"`
}

// command validates the request. The duration is how long to wait for the first message, and otherwise is that of the queue.
func (in *receiveRequest) command(r *request, otherwise time.Duration) (*fsmpb.Command, time.Duration, error) {
	most, err := in.Max.between("MaxNumberOfMessages", 1, fsm.MaxReceive, 1)
	if err != nil {
		return nil, 0, err
	}
	visibility, err := in.VisibilityTimeout.between("VisibilityTimeout", 0, int64(fsm.MaxVisibilityTimeout.Seconds()), 0)
	if err != nil {
		return nil, 0, err
	}
	wait, err := in.Wait.between("WaitTimeSeconds", 0, int64(fsm.MaxWait.Seconds()), int64(otherwise.Seconds()))
	if err != nil {
		return nil, 0, err
	}
	for i, h := range in.Delete {
		if err := required(fmt.Sprintf("DeleteReceiptHandles[%d]", i), h); err != nil {
			return nil, 0, err
		}
	}
	if err := checkSystemAttributes(in.SystemAttributes); err != nil {
		return nil, 0, err
	}
	worker, err := in.Worker.within("Worker", fsm.MaxWorkerBytes)
	if err != nil {
		return nil, 0, err
	}
	receive := &fsmpb.ReceiveMessage{Queue: r.queue, Max: uint32(most), Worker: worker, History: in.History}
	if in.VisibilityTimeout.given {
		receive.VisibilityTimeoutS = proto.Uint32(uint32(visibility))
	}
	cmd := &fsmpb.Command{Op: &fsmpb.Command_ReceiveMessage{ReceiveMessage: receive}}
	return cmd, time.Duration(wait) * time.Second, nil
}

// receivedMessages is the response to ReceiveMessage.
type receivedMessages struct {
	Messages    []receivedMessage `json:"Messages"`
	MaxAttempts *uint32           `json:"MaxAttempts,omitzero"` // of the queue. Only with History and messages

	DeleteResults []deleteOutcome `json:"DeleteResults,omitempty"` // for each of DeleteReceiptHandles, in the same order
}

// deleteOutcome reports whether a message was deleted, and otherwise why not.
type deleteOutcome struct {
	Handle  string `json:"ReceiptHandle"`
	Deleted bool   `json:"Deleted"`
	Code    string `json:"Code,omitempty"`
	Message string `json:"Message,omitempty"`
}

type receivedMessage struct {
	ID            string     `json:"MessageId"`
	Body          string     `json:"Body"`
	Attributes    attributes `json:"Attributes"`
	ReceiptHandle string     `json:"ReceiptHandle"`

	SystemAttributes map[string]string `json:"SystemAttributes,omitempty"` // if requested
	Steps            []stepView        `json:"Steps,omitempty"`
	Topic            string            `json:"Topic,omitempty"` // from which it is a copy

	// Only with History.
	LastAttempt bool      `json:"LastAttempt,omitzero"`
	Failures    []failure `json:"Failures,omitempty"`
}

func (s *Server) receiveMessage(ctx context.Context, r *request) (any, error) {
	var in receiveRequest
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	cmd, wait, err := in.command(r, s.node.WaitTime(r.queue))
	if err != nil {
		return nil, err
	}
	keys, err := s.auth.Keys(ctx) // before the receive, which needs the key for its response
	if err != nil {
		return nil, err
	}
	if len(in.Delete) > 0 {
		if cmd.GetReceiveMessage().Delete, err = s.receipts(ctx, in.Delete); err != nil {
			return nil, err
		}
	}
	received, err := s.receive(r, cmd, wait)
	if err != nil {
		return nil, err
	}
	s.metrics.deletedMessages(received.GetDeleteErrors())
	if err := s.reserveResponse(r, received, in.Delete); err != nil {
		return nil, err
	}
	out, err := receivedResponse(keys.GetReceiptKey(), received, in.SystemAttributes)
	if err != nil {
		return nil, err
	}
	r.received = received
	s.metrics.delivered(received.GetDeliveries())
	out.DeleteResults, err = deleteOutcomes(in.Delete, received.GetDeleteErrors())
	return out, err
}

func deleteOutcomes(handles []string, rejected []*fsmpb.Error) ([]deleteOutcome, error) {
	if err := checkResults(len(rejected), len(handles)); err != nil {
		return nil, err
	}
	out := make([]deleteOutcome, len(handles))
	for i, e := range rejected {
		out[i] = deleteOutcome{Handle: handles[i], Deleted: e.GetCode() == ""}
		if !out[i].Deleted {
			out[i].Code, out[i].Message = explainRejection(fsm.ErrorOf(e))
		}
	}
	return out, nil
}

// receive leases messages. It returns them to the queue if the client has disconnected.
func (s *Server) receive(r *request, cmd *fsmpb.Command, wait time.Duration) (*fsmpb.ReceiveResult, error) {
	if wait > 0 {
		if err := s.beginPoll(r); err != nil {
			return nil, err
		}
		defer s.polls.release(r.caller.ID, 1)
	}
	ctx, cancel := context.WithTimeout(cluster.WithLease(r.ctx, &r.lease), wait+requestTime)
	defer cancel()
	result, err := r.caller.Receive(ctx, cmd, wait)
	if err != nil {
		return nil, err
	}
	received := result.GetReceive()
	if len(received.GetDeliveries()) > 0 && r.ctx.Err() != nil {
		if err := s.undoReceive(r, received); err != nil {
			return nil, err
		}
		return nil, &fsm.Error{Code: cluster.CodeTimeout, Detail: "The client has gone; its messages were returned."}
	}
	return received, nil
}

// beginPoll takes a long poll from the quota. Reads need one, too, because they can take long.
func (s *Server) beginPoll(r *request) error {
	if s.polls.tryTake(r.caller.ID, 1) {
		return nil
	}
	return &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"This node has reached its limit of long polls and reads: %d for all users, and %d for one. Retry later or use another node.", s.polls.max, s.polls.maxPerUser())}
}

// errLate means that messages have waited for too long in this node.
var errLate = errors.New("half of the lease is over")

// reserveResponse reserves memory for the response. If there is none in time, the messages return to the
// queue.
func (s *Server) reserveResponse(r *request, received *fsmpb.ReceiveResult, deleted []string) error {
	text, memory := jsonSize(received, deleted)
	err := s.responses.reserve(r.ctx, r.caller.ID, &r.held, memory)
	if err == nil && r.lease.IsHalfOver() {
		err = &fsm.Error{Code: cluster.CodeTimeout, Cause: errLate}
	}
	var e *fsm.Error
	if !errors.As(err, &e) {
		r.held.text = text
		return err
	}
	e.Unknown = slices.ContainsFunc(received.GetDeleteErrors(), func(e *fsmpb.Error) bool { return e.GetCode() == "" })
	if err := s.undoReceive(r, received); err != nil { // they are ready again when their lease expires
		e.Unknown, e.Cause = true, errors.Join(e.Cause, err)
	}
	return e
}

// returnUndelivered returns the messages of a response that the client did not get.
func (s *Server) returnUndelivered(r *request) {
	if len(r.received.GetDeliveries()) == 0 {
		return
	}
	s.metrics.undelivered.Add(float64(len(r.received.GetDeliveries())))
	if err := s.undoReceive(r, r.received); err != nil {
		s.logger.Debug("undelivered messages stay leased until their timeout", "request_id", r.id, "error", err)
	}
}

// undoReceive returns received messages, so that they are ready again.
func (s *Server) undoReceive(r *request, received *fsmpb.ReceiveResult) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), requestTime)
	defer cancel()
	for _, d := range received.GetDeliveries() {
		d.Message = nil // frees the memory during the request
	}
	anyone := s.auth.Anonymous() // this works even if the credential has been revoked
	if _, err := anyone.Propose(ctx, fsm.Undelivered(received)); err != nil {
		return fmt.Errorf("return undelivered messages: %w", err)
	}
	return nil
}

func receiptOf(received *fsmpb.ReceiveResult, d *fsmpb.Delivery) *fsmpb.Receipt {
	return &fsmpb.Receipt{Queue: received.GetQueue(), Number: d.GetNumber(), Delivery: d.GetDelivery()}
}

// receivedResponse builds the response to a receive. A delivery without a message was purged in the
// meantime.
func receivedResponse(receiptKey []byte, received *fsmpb.ReceiveResult, system []string) (receivedMessages, error) {
	out := receivedMessages{Messages: make([]receivedMessage, 0, len(received.GetDeliveries()))}
	receipts := fsm.NewReceipts(receiptKey)
	for _, d := range received.GetDeliveries() {
		if d.GetMessage() == nil {
			continue
		}
		var content fsmpb.Content
		if err := proto.Unmarshal(d.GetMessage().GetContent(), &content); err != nil {
			return out, fmt.Errorf("decode message %s: %w", fsm.MessageID(d.GetNumber()), err)
		}
		out.Messages = append(out.Messages, receivedMessage{
			ID:            fsm.MessageID(d.GetNumber()),
			Body:          content.GetBody(),
			Attributes:    content.GetAttributes(),
			ReceiptHandle: receipts.Encode(receiptOf(received, d)),

			SystemAttributes: systemAttributes(system, d),
			Topic:            d.GetMessage().GetTopic(),
			LastAttempt:      d.GetLast(), Failures: failuresOf(d.GetFailures()), Steps: stepsOf(d.GetSteps()),
		})
		out.MaxAttempts = received.MaxAttempts
	}
	return out, nil
}
