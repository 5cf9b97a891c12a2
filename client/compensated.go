package client

// Compensated is the step or call that a compensation undoes.
type Compensated struct {
	Queue  string `json:"Queue"`     // of the job that was rolled back
	JobID  string `json:"MessageId"` // of that job
	Step   string `json:"Step"`      // the name of the step or call
	Reason string `json:"Reason"`    // why the job was rolled back

	// Value is the saved JSON of the step, or of the only child of a call. It is nil if nothing
	// successful was saved, and the step may then still have had its effect.
	Value *string `json:"Value,omitzero"`
	// Values has the saved JSON of each child of a call, and nil for a child that has failed.
	Values []*string `json:"Values,omitempty"`
}
