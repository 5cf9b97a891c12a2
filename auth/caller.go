package auth

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Cluster is the part of this node's cluster member that callers and Authenticator use.
type Cluster interface {
	// Propose applies a command on all nodes.
	Propose(ctx context.Context, command *fsmpb.Command) (*fsmpb.Result, error)
	// Receive leases messages and waits for the first one. If ctx ends early, the messages return
	// to their queue.
	Receive(ctx context.Context, command *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error)
	// Merge applies operations on single messages together with those of other clients, and calls done with the results.
	Merge(by *fsmpb.Principal, part *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone)
	// Read sees every write that was acknowledged before the call.
	Read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error)
	// ReadStale reads the state of this node, which may be old.
	ReadStale(query *fsmpb.Query) (*fsmpb.QueryResult, error)
	// Keys returns this node's copy of the cluster's keys, which may be old. It fails if there is
	// none yet.
	Keys(ctx context.Context) (*fsmpb.Keys, error)
	// Now returns the time against which tokens expire. It is never behind the clock of this node's
	// state, which forgets a logout when its tokens have expired.
	Now() time.Time
}

// Method is the kind of credential that a client sent.
type Method string

// The methods.
const (
	ByNothing     Method = ""
	ByPassword    Method = "password"
	ByToken       Method = "token"
	ByAPIKey      Method = "api_key"
	ByIssuer      Method = "issuer" // a token of a trusted issuer, or the login cookie that it has led to
	ByLocalSecret Method = "local"
)

// Codes of errors that the state machine does not know.
const (
	CodeTokenExpired       = "token_expired"
	CodeInvalidCredentials = "invalid_credentials"
	CodeIssuerUnavailable  = "issuer_unavailable"
	CodeTooManyAttempts    = "too_many_attempts"
	CodeBusy               = "busy"
	CodeOverloaded         = "overloaded"
	CodeTimeout            = "timeout"
	CodeInternal           = "internal"
)

// Caller is a client whose credential this node has checked. Requests reach the cluster only
// through it. The state machine decides whether the credential is still valid and what the caller
// may do. A Caller without a credential can use only commands that need none, such as a login with
// a verified password.
type Caller struct {
	ID      uint64 // of the user, the API key or the subject; 0: the credential is unknown, or there is none
	Method  Method
	Expires time.Time // of the access token; zero: there is none

	Request   *http.Request // for the audit trail; nil: this node itself
	RequestID string

	auth        *Authenticator
	principal   *fsmpb.Principal
	accessKeyID string // of an SQS signature
	keyName     string // set if this request had to look up its API key
}

// Propose applies a command on all nodes.
func (c *Caller) Propose(ctx context.Context, command *fsmpb.Command) (*fsmpb.Result, error) {
	c.sign(command)
	result, err := c.auth.cluster.Propose(ctx, command)
	c.auth.logAudit(result.GetAudit())
	return result, c.check(asError(err, true))
}

// Receive leases messages and waits for the first one. If ctx ends early, the messages return to
// their queue.
func (c *Caller) Receive(ctx context.Context, command *fsmpb.Command, wait time.Duration) (*fsmpb.Result, error) {
	c.sign(command)
	result, err := c.auth.cluster.Receive(ctx, command, wait)
	c.auth.logAudit(result.GetAudit())
	return result, c.check(asError(err, true))
}

// Merge applies operations on single messages, which are all sends or include none. It does not block, and calls done
// with the results. With patient, nobody waits for them, so they can join a later log entry.
func (c *Caller) Merge(part *fsmpb.Part, patient bool, deadline time.Time, done fsm.PartDone) {
	c.auth.cluster.Merge(c.principal, part, patient, deadline, done)
}

// sign adds who sends a command, and for the audit trail also from where.
func (c *Caller) sign(command *fsmpb.Command) {
	command.Principal = c.principal
	if c.Request != nil && audit.IsAudited(command) {
		command.Origin = c.origin()
	}
}

// Read sees every write that was acknowledged before the call.
func (c *Caller) Read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	query.Principal = c.principal
	result, err := c.auth.read(ctx, query)
	return result, c.check(err)
}

// ReadStale reads the state of this node, which may be old.
func (c *Caller) ReadStale(_ context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	query.Principal = c.principal
	result, err := c.auth.readStale(query)
	return result, c.check(err)
}

// Verify returns an error if the leader does not know the caller, or if the caller lacks a right. nil
// means no right. Use it only for requests that are neither commands nor queries, and that the audit
// trail does not need.
func (c *Caller) Verify(ctx context.Context, right *fsmpb.Right) error {
	_, err := c.Read(ctx, lookup(nil, right))
	return err
}

// check forgets an API key that the state machine does not accept, and returns err.
func (c *Caller) check(err error) error {
	if err != nil && c.Method == ByAPIKey && errcode.Has(err, errcode.Unauthenticated) {
		c.auth.apiKeys.forget(c.principal.GetApiKey())
		c.auth.accessKeys.forget(c.accessKeyID)
	}
	return err
}

func (a *Authenticator) read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	result, err := a.cluster.Read(ctx, query)
	return result, asError(err, false)
}

func (a *Authenticator) readStale(query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	result, err := a.cluster.ReadStale(query)
	return result, asError(err, false)
}

// asError turns every error of the cluster into an *errcode.Error. Only a write can have an unknown
// outcome.
func asError(err error, isWrite bool) error {
	if err == nil {
		return nil
	}
	e := errcode.Error{Code: CodeInternal, Unknown: true, Cause: err}
	if known := (*errcode.Error)(nil); errors.As(err, &known) {
		e = *known
	} else if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		e.Code = CodeTimeout
	}
	e.Unknown = e.Unknown && isWrite
	return &e
}

// Name returns the name of the user, the API key or the subject. It can read the state of this
// node, and returns an empty string for an API key or subject that the state does not accept.
func (c *Caller) Name() string {
	if c.ID == 0 {
		return ""
	}
	if name := cmp.Or(c.principal.GetName(), c.keyName); name != "" {
		return name
	}
	found, _ := c.auth.readStale(lookup(c.principal, nil)) // an error leaves the name empty
	return found.GetCaller().GetName()
}
