package httpd

import (
	"context"
	"net/http"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/stream"
)

// openStream checks a request for a stream. reply accepts it.
func (s *Server) openStream(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("session")
	if err != nil {
		return nil, err
	}
	asWrite := *r.HTTP
	asWrite.Method = http.MethodPost
	if err := s.crossOrigin.Check(&asWrite); err != nil {
		return nil, &errcode.Error{Code: apierror.CodeForeignPage, Cause: err}
	}
	// A revoked credential can still have a valid signature, or be in the cache. The state of this node may be older than a valid one.
	if _, err := r.Caller.ReadStale(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}}); err != nil {
		if err := r.Caller.Verify(ctx, nil); err != nil {
			return nil, err
		}
	}
	r.Connection.Release() // the stream counts this connection from now on
	admitted, err := s.streams.Admit(r.HTTP, r.Caller.ID, p.Get("session"))
	if err != nil {
		return nil, err // reply would accept even an empty Upgrade
	}
	return admitted, nil
}

// streamOptions returns what the streams of this server use.
func (s *Server) streamOptions() stream.Options {
	return stream.Options{
		RealTime: s.realTime, TestNode: s.testNode,
		Node: s.node, Auth: s.auth, Peek: s.jobs.Peek, ReturnUndelivered: s.jobs.ReturnUndelivered,
		Logger: s.logger, Rejections: &s.rejections, Metrics: s.metrics,
		Buffers: &s.buffers, Bodies: s.bodies, Polls: s.polls.Quota, Connections: s.polls.Connections, Responses: s.responses,
		Life: s.limits.StreamLife, Silence: s.limits.StreamSilence, WriteTime: s.limits.Response,
		Places: quota.New(int64(s.limits.Connections - s.limits.Connections/4)),
	}
}
