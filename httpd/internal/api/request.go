package api

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/gin-gonic/gin"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// Request is an HTTP request and what its handler adds to the response.
type Request struct {
	HTTP      *http.Request
	Ctx       context.Context     // ends when the client disconnects; carries the request ID to other nodes
	Writer    http.ResponseWriter // only for deadlines; the server writes the response
	ID        string
	Params    gin.Params       // still escaped: see Param
	Queue     string           // {name} in the path
	Body      []byte           // valid until the handler returns
	Held      quota.HeldMemory // memory for the response; the server releases it
	Caller    auth.Caller      // who sent it
	CookieErr error            // why the login cookie of the console gave no caller
	Action    string           // of a message request or an SQS request

	Signature *auth.Signature // of an SQS request; nil: none, or it need not be checked

	Connection quota.Holding // taken by Polls.Begin, until the handler returns

	Replayed bool   // this is the stored response to an earlier request
	Ignored  string // header Ignored-Fields; empty: none
	Warning  string // field of the response about ignored fields or contradicting settings; empty: none

	// For the counts of the caller:
	IsCounted       bool
	BodyBytes       int64 // including discarded ones
	HasRejectedSend bool
	IsAbandoned     bool // the client left before the response, as one that stops a long poll does

	EndLongList func() // lets the next long list start; nil: this is not one

	Received *fsmpb.ReceiveResult // the messages of the response
	Lease    cluster.Lease        // of these messages
}

// Param returns a parameter of the path, or an empty string if its escapes are invalid. It can
// contain any bytes.
func (r *Request) Param(name string) string {
	value, err := url.PathUnescape(r.Params.ByName(name))
	if err != nil {
		return ""
	}
	return value
}

// Identified sets who sent the request, and returns err.
func (r *Request) Identified(by auth.Caller, err error) error {
	r.Caller = by
	r.Caller.Request, r.Caller.RequestID = r.HTTP, r.ID
	return err
}

// CheckQueueInPath returns queue_not_found for an invalid name in the path.
func CheckQueueInPath(r *Request) error {
	if !decode.IsQueueName(r.Queue) {
		return &errcode.Error{Code: errcode.QueueNotFound}
	}
	return nil
}

// NoteSent remembers a rejected message, because the status of a batch does not show it.
func (r *Request) NoteSent(sent *fsmpb.SendResult) {
	isRejected := func(e *fsmpb.SendException) bool { return e.Error != nil }
	if sent.GetError() != nil || slices.ContainsFunc(sent.GetExceptions(), isRejected) {
		r.HasRejectedSend = true
	}
}
