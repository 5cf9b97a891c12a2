package apicall

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Request is one request of the HTTP API, which may need several attempts.
type Request struct {
	Method string
	Path   string                // what follows /v1, with the query
	In     any                   // encoded as JSON when not nil
	Out    any                   // decoded from JSON when not nil
	Read   func(io.Reader) error // reads a successful response when not nil
	Header *http.Header          // receives the header of the response when not nil
	Wait   time.Duration         // how much longer than usual the response may take

	Repeatable    bool   // a retry does no harm
	Anonymous     bool   // the request has no credentials
	Authorization string // the Authorization header, in place of the client's credentials
	Host          string // the Host header, if it is not the URL's
}

// Sender sends requests with the nodes, credentials and retries of a client.Client.
type Sender interface {
	// Do sends a request, and retries it where that is safe. A rejection is a *client.Error.
	Do(ctx context.Context, r Request) error
	// HasCredentials reports whether the client has credentials, or may find tokens in its store.
	HasCredentials() bool
}

// SenderOf returns the Sender of a *client.Client. Package client sets it.
var SenderOf func(client any) Sender
