package queue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newQueueWorkersCommand() *cobra.Command {
	var out cli.Output
	var withCallers bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "workers [QUEUE]",
		Short: "List the connected workers of a queue, or all worker processes",
		Long: `List the connected workers of a queue, also idle ones. Without a queue, list each worker process once, with its queues.

A worker is connected while it gets its jobs on the stream, as "fastqueue receive --follow --exec" and the Go client do. The
list lacks consumers that receive with HTTP requests. SINCE begins again whenever a stream moves, every 10 to 20 minutes.
A worker that is shutting down has "draining" as its SLOTS, until its jobs have ended.`,
		Example: `  fastqueue queue workers
  fastqueue queue workers jobs --callers
  fastqueue queue workers jobs -o json`,
		Args: cobra.MaximumNArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if len(args) == 0 {
			return listProcesses(c, api, &out, withCallers)
		}
		if err := rejectLimiter(c, api, args[0]); err != nil {
			return err
		}
		list, err := admin.New(api).Workers(c.Context(), args[0])
		if cli.HasCode(err, "not_found") {
			return fmt.Errorf("workers of %s: the node is older than this program, and has no connected workers: %w", args[0], err)
		} else if err != nil {
			return fmt.Errorf("workers of %s: %w", args[0], err)
		}
		tellMissing(c, list.MissingNodes)
		slices.SortFunc(list.Workers, func(a, b admin.Worker) int { return cmp.Or(strings.Compare(a.Name, b.Name), a.Since.Compare(b.Since)) })
		return out.Print(c.OutOrStdout(), list, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "WORKER\tRUNNING\tSLOTS\tNODE\tSINCE"+callerCell(withCallers, "CALLER"))
			for _, w := range list.Workers {
				fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s%s\n", shownWorker(w.Name), w.Running, slotsCell(w.Slots, w.Draining), w.Node,
					cli.ShownTime(&w.Since), callerCell(withCallers, w.Caller))
			}
		})
	})
	c.Flags().BoolVar(&withCallers, "callers", false, "add a column with the user or API key of each worker, which only admins see")
	cli.ShareSetting(c.Flags(), "callers") // a number in FASTQUEUE_CALLERS is for "bench"
	return c
}

func slotsCell(slots int64, isDraining bool) string {
	if isDraining {
		return "draining"
	}
	return fmt.Sprint(slots)
}

// callerCell returns the optional last cell of a row.
func callerCell(isShown bool, name string) string {
	if !isShown {
		return ""
	}
	return "\t" + shownWorker(name)
}

func listProcesses(c *cobra.Command, api *client.Client, out *cli.Output, withCallers bool) error {
	list, err := admin.New(api).WorkerProcesses(c.Context())
	if err != nil {
		return fmt.Errorf("worker processes: %w", err)
	}
	tellMissing(c, list.MissingNodes)
	slices.SortFunc(list.Workers, func(a, b admin.WorkerProcess) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), a.Since.Compare(b.Since))
	})
	return out.Print(c.OutOrStdout(), list, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "WORKER\tRUNNING\tSLOTS\tQUEUES\tNODES\tSINCE"+callerCell(withCallers, "CALLER"))
		for _, w := range list.Workers {
			var queues []string
			for _, q := range w.Queues {
				queues = append(queues, q.Name)
			}
			fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s\t%s%s\n", shownWorker(w.Name), w.Running, slotsCell(w.Slots, w.Draining),
				strings.Join(queues, ","), strings.Join(w.Nodes, ","), cli.ShownTime(&w.Since), callerCell(withCallers, w.Caller))
		}
	})
}

// tellMissing names the nodes that a list lacks.
func tellMissing(c *cobra.Command, nodes []admin.MissingNode) {
	for _, node := range nodes {
		c.PrintErrf("The node %s does not respond, so the list lacks its workers.\n", node.Name)
	}
}

func shownWorker(name string) string { return cli.OneLine(cmp.Or(name, "-")) }
