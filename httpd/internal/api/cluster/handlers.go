package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/traffic"
)

// Handlers answers the requests about the cluster. It is safe for concurrent use.
type Handlers struct {
	Node     Node
	TestNode *cluster.TestNode // nil: the clock cannot advance
	Callers  *traffic.Table    // of this node
	Lists    api.Lists
}

// Node is what the handlers need of a cluster member. httpd.Node describes the methods.
type Node interface {
	Now() time.Time
	Ready() []string
	HasLevel(level uint32) bool
	Cluster() cluster.View
	ClusterNow(ctx context.Context) cluster.View
	RemoveMember(ctx context.Context, name string) error
	TransferLeadership(ctx context.Context, name string) (leader string, err error)
	Backup(ctx context.Context, index uint64) (backup.Stream, error)
}
