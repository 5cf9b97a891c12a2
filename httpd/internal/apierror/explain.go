package apierror

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// Explain returns the status, the public code and the text of an error. An unknown code is a bug, so only the log has its text.
func Explain(e *errcode.Error) (status int, code, text string) {
	if e.FollowUp > 0 {
		reason := *e
		reason.FollowUp = 0
		if e.Code == errcode.QueueFull && e.Quota == "" {
			reason.Detail = fmt.Sprintf("Its queue would have more than %d messages, which is max_length, or twice that with Overflow. "+
				"Receive and delete messages there, or raise max_length.", e.Limit)
		}
		status, code, text = Explain(&reason)
		return status, code, fmt.Sprintf("Nothing was changed, because Send[%d] cannot be sent. %s", e.FollowUp-1, text)
	}
	code = e.PublicCode()
	x, ok := Explanations[e.Code]
	if !ok {
		x, ok = Explanations[code]
	}
	switch {
	case !ok || code == auth.CodeInternal:
		x = Explanations[auth.CodeInternal]
		return x.Status, auth.CodeInternal, x.Text
	case e.Detail != "":
		return x.Status, code, e.Detail
	case e.Quota != "" && code == errcode.QueueFull:
		x.Text = quotaText(e)
	}
	name, others, reason := "", "", "no details"
	if len(e.Names) > 0 {
		name, others = e.Names[0], strings.Join(e.Names[1:], ", ")
	}
	if e.Cause != nil {
		reason = e.Cause.Error()
	}
	values := strings.NewReplacer("{count}", strconv.FormatUint(e.Count, 10), "{limit}", strconv.FormatUint(e.Limit, 10),
		"{name}", name, "{others}", others, "{reason}", reason, "{quota}", e.Quota)
	return x.Status, code, values.Replace(x.Text)
}

// Invalid rejects a field. allowed completes the sentence "<field> must ...".
func Invalid(field, allowed string, args ...any) *errcode.Error {
	return &errcode.Error{Code: errcode.Invalid, Detail: field + " must " + fmt.Sprintf(allowed, args...) + "."}
}

// MayRetry reports whether a retry can succeed. The response then has a Retry-After header.
func MayRetry(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable || status == http.StatusInsufficientStorage
}

// ExplainRejection returns the public code and the text for a part of a request that the state machine has rejected.
func ExplainRejection(err error) (code, text string) {
	rejection, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		return "", ""
	}
	_, code, text = Explain(rejection)
	return code, text
}

// CheckResults returns an error if the cluster has not returned one result for each request.
func CheckResults(results, requests int) error {
	if results == requests {
		return nil
	}
	return &errcode.Error{Code: auth.CodeInternal, Unknown: true, Cause: fmt.Errorf("%d results for %d requests", results, requests)}
}

// quotaEffects begin the text for a quota that is not that of the request's own queue.
var quotaEffects = map[string]string{
	errcode.TargetFull:     "The message was not moved, because the queue {name} has no room. ",
	errcode.SubscriberFull: "The subscriber {name} has no room, so no subscriber got the message. ",
	errcode.RollbackFull:   "The step or call cannot begin, because the queue {name} has no room for its compensation. ",
	CodeChildrenBlocked:    "No child was sent, because the queue {name} has no room. ",
}

// quotaText replaces the text about max_length if a quota is the reason for queue_full.
func quotaText(e *errcode.Error) string {
	if e.Limit == 0 {
		return `An admin has marked the quota "{quota}" as full, so its queues reject sends. ` +
			"Retry later, or ask an admin."
	}
	return quotaEffects[e.Code] + `The quota "{quota}" has {count} bytes of unfinished jobs, ` +
		"and its max_bytes is {limit}. Finish or delete jobs, or ask an admin to raise the quota."
}
