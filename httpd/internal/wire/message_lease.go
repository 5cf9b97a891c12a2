package wire

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// VisibilityChange sets when a lease expires.
type VisibilityChange struct {
	Handle            string         `json:"ReceiptHandle"`
	VisibilityTimeout decode.Integer `json:"VisibilityTimeout"`
	Progress          *string        `json:"Progress"`
	Step              *SavedStep     `json:"Step"`
	Try               *NewTry        `json:"Try"`
	Send              FollowUps      `json:"Send"`
	Pause             *PauseRequest  `json:"Pause"`
	Output            *Output        `json:"Output"`
}

// Change validates the request. The receipt is added later. field returns the name of a field for error messages.
func (c *VisibilityChange) Change(field func(name string) string, clock Clock) (*fsmpb.VisibilityChange, error) {
	most := int64(limits.MaxVisibilityTimeout.Seconds())
	if !c.VisibilityTimeout.Given {
		return nil, apierror.Invalid(field("VisibilityTimeout"), "be given: a whole number of seconds from 0 to %d", most)
	}
	if err := checkProgress(field, "Progress", c.Progress); err != nil {
		return nil, err
	}
	seconds, err := c.VisibilityTimeout.Between(field("VisibilityTimeout"), 0, most, 0)
	out := &fsmpb.VisibilityChange{VisibilityTimeoutS: uint32(seconds), Progress: c.Progress}
	if err == nil {
		out.Pause, err = c.Pause.encode(field, c.Handle)
	}
	if err == nil {
		out.Output, err = c.Output.Encode(field("Output"), c.Handle)
	}
	switch {
	case err != nil:
	case c.Step != nil && c.Try != nil:
		err = apierror.Invalid(field("Try"), "not be given with Step, because a saved step has no counter")
	case c.Step != nil:
		out.Step, err = c.Step.encode(field("Step."))
	case c.Try != nil:
		out.Try, err = c.Try.encode(field("Try."))
		if err == nil {
			out.Rollback, err = c.Try.encodeOptions(field("Try."), clock)
		}
	}
	switch {
	case err != nil || len(c.Send) == 0:
	case out.Step == nil || out.Step.Error != "":
		err = apierror.Invalid(field("Send"), "be given only with a Step that has succeeded")
	default:
		out.Send, err = c.Send.encodeAll(clock)
	}
	return out, err
}

func checkProgress(field func(name string) string, name string, progress *string) error {
	if progress != nil && len(*progress) > limits.MaxProgressBytes {
		return apierror.Invalid(field(name), "be at most %d bytes; this one has %d", limits.MaxProgressBytes, len(*progress))
	}
	return nil
}

// VisibilityRequest is the JSON of ChangeMessageVisibility.
type VisibilityRequest struct {
	Action string `json:"Action"`
	VisibilityChange
}

type VisibilityEntry struct {
	entry
	VisibilityChange
}

// Deletion is the JSON of DeleteMessage.
type Deletion struct {
	ActionRequest
	MessageName
	selection
	JobResult
	Send     FollowUps `json:"Send"`
	Overflow bool      `json:"Overflow,case:strict"` // follow-up jobs may fill a queue to twice its max_length
	Unread   Positions `json:"UnreadSignals,case:strict"`
	Output   *Output   `json:"Output,case:strict"`

	Force       bool `json:"Force,case:strict"`       // drops compensations
	KeepSignals bool `json:"KeepSignals,case:strict"` // unread sends start a successor
}

// Cancel returns the options of a delete by ID, key or filter, or nil. An acknowledgement has none.
func (in *Deletion) Cancel() (*fsmpb.Cancel, error) {
	switch {
	case in.Handle != "" || !in.Force && !in.KeepSignals:
		return nil, nil
	case in.KeepSignals && len(in.Send) > 0:
		return nil, apierror.Invalid("KeepSignals", "not be given with Send")
	}
	return &fsmpb.Cancel{Force: in.Force, KeepSignals: in.KeepSignals}, nil
}

// JobResult is what a worker stores with a job that it deletes.
type JobResult struct {
	Result string `json:"Result,case:strict"`
}

// CheckResult validates the result of the message with this name. prefix precedes field names in error messages.
func (j JobResult) CheckResult(prefix string, name MessageName) error {
	switch {
	case j.Result != "" && name.Handle == "":
		return apierror.Invalid(prefix+"Result", "be given only with ReceiptHandle, because only the worker of a job has its result")
	case len(j.Result) > limits.MaxResultBytes:
		return apierror.Invalid(prefix+"Result", "be at most %d bytes; this one has %d. Store a large result elsewhere, and return its address", limits.MaxResultBytes, len(j.Result))
	}
	return nil
}

// ResultsOf returns the field results of a command. It is empty if all of them are, which keeps the log small.
func ResultsOf(results ...string) []string {
	if !slices.ContainsFunc(results, func(r string) bool { return r != "" }) {
		return nil
	}
	return results
}
