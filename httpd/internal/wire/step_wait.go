package wire

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// JobWait is what a job waits for after its return.
type JobWait struct {
	Kind     string   `json:"Kind"`
	Name     string   `json:"Name"`
	Queue    string   `json:"Queue"` // of the children
	Children children `json:"Children"`
	Postpone bool     `json:"Postpone"` // if the children have no room
	Progress *string  `json:"Progress"`

	OtherNames decode.BoundedList[string] `json:"OtherNames"` // of signals
	Stoppable  bool                       `json:"Stoppable"`
	Parallel   bool                       `json:"Parallel"` // as in SavedStep. Only a call keeps it
	Meta       string                     `json:"Meta"`     // likewise
	Read       decode.Integer             `json:"Read"`     // the position of the signal that the run has got last, from 1
	RollbackOptions
	replayTime
}

// children is a JSON array of at most limits.MaxChildren elements.
type children []SendFields

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (l *children) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return decode.ReadList(d, (*[]SendFields)(l), limits.MaxChildren)
}

// Size returns how many bytes of the children count towards the limit of a request. w can be nil.
func (w *JobWait) Size() (n int) {
	if w != nil {
		for i := range w.Children {
			n += w.Children[i].Size()
		}
	}
	return n
}

// addSteps validates the fields of a return that belong to steps, and adds them to its command.
func (m *MessageReturn) addSteps(out *fsmpb.MessageReturn, field func(name string) string, clock Clock) (err error) {
	if m.FailedStep != nil {
		if m.Handle == "" || !m.Dead {
			return apierror.Invalid(field("FailedStep"), "be given only with ReceiptHandle and Dead")
		}
		if err := checkStepName(field("FailedStep"), *m.FailedStep); err != nil {
			return err
		}
		out.FailedStep = *m.FailedStep
	}
	signal, err := m.FailedSignal.Between(field("FailedSignal"), 1, limits.MaxDeadLetterSteps+limits.MaxSteps, 0)
	switch out.FailedSignal = uint32(signal); {
	case err != nil:
		return err
	case signal > 0 && m.FailedStep == nil:
		return apierror.Invalid(field("FailedSignal"), "be given only with FailedStep, which is the name of the signal")
	case m.Wait == nil:
		return nil
	case m.Handle == "":
		return apierror.Invalid(field("Wait"), "be given only with ReceiptHandle, because only the worker of a job can let it wait")
	case m.Error != "" || m.Dead || m.Queue != "":
		return apierror.Invalid(field("Wait"), "not be given with Error, Dead or Queue, because a wait is no failure and no move")
	}
	out.Wait, err = m.Wait.encode(out.DelayS, field, clock)
	if err == nil {
		out.Wait.ReplayMs, err = m.Wait.encodeReplayMs(field("Wait."))
	}
	if err == nil {
		out.Wait.Rollback, err = m.Wait.encodeOptions(field("Wait."), clock)
	}
	return err
}

// encode validates the wait of a return.
func (w *JobWait) encode(delayS *uint32, field func(name string) string, clock Clock) (*fsmpb.Wait, error) {
	out := &fsmpb.Wait{Kind: fsmpb.StepKind(slices.Index(stepKindNames, w.Kind)), Name: w.Name, Queue: w.Queue, Parallel: w.Parallel}
	out.Postpone, out.Progress, out.OtherNames, out.Stoppable = w.Postpone, w.Progress, w.OtherNames, w.Stoppable
	read, err := w.Read.Between(field("Wait.Read"), 1, limits.MaxDeadLetterSteps+limits.MaxSteps, 0)
	if err := cmp.Or(err, checkProgress(field, "Wait.Progress", w.Progress), checkStepValue(field("Wait.Meta"), w.Meta)); err != nil {
		return nil, err
	}
	out.Meta, out.Read = w.Meta, uint32(read)
	isCall := out.Kind == fsmpb.StepKind_CALL
	switch {
	case !isCall && out.Kind != fsmpb.StepKind_SLEEP && out.Kind != fsmpb.StepKind_SIGNAL:
		return nil, apierror.Invalid(field("Wait.Kind"), "be sleep, signal or call")
	case out.Kind == fsmpb.StepKind_SLEEP && delayS == nil:
		return nil, apierror.Invalid(field("DelaySeconds"), "be given, because it is the length of a sleep")
	case !isCall && (w.Queue != "" || len(w.Children) > 0):
		return nil, apierror.Invalid(field("Wait.Kind"), "be call, because the wait has Queue or Children")
	case !isCall && w.RollbackOptions != RollbackOptions{}:
		return nil, apierror.Invalid(field("Wait.Kind"), "be call, because the wait has OnRollback or Commit")
	case !isCall && w.Postpone:
		return nil, apierror.Invalid(field("Wait.Postpone"), "be given only with a call")
	case len(w.OtherNames) >= limits.MaxWaitNames || len(w.OtherNames) > 0 && out.Kind != fsmpb.StepKind_SIGNAL:
		return nil, apierror.Invalid(field("Wait.OtherNames"), "have at most %d names, and be given only with the kind signal", limits.MaxWaitNames-1)
	case isCall && delayS != nil && *delayS == 0:
		return nil, apierror.Invalid(field("DelaySeconds"), "be at least 1, because it is the timeout of a call")
	case isCall && !decode.IsQueueName(w.Queue):
		return nil, apierror.Invalid(field("Wait.Queue"), "be the name of a queue, %s", decode.QueueNameRule)
	case isCall && len(w.Children) == 0:
		return nil, apierror.Invalid(field("Wait.Children"), "be an array of 1 to %d elements", limits.MaxChildren)
	}
	if err := checkStepName(field("Wait.Name"), w.Name); err != nil {
		return nil, err
	}
	for i, name := range w.OtherNames {
		if err := checkStepName(field(fmt.Sprintf("Wait.OtherNames[%d]", i)), name); err != nil {
			return nil, err
		}
	}
	out.HasTimeout = isCall && delayS != nil
	if err := CheckSize(w.Size()); err != nil {
		return nil, err
	}
	var all Outgoing
	for i := range w.Children {
		child, prefix := &w.Children[i], field(fmt.Sprintf("Wait.Children[%d]", i))
		if child.Key != nil || child.IfExists != nil {
			return nil, apierror.Invalid(prefix, "have neither MessageDeduplicationId nor IfExists, because each item needs its own job")
		}
		if err := all.Add(child, prefix+".", clock); err != nil {
			return nil, err
		}
	}
	_, err = all.Seal(nil, "", clock)
	out.Children = all.Messages
	return out, err
}

// CallError gives the children of a call their own sentences, because they share their codes with follow-up jobs and moves.
func CallError(err error) error {
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		return err
	}
	switch child := e.FollowUp; {
	case child > 0:
		e.FollowUp = 0
		_, _, reason := apierror.Explain(e)
		e.Detail = fmt.Sprintf("Nothing was changed, because Wait.Children[%d] cannot be sent. %s", child-1, reason)
	case e.Code == errcode.TargetFull:
		e.Code = apierror.CodeChildrenBlocked
	case e.Code == errcode.TargetNotFound:
		e.Code = apierror.CodeChildrenNoQueue
	}
	return e
}
