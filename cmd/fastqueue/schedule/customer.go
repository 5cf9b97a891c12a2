package schedule

import (
	"cmp"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
)

func newCustomerCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "customer",
		Short: "Give each customer a schedule, up to a million for a queue",
		Long: `Give each customer a schedule, such as a daily digest in their own time zone.

A customer schedule belongs to its queue, which needs --max-schedules. It is data, so apply and export leave it alone.`,
		Example: `  fastqueue schedule customer set digests ada@example.com --cron "0 9 * * *" --time-zone Asia/Tokyo --body 7
  fastqueue schedule customer list digests`,
	}
	c.AddCommand(newCustomerSetCommand(), newCustomerListCommand(), newCustomerDeleteCommand())
	return c
}

func newCustomerSetCommand() *cobra.Command {
	var out cli.Output
	var o scheduleFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:     "set QUEUE ID",
		Short:   "Create or replace a customer schedule",
		Example: `  fastqueue schedule customer set digests ada@example.com --cron "0 9 * * *" --group customer-7 --body 7`,
		Args:    cobra.ExactArgs(2),
		PreRunE: func(*cobra.Command, []string) error { return o.checkComplete() },
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		wanted := client.CustomerScheduleSettings{Cron: o.cron, TimeZone: o.timeZone}
		if err := o.putMessage(c, &wanted.Message); err != nil {
			return err
		}
		s, err := api.ScheduleFor(c.Context(), args[0], args[1], wanted)
		if err != nil {
			return fmt.Errorf("set schedule %s of %s: %w", args[1], args[0], err)
		}
		return out.Print(c.OutOrStdout(), s, customerTable(s))
	})
	o.addWithoutQueue(c.Flags())
	return c
}

func newCustomerListCommand() *cobra.Command {
	var out cli.Output
	var group string
	var most cli.MaxFlag
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "list QUEUE [ID]",
		Short: "List the customer schedules of a queue with their next and last times",
		Example: `  fastqueue schedule customer list digests --group customer-7
  fastqueue schedule customer list digests ada@example.com -o json`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(c *cobra.Command, _ []string) error {
			return cli.Usage(cmp.Or(job.CheckGroup(c.Flags(), group), most.Check()))
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		var filters []client.ScheduleFilter
		if len(args) == 2 {
			filters = append(filters, client.ScheduleID(args[1]))
		}
		if group != "" {
			filters = append(filters, client.ScheduleGroup(group))
		}
		schedules, more, err := cli.CollectUpTo(api.CustomerSchedules(c.Context(), args[0], filters...), int(most))
		if err != nil {
			return fmt.Errorf("list schedules of %s: %w", args[0], err)
		}
		if more {
			defer c.PrintErrln("There are more schedules. To see them, raise --max, or give an ID or --group.")
		}
		cli.NoteClusterPause(c, api)
		return out.Print(c.OutOrStdout(), map[string]any{"schedules": schedules, "more": more}, customerTable(schedules...))
	})
	c.Flags().StringVar(&group, "group", "", "group of the schedules' messages")
	cli.IgnoreSetting(c.Flags(), "group")
	most.Add(c.Flags(), "schedules")
	return c
}

func customerTable(schedules ...client.CustomerSchedule) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "ID\tCRON\tTIME ZONE\tNEXT\tLAST\tGROUP\tBODY")
		for _, s := range schedules {
			last := cli.ShownTime(s.Last) + lastOutcome(s.Error, s.DuplicateOf, s.Message.IfExists)
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", cli.OneLine(s.ID), cli.OneLine(s.Cron), s.TimeZone,
				cli.ShownTime(s.Next), last, job.BodyCell(s.Message.Group), job.BodyCell(s.Message.Body))
		}
	}
}

func newCustomerDeleteCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "delete QUEUE ID",
		Short:   "Delete a customer schedule; the jobs that it has sent stay in their queue",
		Example: "  fastqueue schedule customer delete digests ada@example.com",
		Args:    cobra.ExactArgs(2),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		existed, err := api.UnscheduleFor(c.Context(), args[0], args[1])
		if err != nil {
			return fmt.Errorf("delete schedule %s of %s: %w", args[1], args[0], err)
		}
		if !existed {
			err := fmt.Errorf("the queue %s has no customer schedule %s", args[0], args[1])
			return cli.WithExitCode(err, cli.ExitNotFound)
		}
		c.PrintErrf("Deleted the schedule %s.\n", args[1])
		return nil
	})
}
