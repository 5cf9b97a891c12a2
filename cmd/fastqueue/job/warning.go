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
