package sqs

import (
	"context"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

type deleteInput struct {
	queueInput
	Handle string `json:"ReceiptHandle"`
}

func deleteMessage(ctx context.Context, c *call, in *deleteInput) (any, error) {
	errs, err := c.delete(ctx, []string{in.Handle})
	if err != nil {
		return nil, err
	}
	return nil, errs[0]
}

type deleteBatchInput struct {
	queueInput
	Entries []struct {
		ID     string `json:"Id"`
		Handle string `json:"ReceiptHandle"`
	} `json:"Entries" flat:"DeleteMessageBatchRequestEntry"`
}

type deleteBatchOutput struct {
	Successful []entryResult `json:"Successful,omitempty" flat:"DeleteMessageBatchResultEntry"`
	Failed     []failedEntry `json:"Failed,omitempty" flat:"BatchResultErrorEntry"`
}

func deleteMessageBatch(ctx context.Context, c *call, in *deleteBatchInput) (any, error) {
	ids, handles := make([]string, len(in.Entries)), make([]string, len(in.Entries))
	for i, e := range in.Entries {
		ids[i], handles[i] = e.ID, e.Handle
	}
	if err := checkEntries("DeleteMessageBatchRequestEntry", ids); err != nil {
		return nil, err
	}
	errs, err := c.delete(ctx, handles)
	if err != nil {
		return nil, err
	}
	out := &deleteBatchOutput{}
	out.Successful, out.Failed = c.sortEntries(ids, errs)
	return out, nil
}

// sortEntries divides the entries of a batch by their errors.
func (c *call) sortEntries(ids []string, errs []error) (successful []entryResult, rejected []failedEntry) {
	for i, e := range errs {
		if e != nil {
			rejected = append(rejected, failed(ids[i], errorOf(e, c)))
		} else {
			successful = append(successful, entryResult{ids[i]})
		}
	}
	return successful, rejected
}

// delete deletes messages by their receipt handles and returns an error or nil for each.
func (c *call) delete(ctx context.Context, handles []string) ([]error, error) {
	receipts, errs := c.receipts(handles)
	result, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: c.queue, Receipts: receipts}}})
	if err != nil {
		return nil, err
	}
	for i, e := range result.GetDelete().GetErrors() {
		switch {
		case errs[i] != nil || e.GetCode() == "":
		case c.hasExpired(e):
			errs[i] = c.expired(handles[i])
		case e.Code == errcode.MessageNotFound || e.Code == errcode.ReceiptSuperseded:
			// SQS reports success, too. The message is gone, or the handle is void.
		default:
			errs[i] = rejection(e, c)
		}
	}
	return errs, nil
}

// hasExpired reports whether a handle of a FIFO queue was rejected because its lease is over.
func (c *call) hasExpired(e *fsmpb.Error) bool {
	return isFIFO(c.queue) && (e.Code == errcode.LeaseExpired || e.Code == errcode.ReceiptSuperseded || e.Code == errcode.MessageNotLeased)
}

// expired returns the error for such a handle. SQS has another one for the entries of a batch.
func (c *call) expired(handle string) *Error {
	if strings.HasSuffix(c.Action, "Batch") {
		return &Error{Type: "ReceiptHandleIsInvalid", Message: "The receipt handle has expired"}
	}
	return invalidValue(handle, "ReceiptHandle", "The receipt handle has expired.")
}

// receipts decodes receipt handles. An invalid one has an error and an empty receipt, which matches no message.
func (c *call) receipts(handles []string) ([]*fsmpb.Receipt, []error) {
	decoder := jobid.NewReceipts(c.ReceiptKey)
	receipts, errs := make([]*fsmpb.Receipt, len(handles)), make([]error, len(handles))
	for i, handle := range handles {
		r, ok := decoder.Decode(handle)
		if !ok {
			r = &fsmpb.Receipt{}
			errs[i] = &Error{Type: "ReceiptHandleIsInvalid", Status: 404, Message: `The input receipt handle "` + handle + `" is not a valid receipt handle.`}
			if handle == "" {
				errs[i] = missingParameter("ReceiptHandle")
			}
		}
		r.Lenient = ok
		receipts[i] = r
	}
	return receipts, errs
}

type visibilityInput struct {
	queueInput
	visibilityChange
}

type visibilityChange struct {
	Handle  string  `json:"ReceiptHandle"`
	Timeout integer `json:"VisibilityTimeout"`
}

func changeMessageVisibility(ctx context.Context, c *call, in *visibilityInput) (any, error) {
	if !in.Timeout.given {
		return nil, missingParameter("VisibilityTimeout")
	}
	errs, err := c.changeVisibility(ctx, []visibilityChange{in.visibilityChange})
	if err != nil {
		return nil, err
	}
	return nil, errs[0]
}

type visibilityBatchInput struct {
	queueInput
	Entries []visibilityEntry `json:"Entries" flat:"ChangeMessageVisibilityBatchRequestEntry"`
}

type visibilityEntry struct {
	ID string `json:"Id"`
	visibilityChange
}

type visibilityBatchOutput struct {
	Successful []entryResult `json:"Successful,omitempty" flat:"ChangeMessageVisibilityBatchResultEntry"`
	Failed     []failedEntry `json:"Failed,omitempty" flat:"BatchResultErrorEntry"`
}

func changeMessageVisibilityBatch(ctx context.Context, c *call, in *visibilityBatchInput) (any, error) {
	ids, changes := make([]string, len(in.Entries)), make([]visibilityChange, len(in.Entries))
	for i, e := range in.Entries {
		ids[i], changes[i] = e.ID, e.visibilityChange
	}
	if err := checkEntries("ChangeMessageVisibilityBatchRequestEntry", ids); err != nil {
		return nil, err
	}
	errs, err := c.changeVisibility(ctx, changes)
	if err != nil {
		return nil, err
	}
	out := &visibilityBatchOutput{}
	out.Successful, out.Failed = c.sortEntries(ids, errs)
	return out, nil
}

// changeVisibility changes when leases expire and returns an error or nil for each.
func (c *call) changeVisibility(ctx context.Context, changes []visibilityChange) ([]error, error) {
	handles := make([]string, len(changes))
	for i, change := range changes {
		handles[i] = change.Handle
	}
	receipts, errs := c.receipts(handles)
	command := &fsmpb.ChangeVisibility{Queue: c.queue}
	for i, change := range changes {
		seconds, err := change.Timeout.between("VisibilityTimeout", 0, int64(limits.MaxVisibilityTimeout.Seconds()), 0, "VisibilityTimeout must be an integer between 0 and 43200.")
		if err != nil {
			errs[i], receipts[i] = err, &fsmpb.Receipt{}
		}
		command.Changes = append(command.Changes, &fsmpb.VisibilityChange{Receipt: receipts[i], VisibilityTimeoutS: uint32(seconds)})
	}
	result, err := c.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: command}})
	if err != nil {
		return nil, err
	}
	for i, e := range result.GetChangeVisibility().GetErrors() {
		switch {
		case errs[i] != nil || e.GetCode() == "":
		case c.hasExpired(e):
			errs[i] = c.expired(handles[i])
		case e.Code == errcode.MessageNotLeased: // a late heartbeat is no error in SQS
		case e.Code == errcode.ReceiptInvalid:
			errs[i] = rejection(e, c)
		default:
			errs[i] = invalidValue(handles[i], "ReceiptHandle", "Message does not exist or is not available for visibility timeout change.")
		}
	}
	return errs, nil
}
