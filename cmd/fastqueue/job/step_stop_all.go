package job

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/task"
)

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
