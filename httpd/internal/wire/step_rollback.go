package wire

import (
	"net/http"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// KnowsRollbacks reports whether a worker says that it keeps the rules of compensations and commits.
func KnowsRollbacks(h http.Header) bool { return hasFeature(h, "rollbacks") && CountsTries(h) }

// KnowsEditions reports whether a worker wants Edition in its deliveries.
func KnowsEditions(h http.Header) bool { return hasFeature(h, "editions") && KnowsRollbacks(h) }

// CheckWorker rejects the options of a worker that would never get its job again. o can be nil.
func CheckWorker(o *fsmpb.RollbackOptions, knowsRollbacks bool) error {
	if o == nil || knowsRollbacks {
		return nil
	}
	return apierror.Invalid("OnRollback and Commit", `come with the header "Fastqueue-Features: tries, rollbacks", `+
		"because only receives with that header get the job from then on")
}

// RollbackOptions are the fields that a try and a call share.
type RollbackOptions struct {
	OnRollback *FollowUp `json:"OnRollback"`
	Commit     bool      `json:"Commit"`
}

// encodeOptions returns nil if there are none. prefix precedes field names in error messages.
func (in RollbackOptions) encodeOptions(prefix string, clock Clock) (*fsmpb.RollbackOptions, error) {
	job, field := in.OnRollback, prefix+"OnRollback"
	switch {
	case job == nil && !in.Commit:
		return nil, nil
	case job == nil:
		return &fsmpb.RollbackOptions{Commit: true}, nil
	case !decode.IsQueueName(job.Queue):
		return nil, apierror.Invalid(field+".Queue", "be the name of a queue, %s", decode.QueueNameRule)
	case job.ReadyAt != nil:
		return nil, apierror.Invalid(field+".ReadyAt", "not be given. Use DelaySeconds, which counts from the rollback")
	case job.Size() > limits.MaxStepBytes:
		return nil, apierror.Invalid(field, "have at most %d bytes; this one has %d. Pass only the key of what it undoes",
			limits.MaxStepBytes, job.Size())
	}
	var one Outgoing
	if err := one.Add(&job.SendFields, field+".", clock); err != nil {
		return nil, err
	}
	if job.Key != nil || job.IfExists != nil || one.Messages[0].Set != "" {
		return nil, apierror.Invalid(field, "have no MessageDeduplicationId, IfExists or Set, because a rollback always sends it")
	}
	_, err := one.Seal(nil, "", clock)
	return &fsmpb.RollbackOptions{OnRollback: FollowUps{*job}.Queued(&one)[0], Commit: in.Commit}, err
}

// RollbackView is the JSON that says whether a job can still be rolled back.
type RollbackView struct {
	State         string `json:"State"`
	Compensations uint32 `json:"Compensations"`
	Commit        string `json:"Commit,omitempty"`
}

func rollbackOf(r *fsmpb.Rollback) *RollbackView {
	if r == nil {
		return nil
	}
	return &RollbackView{strings.ToLower(r.State.String()), r.Compensations, r.Commit}
}

// CompensatedView is the JSON that tells a compensation what it undoes.
type CompensatedView struct {
	Queue  string    `json:"Queue"`
	ID     string    `json:"MessageId"`
	Step   string    `json:"Step"`
	Reason string    `json:"Reason"`
	Value  *string   `json:"Value,omitzero"`   // of the step, or of the only child of a call
	Meta   string    `json:"Meta,omitzero"`    // of the step
	Values []*string `json:"Values,omitempty"` // of each child of a call; null: it has failed
}

// CompensatedOf returns nil for a job that is no compensation.
func CompensatedOf(c *fsmpb.Compensated) *CompensatedView {
	if c == nil {
		return nil
	}
	out := &CompensatedView{Queue: c.Queue, ID: jobid.Format(c.Job), Step: c.Step, Reason: c.Reason}
	if len(c.Values) == 1 {
		out.Value, out.Meta = c.Values[0].Value, c.Values[0].Meta
	}
	if c.IsCall {
		for _, saved := range c.Values {
			out.Values = append(out.Values, saved.Value)
		}
	}
	return out
}
