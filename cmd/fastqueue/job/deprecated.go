package job

import (
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/task"
)

// NewTaskCommand returns "fastqueue task".
//
// Deprecated: Use task.NewCommand.
func NewTaskCommand() *cobra.Command { return task.NewCommand() }
