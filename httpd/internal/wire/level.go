package wire

import (
	"errors"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

// LevelSource is what a node knows about the level of the cluster. httpd.Node describes the methods.
type LevelSource interface {
	Level() uint32
	HasLevel(level uint32) bool
	Contact() cluster.Contact
}

// ErrLevelUnknown is the cause of a rejection by a node that may have missed the end of an upgrade.
var ErrLevelUnknown = errors.New("this node is not ready")

// HasLevel reports whether the cluster has reached a level. A wrong "no" would drop fields, and so
// change what a request does. A node that cannot reach a leader therefore returns an error, and the
// client tries again.
func HasLevel(node LevelSource, level uint32) (bool, error) {
	switch {
	case node.HasLevel(level):
		return true, nil
	case node.Contact().LevelUnknown:
		return false, &fsm.Error{Code: cluster.CodeNoLeader, Cause: ErrLevelUnknown}
	}
	return node.Level() >= level, nil // another request may just have reached the leader
}

// ForDelete returns the fields UnreadSignals and AllRead of a delete command. Below level 4, only a
// delete with follow-up jobs has a list, and an empty one means nothing. From level 4, a job with
// sent signals dies if its delete lacks these fields.
func (l Positions) ForDelete(node LevelSource, hasFollowUps bool) (unread []uint32, allRead bool, err error) {
	if l == nil || hasFollowUps && len(l) > 0 {
		return l, false, nil
	}
	if has, err := HasLevel(node, fsm.WorkflowLevel); !has {
		return nil, false, err
	}
	return l, l.IsEmptyList(), nil
}
