package admin

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// NewQuotaCommand returns the command quota.
func NewQuotaCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "quota",
		Short: "Limit what the queues of a team can store",
		Long: `Limit what the queues of a team can store.

A quota covers all queues whose names begin with its prefix. If several prefixes match, only the
longest one applies. Only admins change quotas, and a team can list its own.`,
		Example: `  fastqueue quota set ads. --max-bytes 5GiB
  fastqueue quota list`,
	}
	c.AddCommand(newQuotaSetCommand(), newQuotaListCommand(), newQuotaDeleteCommand())
	return c
}

// sizeLimit is a flag with a size, or with 0 for no limit.
type sizeLimit int64

func (s *sizeLimit) ParsesItself()  {}
func (s *sizeLimit) Type() string   { return "size" }
func (s *sizeLimit) String() string { return strconv.FormatInt(int64(*s), 10) }

func (s *sizeLimit) Set(text string) error {
	n, err := cli.QuotaBytes(text)
	*s = sizeLimit(n)
	return err
}

// ifGiven returns the value of a flag, or nil if the command line lacks the flag.
func ifGiven[T any](c *cobra.Command, flag string, value T) *T {
	if !c.Flags().Changed(flag) {
		return nil
	}
	return &value
}

func newQuotaSetCommand() *cobra.Command {
	var out cli.Output
	var given admin.Quota
	var keepLimits bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "set PREFIX",
		Short: "Create or change a quota (admins only)",
		Long: `Create or change a quota. Values without a flag stay as they are. Only admins can do this.

Above --max-bytes, the cluster deletes the oldest finished jobs of the prefix at once. If unfinished
jobs alone reach the limit, sends fail and workers continue. No unfinished job is ever deleted.`,
		Example: `  fastqueue quota set ads. --max-bytes 5GiB --max-objects 1000
  fastqueue quota set ads. --full
  fastqueue quota set ads. --full=false
  fastqueue quota set ads.clicks --full --keep-limits`,
		Args: cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		change := admin.QuotaUpdate{
			MaxBytes:   ifGiven(c, "max-bytes", given.MaxBytes),
			MaxObjects: ifGiven(c, "max-objects", given.MaxObjects),
			Full:       ifGiven(c, "full", given.Full),
		}
		if keepLimits && args[0] != "" {
			list, err := admin.New(api).Quotas(c.Context())
			if err != nil {
				return fmt.Errorf("list quotas: %w", err)
			}
			tree, prefix := cli.NewQuotaTree(list), args[0]
			own, outer := tree[prefix], tree.Covering(prefix[:len(prefix)-1])
			change.MaxBytes = cmp.Or(change.MaxBytes, new(cmp.Or(own.MaxBytes, outer.MaxBytes)))
			change.MaxObjects = cmp.Or(change.MaxObjects, new(cmp.Or(own.MaxObjects, outer.MaxObjects)))
			cluster, err := admin.New(api).Cluster(c.Context())
			if err != nil {
				return fmt.Errorf("read the level of the cluster: %w", err)
			}
			change.IfVersion = own.Version
			if own.Prefix == "" && cluster.Level >= versions.Level {
				change.IfVersion = admin.NoVersion
			}
		}
		if change == (admin.QuotaUpdate{}) {
			return cli.Usage(errors.New("nothing to set: give --max-bytes, --max-objects or --full"))
		}
		q, err := admin.New(api).SetQuota(c.Context(), args[0], change)
		if err != nil {
			return fmt.Errorf("set quota %q: %w", args[0], err)
		}
		printNotes(c, cli.QuotaEffects(q))
		if q.Objects == 0 {
			c.PrintErrf("The quota %q covers no queue yet.\n", q.Prefix)
		}
		if list, err := admin.New(api).Quotas(c.Context()); err == nil { // the change has succeeded either way
			noteLongerPrefixes(c, list, q)
			changed := func(prefix string) bool { return prefix == q.Prefix }
			printNotes(c, cli.NewQuotaTree(list).LiftedLimits(changed))
			cli.NoteCounting(c, list)
		}
		return out.Print(c.OutOrStdout(), q, quotaTable(q))
	})
	f := c.Flags()
	f.Var((*sizeLimit)(&given.MaxBytes), "max-bytes", "size of all jobs, such as 5GiB; 0 means no limit")
	f.Int64Var(&given.MaxObjects, "max-objects", 0, "number of queues, schedules and open sets; 0 means no limit")
	f.BoolVar(&given.Full, "full", false, "reject all sends of producers, until --full=false")
	f.BoolVar(&keepLimits, "keep-limits", false, "copy missing limits from the quota with the next shorter prefix")
	for _, name := range []string{"max-bytes", "max-objects", "full", "keep-limits"} {
		cli.IgnoreSetting(f, name) // a forgotten variable must not delete results or stop a team
	}
	return c
}

func printNotes(c *cobra.Command, sentences []string) {
	for _, sentence := range sentences {
		c.PrintErrln(sentence)
	}
}

// noteLongerPrefixes names the quotas whose queues still accept sends, although their names begin
// with the prefix of a full quota.
func noteLongerPrefixes(c *cobra.Command, list admin.QuotaList, q admin.Quota) {
	for _, other := range list.Quotas {
		if q.Full && !other.Full && strings.HasPrefix(other.Prefix, q.Prefix) {
			c.PrintErrf("The queues of %q have their own quota, which is not marked as full.\n", other.Prefix)
		}
	}
}

func newQuotaListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:     "list",
		Short:   "List the quotas of your queues with their usage",
		Example: "  fastqueue quota list",
		Args:    cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		list, err := admin.New(api).Quotas(c.Context())
		if err != nil {
			return fmt.Errorf("list quotas: %w", err)
		}
		cli.NoteCounting(c, list)
		return out.Print(c.OutOrStdout(), list, quotaTable(list.Quotas...))
	})
}

func quotaTable(quotas ...admin.Quota) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "PREFIX\tUNFINISHED\tFINISHED\tMAX BYTES\tOBJECTS\tMAX OBJECTS\tSTATE")
		for _, q := range quotas {
			maxBytes, maxObjects := "-", "-"
			if q.MaxBytes > 0 {
				maxBytes = cli.ShownBytes(q.MaxBytes)
			}
			if q.MaxObjects > 0 {
				maxObjects = strconv.FormatInt(q.MaxObjects, 10)
			}
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%s\t%s\n", q.Prefix, cli.ShownBytes(q.OpenBytes),
				cli.ShownBytes(q.FinishedBytes), maxBytes, q.Objects, maxObjects, quotaState(q))
		}
	}
}

func quotaState(q admin.Quota) string {
	switch {
	case q.Full:
		return "marked as full"
	case q.MaxBytes > 0 && q.OpenBytes >= q.MaxBytes:
		return "at max bytes"
	case q.MaxObjects > 0 && q.Objects >= q.MaxObjects:
		return "at max objects"
	case q.Trimming:
		return "deleting results"
	}
	return "ok"
}

func newQuotaDeleteCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:   "delete PREFIX",
		Short: "Delete a quota, and keep its queues (admins only)",
		Long: `Delete a quota, and keep its queues. Only admins can do this.

If a quota with a shorter prefix matches the queues, its limits apply to them at once.`,
		Example: "  fastqueue quota delete ads.",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := admin.New(api).DeleteQuota(c.Context(), args[0]); err != nil {
			return fmt.Errorf("delete quota %q: %w", args[0], err)
		}
		c.PrintErrf("Deleted the quota %q.\n", args[0])
		list, _ := admin.New(api).Quotas(c.Context()) // the deletion has succeeded either way
		if outer := cli.NewQuotaTree(list).Covering(args[0]); outer.Prefix != "" {
			c.PrintErrf("Its queues now count for %q.\n", outer.Prefix)
			printNotes(c, cli.QuotaEffects(outer))
		}
		return nil
	})
}
