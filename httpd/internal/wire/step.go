package wire

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// SavedStep is the outcome of a step, which a worker saves when it renews its lease.
type SavedStep struct {
	Name  string           `json:"Name"`
	Value *string          `json:"Value"`
	Error *decode.FreeText `json:"Error"`
	Meta  string           `json:"Meta"` // what its library knows of the value beyond its JSON

	NoEffect  bool `json:"NoEffect"`  // no try of this commit had an effect
	Technical bool `json:"Technical"` // the step has not decided to give up
	Parallel  bool `json:"Parallel"`  // it ran beside another step, wait or call
	replayTime
}

// replayTime is the field that steps, tries and waits share. It is how long the handler had run when it got there. A worker that
// replays the job waits accordingly for the handler to reach the record, before it concludes that the code has changed.
type replayTime struct {
	ReplayMs decode.Integer `json:"ReplayMs"`
}

// encodeReplayMs validates the time. A long one is shortened, so that a long run can still save its step.
func (in replayTime) encodeReplayMs(prefix string) (uint32, error) {
	ms, err := in.ReplayMs.Between(prefix+"ReplayMs", 0, math.MaxInt64, 0)
	return uint32(min(ms, limits.MaxReplayMS)), err
}

// encode validates the step. prefix precedes field names in error messages.
func (in *SavedStep) encode(prefix string) (*fsmpb.Step, error) {
	out := &fsmpb.Step{Name: in.Name, NoEffect: in.NoEffect, Technical: in.Technical, Parallel: in.Parallel, Meta: in.Meta}
	if err := checkStepName(prefix+"Name", in.Name); err != nil {
		return nil, err
	}
	var err error
	if out.ReplayMs, err = in.encodeReplayMs(prefix); err != nil {
		return nil, err
	}
	if in.Value != nil {
		out.Value = *in.Value
	}
	if in.Error != nil {
		if out.Error, err = in.Error.Within(prefix+"Error", limits.MaxErrorBytes); err != nil {
			return nil, err
		}
	}
	switch {
	case out.Error != "" && out.Value != "":
		return nil, apierror.Invalid(prefix+"Error", "not be given with Value, because a step either succeeds or fails")
	case in.NoEffect && out.Error == "":
		return nil, apierror.Invalid(prefix+"NoEffect", "be given only with Error")
	case in.Technical && out.Error == "":
		return nil, apierror.Invalid(prefix+"Technical", "be given only with Error")
	case in.Error != nil && in.Value == nil && out.Error == "":
		return nil, apierror.Invalid(prefix+"Error", "not be empty, because the step would then count as successful")
	}
	return out, cmp.Or(checkStepValue(prefix+"Value", out.Value), checkStepValue(prefix+"Meta", out.Meta))
}

// checkStepName validates the name of a step, a wait or a signal.
func checkStepName(field, name string) error {
	if name == "" || len(name) > limits.MaxStepNameBytes {
		return apierror.Invalid(field, "be 1 to %d bytes; this one has %d", limits.MaxStepNameBytes, len(name))
	}
	return nil
}

// checkStepValue validates the value of a step or a signal.
func checkStepValue(field, value string) error {
	if len(value) > limits.MaxStepBytes {
		return apierror.Invalid(field, "be at most %d bytes; this one has %d. Store a large value elsewhere, and pass its address",
			limits.MaxStepBytes, len(value))
	}
	return nil
}

// StepView is the JSON of an entry of a job.
type StepView struct {
	Kind   string     `json:"Kind"`
	Name   string     `json:"Name"`
	Time   Timestamp  `json:"Time"`
	Value  string     `json:"Value,omitempty"`
	Error  string     `json:"Error,omitempty"`
	Voided *Timestamp `json:"Voided,omitempty"`
	Began  *Timestamp `json:"Began,omitempty"` // of a sleep or a timeout
	By     string     `json:"By,omitempty"`

	Technical bool   `json:"Technical,omitzero"` // of a failure
	ReplayMs  uint32 `json:"ReplayMs,omitzero"`  // see replayTime
	Parallel  bool   `json:"Parallel,omitzero"`  // see parallelEntries
	Awaited   bool   `json:"Awaited,omitzero"`   // see awaitedSignal
	Meta      string `json:"Meta,omitempty"`     // see SavedStep

	SavedIn string `json:"SavedIn,omitempty"` // a queue; only if the job has moved
	Sent    uint32 `json:"Sent,omitzero"`     // the jobs of a step, or 1 for a signal that was a send
	Ends    string `json:"Ends,omitempty"`    // of a stop

	OtherNames []string `json:"OtherNames,omitempty"` // of the wait that a timeout or a stop has ended

	// Of a call.
	Queue    string   `json:"Queue,omitempty"`
	Children []string `json:"Children,omitempty"`
	Hashes   []string `json:"Hashes,omitempty"` // of their bodies

	// A repeated call keeps its position, although it is newer than this many entries.
	RepeatedAfter uint32 `json:"RepeatedAfter,omitzero"`

	// Of a child. A compensation has Queue, and an ID once it is sent.
	Index *uint32 `json:"Index,omitzero"`
	ID    string  `json:"MessageId,omitempty"`
}

// stepKindNames are the values of Kind, in the order of fsmpb.StepKind.
var stepKindNames = func() []string {
	names := make([]string, len(fsmpb.StepKind_name))
	for kind, name := range fsmpb.StepKind_name {
		names[kind] = strings.ToLower(name)
	}
	return names
}()

func StepsOf(all []*fsmpb.Step) []StepView {
	if len(all) == 0 {
		return nil
	}
	out, isParallel, awaited := make([]StepView, len(all)), parallelEntries(all), awaitedSignal(all)
	for i, e := range all {
		out[i] = StepView{
			Kind: stepKindNames[e.Kind], Name: e.Name, Time: TimestampOf(e.AtMs), Value: e.Value, Error: e.Error,
			Voided: TimestampOrNull(e.VoidMs), Began: TimestampOrNull(e.BeganMs), By: e.By, Queue: e.Queue, SavedIn: e.SavedIn,
			Sent: e.Sent, OtherNames: e.OtherNames, ID: idOrNothing(e.Child), Technical: e.Technical, RepeatedAfter: e.RepeatedAfter,
			ReplayMs: e.ReplayMs, Parallel: isParallel[i], Awaited: e == awaited, Meta: e.Meta,
		}
		if e.Kind == fsmpb.StepKind_STOP {
			out[i].Ends = stepKindNames[e.Ends]
		}
		for hash := range slices.Chunk(e.Hashes, limits.ItemHashBytes) {
			out[i].Hashes = append(out[i].Hashes, hex.EncodeToString(hash))
		}
		for _, number := range e.Children {
			out[i].Children = append(out[i].Children, jobid.Format(number))
		}
		if e.Kind == fsmpb.StepKind_CHILD {
			out[i].Index = &e.Index
		}
	}
	return out
}

// WaitingView is the JSON of what a job waits for.
type WaitingView struct {
	Kind     string `json:"Kind"`
	Name     string `json:"Name"`
	Children uint32 `json:"Children,omitzero"`
	Open     uint32 `json:"Open,omitzero"` // children that have not ended

	OtherNames []string `json:"OtherNames,omitempty"`
}

func waitingOf(w *fsmpb.Waiting) *WaitingView {
	if w == nil {
		return nil
	}
	return &WaitingView{Kind: stepKindNames[w.Kind], Name: w.Name, Children: w.Children, Open: w.Open, OtherNames: w.OtherNames}
}

// ParentView is the JSON of the job that has sent a child.
type ParentView struct {
	Queue string `json:"Queue"`
	ID    string `json:"MessageId"`
	Index uint32 `json:"Index"`
	Call  string `json:"Call,omitempty"` // its name, if the child ends with its parent
}

func parentOf(p *fsmpb.Parent) *ParentView {
	if p == nil {
		return nil
	}
	return &ParentView{Queue: p.Queue, ID: jobid.Format(p.Number), Index: p.Index, Call: p.Call}
}

// SignalFields are the fields of a signal, in a request and on a stream.
type SignalFields struct {
	ID    string `json:"MessageId"`
	Key   string `json:"MessageDeduplicationId"`
	Group string `json:"MessageGroupId"` // of the key, if keys belong to groups
	Name  string `json:"Name"`
	Value string `json:"Value"`

	Version string `json:"IfVersion"`
}

// Encode validates the signal. given are the idempotency keys of the request.
func (in *SignalFields) Encode(given []string) (*fsmpb.SignalMessage, error) {
	return in.encode(given, "SignalMessage")
}

func (in *SignalFields) encode(given []string, action string) (*fsmpb.SignalMessage, error) {
	if in.ID == "" && in.Key == "" {
		return nil, apierror.Invalid("MessageId", "be given, or instead MessageDeduplicationId")
	}
	name := MessageName{MessageID: in.ID, Key: in.Key, Group: in.Group, Version: in.Version}
	if err := name.Check(func(name string) string { return name }); err != nil {
		return nil, err
	}
	if err := checkStepName("Name", in.Name); err != nil {
		return nil, err
	}
	if err := checkStepValue("Value", in.Value); err != nil {
		return nil, err
	}
	out := &fsmpb.SignalMessage{Job: &fsmpb.Receipt{Key: in.Key, Group: in.Group, Version: in.Version}, Name: in.Name, Value: in.Value}
	out.Job.Number, _ = jobid.Parse(in.ID)
	key, err := idempotencyKey(given, action, nil, nil)
	if key != nil {
		h := sha256.New()
		AddToHash(h, key.RequestHash)
		for _, part := range []string{idOrNothing(out.Job.Number), in.Key, in.Group, in.Name, in.Value} {
			AddToHash(h, []byte(part))
		}
		key.RequestHash, out.IdempotencyKey = h.Sum(nil), key
	}
	return out, err
}

// SignalRequest is the JSON of SignalMessage.
type SignalRequest struct {
	Action string `json:"Action"`
	SignalFields
}

// SignalError gives a missing job its own sentence, because the usual ones suggest fields that a signal does not have.
func SignalError(c *fsmpb.SignalMessage, err error) error {
	if e, ok := errors.AsType[*errcode.Error](err); ok && e.PublicCode() == errcode.MessageNotFound {
		e.Code = apierror.CodeNoJobToSignal
		if c.Stop {
			e.Code = apierror.CodeNoJobToStop
		}
	}
	return err
}
