package apierror

import (
	"errors"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Outcomes of a failed write.
const (
	OutcomeNotApplied = "not_applied"
	OutcomeUnknown    = "unknown"
)

// Body is the JSON of every error.
type Body struct {
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	Right     string `json:"right,omitempty"` // the missing one, only if the code is forbidden
	RequestID string `json:"request_id"`
	Outcome   string `json:"outcome,omitempty"` // only for writes
}

// Response builds the response to a failed request. The text of an unexpected error is only
// for the log.
func Response(err error, requestID string, isWrite bool) (status int, retryAfter time.Duration, body Body) {
	e := &errcode.Error{Code: auth.CodeInternal, Unknown: true}
	errors.As(err, &e)
	status, code, detail := Explain(e)
	body = Body{Detail: detail, Code: code, RequestID: requestID}
	if code == errcode.Forbidden && len(e.Names) > 0 {
		body.Right = e.Names[0]
	}
	if isWrite {
		body.Outcome = OutcomeNotApplied
		if e.Unknown {
			body.Outcome = OutcomeUnknown
		}
	}
	if MayRetry(status) {
		retryAfter = max(e.RetryAfter, time.Second)
	}
	return status, retryAfter, body
}
