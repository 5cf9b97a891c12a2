package httpd

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/sqs"
)

// sqsPath stands for the paths of the SQS API in metrics: / and those of queue URLs.
const sqsPath = "/:account/:queue"

var queueURL = regexp.MustCompile(`^/[0-9]{12}/[^/]+/?$`)

// isSQS reports whether a request is for the SQS API. Its paths do not begin with /v1, so no other route has them.
func isSQS(r *http.Request) bool {
	if r.URL.Path != "/" && !queueURL.MatchString(r.URL.Path) {
		return false
	}
	isForm := strings.HasPrefix(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded")
	isPost := r.Method == http.MethodPost
	return isPost && (isForm || r.Header.Get(sqs.TargetHeader) != "") || (isPost || r.Method == http.MethodGet) && r.URL.Query().Has("Action")
}

func sqsRoute(s *Server) *route {
	return &route{path: sqsPath, access: signed, kind: write, handler: s.serveSQS}
}

// serveSQS carries out a request of an SQS client.
func (s *Server) serveSQS(ctx context.Context, r *api.Request) (any, error) {
	keys, err := s.auth.Keys(ctx)
	if err != nil {
		return nil, err
	}
	in := s.sqsRequest(r)
	in.Body, in.ReceiptKey, in.Caller = r.Body, keys.GetReceiptKey(), &sqsCaller{s, r}
	if r.Signature != nil {
		in.Region = r.Signature.Region
	}
	out := sqs.Serve(ctx, in)
	r.Action = in.Action
	return out, nil
}

func (s *Server) sqsRequest(r *api.Request) *sqs.Request {
	return &sqs.Request{HTTP: r.HTTP, ID: r.ID, Address: addressOf(r.HTTP), Explain: statusAndText}
}

// addressOf returns the scheme and the host under which the client sees this node.
func addressOf(r *http.Request) string {
	if r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https") {
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

func statusAndText(e *errcode.Error) (int, string) {
	status, _, text := apierror.Explain(e)
	return status, text
}

func (s *Server) replySQS(w http.ResponseWriter, r *api.Request, out sqs.Response) (response, error) {
	for name, value := range out.Header {
		w.Header()[name] = []string{value}
	}
	a := response{status: out.Status, value: page{contentType: out.Header["Content-Type"]}}
	s.written(r, s.respond(w, a, out.Body))
	return a, out.Err
}

// sqsCaller carries out the commands of an SQS request.
type sqsCaller struct {
	s *Server
	r *api.Request
}

func (c *sqsCaller) Propose(ctx context.Context, command *fsmpb.Command) (*fsmpb.Result, error) {
	result, err := c.r.Caller.Propose(ctx, command)
	if err == nil {
		c.r.NoteSent(result.GetSend())
		c.s.metrics.Sent.Add(float64(result.GetSend().GetStored()))
		c.s.metrics.DeletedMessages(result.GetDelete().GetErrors())
	}
	return result, err
}

func (c *sqsCaller) Read(ctx context.Context, query *fsmpb.Query) (*fsmpb.QueryResult, error) {
	return c.r.Caller.Read(ctx, query)
}

func (c *sqsCaller) Receive(_ context.Context, command *fsmpb.Command, wait time.Duration) (*fsmpb.ReceiveResult, error) {
	if wait < 0 {
		wait = c.s.node.WaitTime(command.GetReceiveMessage().GetQueue())
	}
	received, err := c.s.jobs.Receive(c.r, command, wait)
	if err != nil {
		return nil, err
	}
	if err := c.s.jobs.ReserveResponse(c.r, received, nil); err != nil {
		return nil, err
	}
	c.r.Received = received
	c.s.metrics.Delivered(received.GetDeliveries())
	return received, nil
}
