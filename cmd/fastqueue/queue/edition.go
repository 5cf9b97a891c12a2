package queue

import (
	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// IsWorkflow reports whether a queue has the setting workflow, or an edition that includes it.
func IsWorkflow(q *client.QueueDetails) bool {
	return q.Workflow || fsm.IsWorkflow(&fsmpb.QueueSettings{Edition: uint32(q.Edition)})
}
