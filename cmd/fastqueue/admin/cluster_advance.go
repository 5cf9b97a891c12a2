package admin

import (
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

func newClusterAdvanceCommand() *cobra.Command {
	var out cli.Output
	var o client.AdvanceOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:     "advance DURATION",
		Short:   "Skip time on a node with --test-clock, and let the workers finish at each timer",
		Example: "  fastqueue cluster advance 3d --await-workers orders",
		Args:    cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		d, err := input.Duration(args[0])
		if err != nil {
			return fmt.Errorf("duration %q: %w", args[0], err)
		}
		now, err := api.Advance(c.Context(), d, o)
		if err != nil {
			return fmt.Errorf("advance the clock: %w", err)
		}
		return out.Print(c.OutOrStdout(), map[string]time.Time{"time": now}, func(w *tabwriter.Writer) {
			fmt.Fprintf(w, "The time of the node is now %s.\n", now.Format(time.RFC3339))
		})
	})
	c.Flags().DurationVar(&o.Timeout, "advance-timeout", 30*time.Second, "real time after which the command fails, 1s to 1h")
	c.Flags().StringSliceVar(&o.Workers, "await-workers", nil, "queues whose workers must connect before the clock moves")
	return c
}
