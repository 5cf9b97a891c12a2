package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/task"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const stopLong = `Stop a job so that its handler can clean up, and print the ID of the job.

A job that holds compensations (on_rollback) rolls back, unless its commit has begun. In other jobs,
the current or next wait or call raises Stopped, after its children have been stopped. If the
handler does not catch that, the job is cancelled. A job without another wait runs to its end,
unless its queue is --interruptible. A job that was never delivered is cancelled at once, and a dead
job keeps the stop for its retry. A second stop changes nothing. A compensation itself needs --force.

The command does not wait for the clean-up. To cancel a job without one, use "fastqueue delete".

Without an ID or --key, filters such as --state and --set select many jobs, as in "fastqueue peek".
The command asks for confirmation, and the cluster then stops them as a task.

An ID, a filter and --force need the permission manage, and --key only send. The exit code is 3 if
the job is finished or does not exist, and 6 if a stop with --before-commit comes too late.`

// stopOptions are the flags and arguments of the stop command.
type stopOptions struct {
	recipientFlags
	out   cli.Output
	stop  client.StopOptions
	force bool
	job   client.Ref

	filters filterFlags
	limits  taskLimits
	yes     bool
	filter  *client.Filter // nil: the command line names one job
}

func NewStopCommand() *cobra.Command {
	var o stopOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "stop QUEUE [ID]",
		Short: "Stop a job with steps, and let it clean up",
		Long:  stopLong,
		Example: `  fastqueue stop orders --key order-17 --reason "cancelled by the customer"
  fastqueue stop orders 2f
  fastqueue stop orders --key order-17 --before-commit
  fastqueue stop orders --state dead --error out_of_stock --per-second 5`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(c *cobra.Command, args []string) error {
			return cli.Usage(o.parse(c.Flags(), args[1:]))
		},
	}, &o.out, func(c *cobra.Command, api *client.Client, args []string) error {
		if o.filter != nil {
			return o.stopAll(c, api, args[0])
		}
		id, err := o.stopOne(printingWarnings(c), api, args[0])
		if err != nil {
			return fmt.Errorf("stop a job in %s: %w", args[0], err)
		}
		table := func(t *tabwriter.Writer) { fmt.Fprintln(t, id) }
		return o.out.Print(c.OutOrStdout(), map[string]string{"MessageId": id}, table)
	})
	o.add(c.Flags())
	c.Flags().StringVar(&o.stop.Reason, "reason", "",
		fmt.Sprintf("text that the handler gets with the stop; up to %d bytes", limits.MaxStopReasonBytes))
	c.Flags().BoolVar(&o.force, "force", false,
		"stop a compensation, or roll back a job that is dead with commit_unknown; check first that its commit has had no effect")
	c.Flags().BoolVar(&o.stop.BeforeCommit, "before-commit", false,
		"fail and change nothing if the job's commit has begun or succeeded; a filter skips such jobs")
	o.addBulkFlags(c)
	return c
}

func (o *stopOptions) stopOne(ctx context.Context, api *client.Client, queue string) (id string, err error) {
	key := client.IdempotencyKey(o.idempotencyKey)
	if o.force {
		return api.ForceStop(ctx, queue, o.job, o.stop.Reason, key)
	}
	return api.StopWith(ctx, queue, o.job, o.stop, key)
}

// parse reads the arguments after the queue.
func (o *stopOptions) parse(f *pflag.FlagSet, ids []string) (err error) {
	if err := o.check(f); err != nil {
		return err
	}
	switch {
	case len(o.stop.Reason) > limits.MaxStopReasonBytes || !utf8.ValidString(o.stop.Reason):
		return fmt.Errorf("--reason: use up to %d bytes of UTF-8", limits.MaxStopReasonBytes)
	case o.force && o.stop.BeforeCommit:
		return errors.New("--force rolls back a job whose commit has begun, and --before-commit forbids that: " +
			"use one of them")
	case o.key != "" && len(ids) > 0:
		return errors.New("with --key, leave out the ID; give a reason with --reason")
	case o.key == "" && len(ids) == 0:
		return o.parseFilter(f)
	}
	o.job, _, err = o.take(f, ids)
	return cmp.Or(err, rejectBulkFlags(f, ""))
}

// addBulkFlags adds the flags that select many jobs. They ignore variables and the configuration
// file, because scripts that stop one job can have such settings for other commands.
func (o *stopOptions) addBulkFlags(c *cobra.Command) {
	var bulk pflag.FlagSet
	o.filters.add(&bulk)
	o.limits.add(&bulk)
	bulk.VisitAll(func(f *pflag.Flag) { cli.IgnoreSetting(&bulk, f.Name) })
	c.Flags().AddFlagSet(&bulk) // it leaves out --group, which the command already has for --key
	c.Flags().Lookup("group").Usage = "group of the jobs, or of --key if each group has its own keys"
	cli.AddYesFlag(c, &o.yes)
}

// parseFilter reads the flags of a command line that names no job.
func (o *stopOptions) parseFilter(f *pflag.FlagSet) (err error) {
	switch {
	case !hasFilter(f):
		return errors.New("the job is missing: give its ID after the queue, use --key, " +
			"or select many jobs with a filter such as --state dead")
	case o.force:
		return errors.New("--force takes only one job, because you must check the commit of each: " +
			"give an ID or --key")
	case cli.IsTyped(f.Lookup("idempotency-key")):
		return errors.New("--idempotency-key has no effect with a filter: leave it out")
	case slices.Contains(finishedStates, o.filters.state):
		return fmt.Errorf("--state %s: finished jobs cannot be stopped: use ready, delayed, leased, dead or any",
			o.filters.state)
	}
	if err := cmp.Or(o.limits.validate(), checkVersion(f, false)); err != nil {
		return err
	}
	o.filters.filter.Group = o.group
	filter, err := o.filters.parse(f, time.Now())
	o.filter = &filter
	return err
}

func (o *stopOptions) stopAll(c *cobra.Command, api *client.Client, name string) error {
	if !o.yes {
		if err := task.Confirm(c, api, name, o.filter, "stop", ", which rolls them back or cancels them"); err != nil {
			return err
		}
	}
	limits := client.TaskOptions{PerSecond: o.limits.perSecond, Max: o.limits.max}
	t, err := api.StopAll(c.Context(), name, *o.filter, o.stop, limits)
	if err != nil {
		return fmt.Errorf("stop jobs in %s: %w", name, err)
	}
	printStarted(c, api, t, false)
	printSpared(c, api, name, *o.filter, "stop")
	return o.out.Print(c.OutOrStdout(), map[string]string{"TaskId": t.ID}, func(*tabwriter.Writer) {})
}

// printHowToStopMembers names the commands that end the members of a cancelled set which its tasks
// skip. It prints nothing if the cluster does not respond, because the set is already deleted.
func printHowToStopMembers(c *cobra.Command, api *client.Client, set string, taskIDs []string) {
	tasks, _ := cli.Collect(api.Tasks(c.Context(), ""))
	for _, t := range tasks {
		if slices.Contains(taskIDs, t.ID) {
			c.PrintErrf("Task %s skips members that hold compensations. To roll those back after its end: %s\n",
				t.ID, commandLine(c, "stop", t.Queue, "--set", set))
		}
	}
}
