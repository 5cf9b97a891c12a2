package admin

import (
	"cmp"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func newClusterCallersCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "callers",
		Short: "List the busiest users and API keys of the last minute",
		Long: `List the 100 busiest users and API keys of the last minute, added up over all nodes.

REQUESTS includes operations on streams and SQS requests. RECEIVED is the size of their bodies, and
REJECTED counts those that got an error. POLLS are the long polls, subscriptions, waits and reads
that are open now. API KEY is the ID for "fastqueue auth api-key". Invalid credentials count as _unknown.`,
		Example: `  fastqueue cluster callers
  fastqueue cluster callers -o json`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		list, err := admin.New(api).Callers(c.Context())
		if err != nil {
			return fmt.Errorf("callers: %w", err)
		}
		for _, node := range list.MissingNodes {
			c.PrintErrf("The node %s does not respond, so the list lacks its requests.\n", node.Name)
		}
		return out.Print(c.OutOrStdout(), list, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "CALLER\tREQUESTS\tRECEIVED\tREJECTED\tPOLLS\tAPI KEY")
			for _, u := range list.Callers {
				fmt.Fprintf(t, "%s\t%d\t%s\t%d\t%d\t%s\n", u.Name, u.Requests,
					cli.ShownBytes(u.ReceivedBytes), u.Rejections, u.OpenPolls, cmp.Or(u.APIKeyID, "-"))
			}
		})
	})
}
