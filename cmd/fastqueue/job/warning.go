package job

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
)

// PrintWarnings prints the node's warnings about the named messages. Messages with the same warning
// share one line.
func PrintWarnings(c *cobra.Command, names []string, results []client.EntryResult) {
	var texts []string
	affected := map[string][]string{}
	for i, r := range results {
		if r.Warnings == nil {
			continue
		}
		for _, w := range *r.Warnings {
			if affected[w.Detail] == nil {
				texts = append(texts, w.Detail)
			}
			affected[w.Detail] = append(affected[w.Detail], names[i])
		}
	}
	for _, text := range texts {
		subject := affected[text][0]
		if others := len(affected[text]) - 1; others > 0 {
			subject += fmt.Sprintf(" and %d more", others)
		}
		c.PrintErrf("Warning for %s: %s\n", subject, text)
	}
}

// printingWarnings returns the context of a request for one job.
func printingWarnings(c *cobra.Command) context.Context {
	return client.WithWarnings(c.Context(), func(w client.Warning) { c.PrintErrln("Warning:", w.Detail) })
}

// printTaskNotes prints what the numbers of a task do not explain.
func printTaskNotes(c *cobra.Command, t *client.Task) {
	if t.Error != "" && t.Status == client.TaskPaused {
		c.PrintErrf("The cluster has paused task %s: %s To continue: fastqueue task resume %[1]s\n", t.ID, t.Error)
	} else if t.Error != "" {
		c.PrintErrf("The cluster has cancelled task %s: %s\n", t.ID, t.Error)
	}
	if t.Warning != "" {
		c.PrintErrf("Task %s has warnings for %d of its messages. The first one: %s\n",
			t.ID, t.Warned, t.Warning)
	}
}

// skipReasons explains the column SKIPPED, because the cluster only counts such messages.
const skipReasons = `A task skips messages that were deleted or have changed before their turn.
A return also skips jobs that wait, dead children of another job, and jobs whose key is taken.
A delete without --force skips jobs that hold compensations. "fastqueue stop" with the same filter rolls them back.
In edition 2, it also skips compensations that have not finished.
A stop with --before-commit skips jobs whose commit has begun.
A rerun skips jobs that have finished since it began, or whose key an open or newer job has.
A move skips jobs while the other queue is full, or at its quota.
With --redo, it skips jobs that are not dead, or have no step or failed call for one of the names.
To see the reason for a dead job, return it by its ID.`
