package client

import (
	"encoding/json" // v1: the types of users' step values are written for its rules
	"fmt"
)

// Compensated is the step or call that a compensation undoes.
type Compensated struct {
	Queue  string `json:"Queue"`     // the queue of the job that was rolled back
	JobID  string `json:"MessageId"` // the ID of the job that was rolled back
	Step   string `json:"Step"`      // the name of the step or call
	Reason string `json:"Reason"`    // why the job was rolled back

	// Value is the saved JSON of the step, or of the only child of a call. It is nil if nothing
	// successful was saved, and the step may then still have had its effect. See CompensatedValue.
	Value *string `json:"Value,omitzero"`
	// Values has the saved JSON of each child of a call, and nil for a child that has failed.
	Values []*string `json:"Values,omitempty"`
}

// CompensatedValue decodes the value of the step that a compensation undoes, or the result of the
// only child of its call. hasValue is false if d.Compensates or its Value is nil.
func CompensatedValue[T any](d Delivery) (value T, hasValue bool, err error) {
	if d.Compensates == nil || d.Compensates.Value == nil {
		return value, false, nil
	}
	err = d.Compensates.decode(*d.Compensates.Value, &value)
	return value, true, err
}

// CompensatedValues decodes the result of each child of the call that a compensation undoes. It is
// nil for a child that has failed. The list is empty unless the job compensates a call.
func CompensatedValues[T any](d Delivery) ([]*T, error) {
	if d.Compensates == nil {
		return nil, nil
	}
	values := make([]*T, len(d.Compensates.Values))
	for i, text := range d.Compensates.Values {
		if text == nil {
			continue
		}
		values[i] = new(T)
		if err := d.Compensates.decode(*text, values[i]); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// decode reads a saved text. An empty one leaves the zero value.
func (c *Compensated) decode(text string, into any) (err error) {
	if unsaved, ok := findUnsaved(text); ok {
		err = unsaved
	} else if text != "" {
		err = json.Unmarshal([]byte(text), into)
	}
	if err != nil {
		return fmt.Errorf("the value of %q cannot be read: %w", c.Step, err)
	}
	return nil
}
