package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/internal/input"
)

func NewFindCommand() *cobra.Command {
	var out cli.Output
	var group string
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "find KEY",
		Short: "Find a job by its key or ID in all queues",
		Long: `Find a job by its key or ID in all queues in which you could peek at it.

A key finds at most one job in each queue, also one that is dead or kept after its end. It must match exactly. A text such as 4711
can be a key and an ID, so the command looks for both. The exit code is 3 if it finds nothing.

To see the history and the body of a job, give its queue and ID to "fastqueue peek".`,
		Example: `  fastqueue find order-4711
  fastqueue find 2f -o json`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error {
			if !input.IsLabel(args[0], fsm.MaxKeyBytes) {
				return cli.Usage(fmt.Errorf("%q is not a key: use 1 to %d bytes of printable UTF-8", args[0], fsm.MaxKeyBytes))
			}
			return cli.Usage(checkName(c.Flags(), "group", group, fsm.MaxGroupBytes))
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		jobs, err := find(c, api, args[0], group)
		if err != nil {
			return fmt.Errorf("find %s: %w", args[0], err)
		}
		if len(jobs) == 0 {
			const none = "no job that you may see has the key or ID %s. A job that has ended stays only if it is dead or kept"
			return cli.WithExitCode(fmt.Errorf(none, args[0]), cli.ExitNotFound)
		}
		return out.Print(c.OutOrStdout(), map[string][]client.Peeked{"jobs": jobs}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "QUEUE\tID\tKEY\tSTATE\tSINCE\tATTEMPTS\tDETAILS\tBODY")
			for _, m := range jobs {
				fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", m.Queue, shortID(m.MessageID), cell(m.Key, maxShownBody), m.State,
					cli.ShownTime(&m.Since), m.Attempts, cell(details(&m), maxDetails), cell(m.Body, maxShownBody))
			}
		})
	})
	c.Flags().StringVar(&group, "group", "", "group of the key, for queues in which each group has its own keys")
	return c
}

// find returns the jobs that have a text as their key or ID, in the order of their queues.
func find(c *cobra.Command, api *client.Client, text, group string) ([]client.Peeked, error) {
	jobs, err := cli.Collect(api.Find(c.Context(), client.ByKey(text).InGroup(group)))
	if err != nil || !isMessageID(text) {
		return jobs, err
	}
	byID, err := cli.Collect(api.Find(c.Context(), client.ByID(text)))
	order := func(a, b client.Peeked) int {
		return cmp.Or(strings.Compare(a.Queue, b.Queue), strings.Compare(a.MessageID, b.MessageID))
	}
	jobs = append(jobs, byID...)
	slices.SortFunc(jobs, order)
	return slices.CompactFunc(jobs, func(a, b client.Peeked) bool { return order(a, b) == 0 }), err
}
