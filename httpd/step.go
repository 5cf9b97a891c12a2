package httpd

import (
	"strings"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// savedStep is the outcome of a step, which a worker saves when it renews its lease.
type savedStep struct {
	Name  string    `json:"Name"`
	Value *string   `json:"Value"`
	Error *freeText `json:"Error"`
}

// encode validates the step. prefix precedes field names in error messages.
func (in *savedStep) encode(prefix string) (*fsmpb.Step, error) {
	out := &fsmpb.Step{Name: in.Name}
	if err := checkStepName(prefix+"Name", in.Name); err != nil {
		return nil, err
	}
	if in.Value != nil {
		out.Value = *in.Value
	}
	if in.Error != nil {
		var err error
		if out.Error, err = in.Error.within(prefix+"Error", fsm.MaxErrorBytes); err != nil {
			return nil, err
		}
	}
	switch {
	case out.Error != "" && out.Value != "":
		return nil, invalid(prefix+"Error", "not be given with Value, because a step either succeeds or fails")
	case in.Error != nil && in.Value == nil && out.Error == "":
		return nil, invalid(prefix+"Error", "not be empty, because the step would then count as successful")
	}
	return out, checkStepValue(prefix+"Value", out.Value)
}

// checkStepName validates the name of a step, a wait or a signal.
func checkStepName(field, name string) error {
	if name == "" || len(name) > fsm.MaxStepNameBytes {
		return invalid(field, "be 1 to %d bytes; this one has %d", fsm.MaxStepNameBytes, len(name))
	}
	return nil
}

// checkStepValue validates the value of a step or a signal.
func checkStepValue(field, value string) error {
	if len(value) > fsm.MaxStepBytes {
		return invalid(field, "be at most %d bytes; this one has %d. Store a large value elsewhere, and pass its address",
			fsm.MaxStepBytes, len(value))
	}
	return nil
}

// stepView is the JSON of an entry of a job.
type stepView struct {
	Kind   string     `json:"Kind"`
	Name   string     `json:"Name"`
	Time   timestamp  `json:"Time"`
	Value  string     `json:"Value,omitempty"`
	Error  string     `json:"Error,omitempty"`
	Voided *timestamp `json:"Voided,omitempty"`
	Began  *timestamp `json:"Began,omitempty"` // of a sleep or a timeout
	By     string     `json:"By,omitempty"`

	// Of a call.
	Queue    string   `json:"Queue,omitempty"`
	Children []string `json:"Children,omitempty"`

	// Of a child.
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

func stepsOf(all []*fsmpb.Step) []stepView {
	if len(all) == 0 {
		return nil
	}
	out := make([]stepView, len(all))
	for i, e := range all {
		out[i] = stepView{
			Kind: stepKindNames[e.Kind], Name: e.Name, Time: timestampOf(e.AtMs), Value: e.Value, Error: e.Error,
			Voided: timestampOrNull(e.VoidMs), Began: timestampOrNull(e.BeganMs), By: e.By, Queue: e.Queue,
		}
		for _, number := range e.Children {
			out[i].Children = append(out[i].Children, fsm.MessageID(number))
		}
		if e.Kind == fsmpb.StepKind_CHILD {
			out[i].Index, out[i].ID = &e.Index, fsm.MessageID(e.Child)
		}
	}
	return out
}

// waitingView is the JSON of what a job waits for.
type waitingView struct {
	Kind     string `json:"Kind"`
	Name     string `json:"Name"`
	Children uint32 `json:"Children,omitzero"`
	Open     uint32 `json:"Open,omitzero"` // children that have not ended
}

func waitingOf(w *fsmpb.Waiting) *waitingView {
	if w == nil {
		return nil
	}
	return &waitingView{Kind: stepKindNames[w.Kind], Name: w.Name, Children: w.Children, Open: w.Open}
}

// parentView is the JSON of the job that has sent a child.
type parentView struct {
	Queue string `json:"Queue"`
	ID    string `json:"MessageId"`
	Index uint32 `json:"Index"`
}

func parentOf(p *fsmpb.Parent) *parentView {
	if p == nil {
		return nil
	}
	return &parentView{Queue: p.Queue, ID: fsm.MessageID(p.Number), Index: p.Index}
}
