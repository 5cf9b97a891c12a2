package find

import (
	"cmp"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
)

// eraseOptions are the flags of the erase command.
type eraseOptions struct {
	out    cli.Output
	groups []string // a list, so that a second --group is an error instead of replacing the first
	prefix prefixFlag
	yes    bool
}

// NewEraseCommand returns the command that erases a customer.
func NewEraseCommand() *cobra.Command {
	var o eraseOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "erase",
		Short: "Delete the jobs and customer schedules of a group in all queues",
		Long: `Delete the customer schedules, open jobs and finished jobs of a group in all queues, for example when a customer asks you to erase their data.

The cluster keeps what it must not delete, such as a refund that has not run yet. The command then lists it with the reason, and the
exit code is 1. It is safe to run the command again.`,
		Example: `  fastqueue erase --group customer-7
  fastqueue erase --group customer-7 --prefix shop. --yes`,
		Args: cobra.NoArgs,
		PreRunE: func(c *cobra.Command, _ []string) error {
			if len(o.groups) != 1 {
				return cli.Usage(errors.New("give --group once, with the group whose jobs and schedules to delete"))
			}
			return cli.Usage(cmp.Or(job.CheckGroup(c.Flags(), o.groups[0]), o.prefix.check(c.Flags())))
		},
	}, &o.out, func(c *cobra.Command, api *client.Client, _ []string) error {
		return o.erase(c, api, o.groups[0])
	})
	c.Flags().StringArrayVar(&o.groups, "group", nil, "group whose jobs and customer schedules to delete")
	cli.IgnoreSetting(c.Flags(), "group") // only the command line may choose what is deleted
	o.prefix.add(c.Flags())
	cli.AddYesFlag(c, &o.yes)
	return c
}

func (o *eraseOptions) erase(c *cobra.Command, api *client.Client, group string) error {
	if !o.yes {
		what := "delete the jobs and customer schedules of the group " + group + " in all queues"
		if o.prefix != "" {
			what += " that begin with " + string(o.prefix)
		}
		if err := cli.Confirm(c, what, group); err != nil {
			return err
		}
	}
	erased, err := api.Erase(c.Context(), group, o.prefix.option()...)
	switch {
	case cli.HasCode(err, client.CodeErasureIncomplete):
		err = fmt.Errorf("the erasure of %s is incomplete: follow the reasons in the list, and run it again", group)
	case err != nil:
		return cli.AfterSome(int(erased.Jobs+erased.Schedules), fmt.Errorf("erase %s: %w", group, err))
	}
	return errors.Join(err, o.out.Print(c.OutOrStdout(), erased, func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "Erased %s and %s.\n",
			english.Plural(int(erased.Jobs), "job", ""), english.Plural(int(erased.Schedules), "schedule", ""))
		if len(erased.Kept) > 0 {
			fmt.Fprintln(t, "QUEUE\tKEPT\tREASON")
		}
		for _, kept := range erased.Kept {
			fmt.Fprintf(t, "%s\t%s\t%s\n", kept.Queue, cli.OneLine(cmp.Or(kept.ID, "-")), cli.OneLine(kept.Reason))
		}
	}))
}
