package queue

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// Handlers answers the requests about queues. All fields are required. It is safe for concurrent use.
type Handlers struct {
	Node      Node
	Schedules ScheduleWriter
	Lists     api.Lists
}

// Node is what the handlers need of a cluster member. httpd.Node describes the methods.
type Node interface {
	Now() time.Time
	Level() uint32
	Cluster() cluster.View
	History() *history.History
	Workers(ctx context.Context, queue, after string, limit uint32) cluster.WorkerList
	Processes(ctx context.Context, can []*fsmpb.Right, after string, limit uint32) cluster.ProcessList
}

// ScheduleWriter has the handlers with which a deployment writes its schedules.
type ScheduleWriter interface {
	CreateSchedule(ctx context.Context, r *api.Request) (any, error)
	UpdateSchedule(ctx context.Context, r *api.Request) (any, error)
}
