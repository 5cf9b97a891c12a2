package job

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// Handlers answers the requests about jobs. All fields are required. It is safe for concurrent use.
type Handlers struct {
	Node      Node
	Auth      *auth.Authenticator // has the key of receipt handles
	Logger    hclog.Logger
	Metrics   *metrics.Metrics
	Responses *quota.ResponseBudget
	Polls     api.Polls
	Lists     api.Lists
}

// Node is what the handlers need of a cluster member. httpd.Node describes the methods.
type Node interface {
	Now() time.Time
	WaitTime(queue string) time.Duration
	Workers(ctx context.Context, queue, after string, limit uint32) cluster.WorkerList
	Processes(ctx context.Context, can []*fsmpb.Right, after string, limit uint32) cluster.ProcessList
}
