package sqs

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Caller is the client whose signature was checked.
type Caller interface {
	Propose(ctx context.Context, command *fsmpb.Command) (*fsmpb.Result, error)
	Read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error)
	// Receive leases messages and waits for the first one. If the response does not reach the client, the messages return to
	// their queue.
	Receive(ctx context.Context, command *fsmpb.Command, wait time.Duration) (*fsmpb.ReceiveResult, error)
}

// Request is a request of an SQS client.
type Request struct {
	HTTP       *http.Request
	Body       []byte
	ID         string // for the response and the log
	Address    string // of queue URLs: scheme and host, as the client sees them
	Region     string // of the signature; empty: none
	Caller     Caller
	ReceiptKey []byte                                         // of receipt handles
	Explain    func(*errcode.Error) (status int, text string) // as in the v1 API
	Action     string                                         // set by Serve
}

// Response is what the client gets.
type Response struct {
	Status int
	Header map[string]string
	Body   []byte
	Err    error // why the request failed, for the log; nil: it succeeded
}

// call is a request whose action is known.
type call struct {
	*Request
	protocol protocol
	queue    string // name; empty: the request has none
}

// handler decodes the input of an action and carries it out. A nil output means that the action has none.
type handler func(ctx context.Context, c *call, decode func(into any) error) (output any, err error)

// handle returns a handler for a function with a typed input.
func handle[In any](f func(ctx context.Context, c *call, in *In) (any, error)) handler {
	return func(ctx context.Context, c *call, decode func(into any) error) (any, error) {
		in := new(In)
		if err := decode(in); err != nil {
			return nil, err
		}
		if q, ok := any(in).(interface{ queueURL() string }); ok {
			var err error
			if c.queue, err = queueIn(q.queueURL(), c.HTTP.URL.Path); err != nil {
				return nil, err
			}
		}
		return f(ctx, c, in)
	}
}

// actions has every action of the API.
var actions = map[string]handler{
	"CreateQueue":                handle(createQueue),
	"DeleteQueue":                handle(deleteQueue),
	"GetQueueUrl":                handle(getQueueURL),
	"ListQueues":                 handle(listQueues),
	"ListDeadLetterSourceQueues": handle(listSourceQueues),
	"PurgeQueue":                 handle(purgeQueue),
	"GetQueueAttributes":         handle(getQueueAttributes),
	"SetQueueAttributes":         handle(setQueueAttributes),
	"TagQueue":                   handle(tagQueue),
	"UntagQueue":                 handle(untagQueue),
	"ListQueueTags":              handle(listQueueTags),
	"AddPermission":              handle(addPermission),
	"RemovePermission":           handle(removePermission),

	"SendMessage":                  handle(sendMessage),
	"SendMessageBatch":             handle(sendMessageBatch),
	"ReceiveMessage":               handle(receiveMessage),
	"DeleteMessage":                handle(deleteMessage),
	"DeleteMessageBatch":           handle(deleteMessageBatch),
	"ChangeMessageVisibility":      handle(changeMessageVisibility),
	"ChangeMessageVisibilityBatch": handle(changeMessageVisibilityBatch),

	"StartMessageMoveTask":  handle(startMessageMoveTask),
	"CancelMessageMoveTask": handle(cancelMessageMoveTask),
	"ListMessageMoveTasks":  handle(listMessageMoveTasks),
}

// Serve carries out a request.
func Serve(ctx context.Context, r *Request) Response {
	p := protocolOf(r)
	r.Action = p.action()
	c := &call{Request: r, protocol: p}
	_, isQuery := p.(*queryProtocol)
	switch {
	case r.Action == "" && isQuery:
		return WithoutAction(r)
	case r.Action == "":
		return p.fail(c, unknownOperation())
	}
	h, ok := actions[r.Action]
	if !ok || isQuery && r.HTTP.URL.Path != "/" && (r.Action == "CreateQueue" || r.Action == "ListQueues") {
		return p.fail(c, invalidAction(r.Action))
	}
	output, err := h(ctx, c, p.decode)
	if err != nil {
		return p.fail(c, errorOf(err, c))
	}
	return p.respond(c, output)
}

// Fail returns the response to a request that was rejected before Serve.
func Fail(r *Request, err error) Response {
	c := &call{Request: r}
	return protocolOf(r).fail(c, errorOf(err, c))
}

// WithoutAction returns the response to a request that names no action. It is always XML, without an envelope.
func WithoutAction(r *Request) Response {
	e := unknownOperation()
	return Response{Status: e.Status, Header: xmlHeader(&call{Request: r}), Body: []byte("<" + e.Type + "/>\n"), Err: e}
}

// Actions returns the names of all actions.
func Actions() []string {
	return slices.Collect(maps.Keys(actions))
}
