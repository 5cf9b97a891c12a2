package queue

import (
	"cmp"
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// printUsage is "queue list --usage". The plain list keeps its columns, because scripts read them.
func printUsage(c *cobra.Command, api *client.Client, out *cli.Output, queues []client.QueueDetails) error {
	quotas, err := admin.New(api).Quotas(c.Context())
	if err != nil {
		return fmt.Errorf("--usage: %w", err)
	}
	cli.NoteCounting(c, quotas)
	slices.SortStableFunc(queues, func(a, b client.QueueDetails) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return out.Print(c.OutOrStdout(), map[string]any{"queues": queues}, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "QUEUE\tUNFINISHED\tFINISHED\tMESSAGES\tDEMAND\tSTATE")
		for _, q := range queues {
			fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%d\t%s\n", q.Name, cli.ShownBytes(q.Bytes-q.FinishedBytes),
				cli.ShownBytes(q.FinishedBytes), q.MessageCount, q.Demand, stateOf(&q))
		}
	})
}
