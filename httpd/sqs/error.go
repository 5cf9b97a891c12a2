package sqs

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Error is an error in the form of SQS.
type Error struct {
	Type    string // name in the JSON protocol
	Code    string // name in the query protocol; empty: Type
	Status  int    // 0: 400
	Message string
	Cause   error // for the log
}

// Error implements error.
func (e *Error) Error() string {
	text := e.Type + ": " + e.Message
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

func (e *Error) code() string {
	if e.Code != "" {
		return e.Code
	}
	return e.Type
}

func (e *Error) status() int {
	if e.Status != 0 {
		return e.Status
	}
	return http.StatusBadRequest
}

// fault says whether the client should change the request or retry it.
func (e *Error) fault() string {
	if e.status() >= http.StatusInternalServerError {
		return "Receiver"
	}
	return "Sender"
}

// namespace precedes the type. Errors of the service model have another one than those of Amazon's framework.
func (e *Error) namespace() string {
	if modelled[e.Type] {
		return "com.amazonaws.sqs"
	}
	return "com.amazon.coral.service"
}

// modelled has the errors of the service model.
var modelled = map[string]bool{
	"QueueDoesNotExist": true, "QueueNameExists": true, "ReceiptHandleIsInvalid": true, "MessageNotInflight": true,
	"InvalidMessageContents": true, "InvalidAttributeName": true, "InvalidAttributeValue": true, "EmptyBatchRequest": true,
	"TooManyEntriesInBatchRequest": true, "BatchEntryIdsNotDistinct": true, "InvalidBatchEntryId": true, "BatchRequestTooLong": true,
	"UnsupportedOperation": true, "OverLimit": true, "RequestThrottled": true, "ResourceNotFoundException": true,
	"InvalidAddress": true, "InvalidSecurity": true,
}

// withPrefix returns an error whose code has a prefix in the query protocol.
func withPrefix(name, message string) *Error {
	return &Error{Type: name, Code: "AWS.SimpleQueueService." + name, Message: message}
}

func queueDoesNotExist() *Error {
	return &Error{Type: "QueueDoesNotExist", Code: "AWS.SimpleQueueService.NonExistentQueue", Message: "The specified queue does not exist."}
}

func invalidParameter(format string, args ...any) *Error {
	return &Error{Type: "InvalidParameterValueException", Code: "InvalidParameterValue", Message: fmt.Sprintf(format, args...)}
}

func invalidValue(value, parameter, reason string) *Error {
	return invalidParameter("Value %s for parameter %s is invalid. Reason: %s", value, parameter, reason)
}

func missingParameter(name string) *Error {
	return &Error{Type: "MissingRequiredParameterException", Code: "MissingParameter", Message: "The request must contain the parameter " + name + "."}
}

func unknownOperation() *Error {
	return &Error{Type: "UnknownOperationException", Status: http.StatusNotFound}
}

func invalidAction(name string) *Error {
	return &Error{Type: "InvalidAction", Message: fmt.Sprintf("The action %s is not valid for this endpoint.", name)}
}

// errorOf translates an error of the cluster or of the state machine.
func errorOf(err error, c *call) *Error {
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			return unavailable(err)
		}
		return &Error{Type: "InternalFailure", Status: http.StatusInternalServerError, Message: "Internal error. Search the log of the node for this request ID.", Cause: err}
	}
	translated := translate(e, c)
	translated.Cause = err
	return translated
}

// unavailable is an error that every SDK retries.
func unavailable(cause error) *Error {
	return &Error{Type: "ServiceUnavailable", Status: http.StatusServiceUnavailable, Message: "The cluster has no leader or too much work. Retry the request.", Cause: cause}
}

// rejection translates the result for one message.
func rejection(e *fsmpb.Error, c *call) *Error {
	if e.GetCode() == "" {
		return nil
	}
	return errorOf(errcode.Of(e), c)
}

// translate returns the error for a code of the state machine or of the cluster.
func translate(e *errcode.Error, c *call) *Error {
	switch e.Code {
	case auth.CodeSignatureMissing:
		return &Error{Type: "MissingAuthenticationToken", Status: http.StatusForbidden, Message: e.Detail}
	case auth.CodeSignatureIncomplete:
		return &Error{Type: "IncompleteSignature", Message: e.Detail}
	case auth.CodeSignatureExpired:
		return &Error{Type: "RequestExpired", Message: e.Detail}
	case auth.CodeSignatureWrong:
		return &Error{Type: "SignatureDoesNotMatch", Status: http.StatusForbidden, Message: e.Detail}
	case errcode.GroupMissing:
		return missingParameter("MessageGroupId")
	case errcode.KeyMissing:
		return invalidParameter("The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	case errcode.LeaseExpired:
		return invalidParameter("The receipt handle has expired.")
	case errcode.MessageTooLong:
		if c.Action == "SendMessageBatch" {
			return invalidParameter("One or more parameters cannot be validated. Reason: Message must be shorter than %d bytes.", e.Limit)
		}
		return tooLong(int(e.Limit))
	case errcode.MessageNotFound, errcode.ReceiptInvalid, errcode.ReceiptSuperseded:
		return &Error{Type: "ReceiptHandleIsInvalid", Status: http.StatusNotFound, Message: "The receipt handle is not valid for this queue."}
	case errcode.TooManyTags:
		return invalidParameter("Too many tags added for queue %s.", c.queue)
	case errcode.CopyTooLong, errcode.CopiesTooLarge:
		return invalidParameter("%s", c.explain(e))
	case errcode.SubscriberFull:
		return &Error{Type: "OverLimit", Status: http.StatusForbidden, Message: c.explain(e)}
	case errcode.QueueFull, errcode.TargetFull:
		if e.Quota != "" {
			return &Error{Type: "OverLimit", Status: http.StatusForbidden, Message: c.explain(e)}
		}
		return &Error{Type: "OverLimit", Status: http.StatusForbidden, Message: fmt.Sprintf("The queue has %d messages, and its max_length is %d.", e.Count, e.Limit)}
	}
	switch e.PublicCode() {
	case errcode.Unauthenticated:
		return &Error{Type: "InvalidClientTokenId", Status: http.StatusForbidden, Message: "The security token included in the request is invalid."}
	case errcode.Forbidden:
		right := ""
		if len(e.Names) > 0 {
			right = e.Names[0]
		}
		return &Error{Type: "AccessDeniedException", Code: "AccessDenied", Status: http.StatusForbidden, Message: fmt.Sprintf("The API key needs the right %q for this.", right)}
	case errcode.QueueNotFound:
		return queueDoesNotExist()
	case errcode.Invalid:
		return invalidParameter("%s", c.explain(e))
	case errcode.LimitReached:
		return &Error{Type: "OverLimit", Status: http.StatusForbidden, Message: c.explain(e)}
	case auth.CodeInternal:
		return &Error{Type: "InternalFailure", Status: http.StatusInternalServerError, Message: "Internal error. Search the log of the node for this request ID."}
	}
	retry := unavailable(nil)
	if c.Explain != nil {
		switch status, text := c.Explain(e); {
		case status < http.StatusInternalServerError && status != http.StatusTooManyRequests:
			return &Error{Type: "InvalidRequest", Status: status, Message: text} // a retry cannot succeed
		case status == http.StatusInsufficientStorage, e.Code == cluster.CodeStandby: // an operator has to act
			retry.Message = text
		}
	}
	return retry
}

// explain returns the sentence of the v1 API for an error.
func (c *call) explain(e *errcode.Error) string {
	if e.Detail != "" || c.Explain == nil {
		return e.Detail
	}
	_, text := c.Explain(e)
	return text
}
