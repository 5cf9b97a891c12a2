package wire

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// PauseRequest stops the deliveries of a job's queue or group for a time.
type PauseRequest struct {
	Scope   string         `json:"Scope"`
	Seconds decode.Integer `json:"Seconds"`
}

// encode validates the request, which can be nil.
func (p *PauseRequest) encode(field func(name string) string, handle string) (*fsmpb.PauseRequest, error) {
	switch {
	case p == nil:
		return nil, nil
	case handle == "":
		return nil, apierror.Invalid(field("Pause"), "be given only with ReceiptHandle. Operators use the queue setting paused")
	case p.Scope != "queue" && p.Scope != "group":
		return nil, apierror.Invalid(field("Pause.Scope"), "be queue or group")
	case !p.Seconds.Given:
		return nil, apierror.Invalid(field("Pause.Seconds"), "be given")
	}
	seconds, err := p.Seconds.Between(field("Pause.Seconds"), 0, int64(limits.MaxDelay.Seconds()), 0)
	return &fsmpb.PauseRequest{Group: p.Scope == "group", Seconds: uint32(seconds)}, err
}

// JobPause is the JSON of a pause that a job has asked for.
type JobPause struct {
	Until Timestamp `json:"until"`
	Job   string    `json:"job"`
}

// JobPauseOf returns nil for nil.
func JobPauseOf(p *fsmpb.JobPause) *JobPause {
	if p == nil {
		return nil
	}
	return &JobPause{TimestampOf(p.UntilMs), jobid.Format(p.Job)}
}
