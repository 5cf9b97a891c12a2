package cluster

import (
	"context"

	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/cluster/replica"
)

// Backup returns a backup of this node's state when the node has applied the entry at index.
func (n *Node) Backup(ctx context.Context, index uint64) (backup.Stream, error) {
	f := n.FSM()
	if f == nil {
		return backup.Stream{}, n.explain(replica.NotLeader(n.startupReason()))
	}
	return n.backups.Begin(ctx, f, index)
}
