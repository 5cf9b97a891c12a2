package admin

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

func NewAuditCommand() *cobra.Command {
	var out cli.Output
	var filter admin.AuditFilter
	var follow bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "audit",
		Short: "Show who changed the cluster (admins only)",
		Long: `Show who changed the cluster, from oldest to newest. Only admins can do this.

The audit trail has each request that needs the right manage or admin, also if it was rejected, and each backup, new leader and new
node. Sending and receiving messages is not recorded. Equal requests in a row share a line.`,
		Example: `  fastqueue audit --queue invoices
  fastqueue audit --user lena --action set_rights
  fastqueue audit --by lena --follow`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		show := func() error {
			records, err := cli.Collect(admin.New(api).Audit(c.Context(), filter))
			if err != nil {
				return fmt.Errorf("audit trail: %w", err)
			}
			if follow && len(records) == 0 {
				return nil
			}
			isFirst := filter.After == ""
			if len(records) > 0 {
				filter.After = records[len(records)-1].ID
			}
			return out.Print(c.OutOrStdout(), map[string][]admin.AuditRecord{"records": records}, func(t *tabwriter.Writer) {
				printAudit(t, records, isFirst)
			})
		}
		if !follow {
			return show()
		}
		return cli.KeepFollowing(c, func() error {
			err := show()
			if err == nil {
				_ = cli.PauseFor(c.Context(), cli.FollowPause) // KeepFollowing ends with the context
			}
			return err
		})
	})
	f := c.Flags()
	f.BoolVar(&follow, "follow", false, "continue with new records until stopped")
	cli.IgnoreSetting(f, "follow") // FASTQUEUE_FOLLOW is for workers
	f.StringVar(&filter.By, "by", "", "show only what this user or API key did")
	f.StringVar(&filter.Queue, "queue", "", "show only what concerns this queue")
	f.StringVar(&filter.User, "user", "", "show only what this user did, and what changed this user")
	f.StringVar(&filter.APIKeyID, "key-id", "", "show only what the API key with this ID did, and what changed it")
	f.StringVar(&filter.Action, "action", "", "show only this action, such as set_rights")
	for _, name := range []string{"user", "key-id", "action"} {
		cli.IgnoreSetting(f, name) // a forgotten environment variable must not hide records
	}
	return c
}

// printAudit prints a line for each record. The columns have a smallest width, so that the lines of --follow are aligned.
func printAudit(t *tabwriter.Writer, records []admin.AuditRecord, withTitle bool) {
	const line = "%-20s\t%-10s\t%-19s\t%-24s\t%-15s\t%s\n"
	if withTitle {
		fmt.Fprintf(t, line, "TIME", "BY", "ACTION", "TARGET", "FROM", "RESULT")
	}
	for _, r := range records {
		fmt.Fprintf(t, line, cli.ShownTime(&r.Time), withKeyID(r.By, r.APIKeyID), r.Action,
			withKeyID(r.Target, r.TargetKeyID), cmp.Or(r.From, "-"), cli.OneLine(auditResult(&r)))
	}
}

// withKeyID adds the ID of an API key to a name, because several keys can have the same one.
func withKeyID(name, id string) string {
	if id == "" {
		return cli.OneLine(cmp.Or(name, "-"))
	}
	return fmt.Sprintf("%s (key %s)", cli.OneLine(name), id)
}

// auditResult says what is special about the requests of a record.
func auditResult(r *admin.AuditRecord) string {
	result := slices.Concat(r.Changes, r.MessageIDs)
	if r.Error != "" {
		result = append(result, "rejected: "+r.Error)
	}
	if r.Messages == 1 {
		result = append(result, "1 message")
	} else if r.Messages > 1 {
		result = append(result, fmt.Sprintf("%d messages", r.Messages))
	}
	if r.Count > 1 {
		result = append(result, fmt.Sprintf("%d requests", r.Count))
	}
	return cmp.Or(strings.Join(result, ", "), "-")
}
