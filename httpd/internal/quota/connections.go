package quota

import (
	"fmt"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
)

// ConnectionsError is the error for a user whose share of a node's connections is used up.
func ConnectionsError(connections *Quota) error {
	return &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"This node has %d connections for streams, long polls and reads, and one user can have three "+
			"quarters of what the others leave. Retry later or use another node.", connections.Max)}
}
