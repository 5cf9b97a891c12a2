package wire

import (
	"errors"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

// LevelSource is what a node knows about the level of the cluster. httpd.Node describes the methods.
type LevelSource interface {
	HasLevel(level uint32) bool
	Ready() []string
	Draining() bool
}

// ErrLevelUnknown is the cause of a rejection by a node that may have missed the end of an upgrade.
var ErrLevelUnknown = errors.New("this node is not ready")

// ForDelete returns the fields UnreadSignals and AllRead of a delete command. Below level 4, only a
// delete with follow-up jobs has a list, and an empty one means nothing.
//
// From level 4, a job with sent signals dies if its delete lacks these fields. So a node that cannot
// know the level rejects the request instead of leaving them out, and the worker tries again.
func (l Positions) ForDelete(node LevelSource, hasFollowUps bool) (unread []uint32, allRead bool, err error) {
	switch {
	case l == nil, hasFollowUps && len(l) > 0, node.HasLevel(fsm.WorkflowLevel):
		return l, l.IsEmptyList(), nil
	case len(node.Ready()) > 0 && !node.Draining():
		return nil, false, &fsm.Error{Code: cluster.CodeNoLeader, Cause: ErrLevelUnknown}
	}
	return nil, false, nil
}
