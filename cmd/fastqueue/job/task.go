package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// selectionFlags select messages for a command: one by its key, or many for a task.
type selectionFlags struct {
	filterFlags
	keyFlag
	taskLimits
	filter client.Filter
}

// taskLimits are the flags that limit the size and the rate of a task.
type taskLimits struct{ max, perSecond int }

func (o *selectionFlags) add(f *pflag.FlagSet) {
	o.filterFlags.add(f)
	o.keyFlag.add(f)
	o.taskLimits.add(f)
}

func (o *taskLimits) add(f *pflag.FlagSet) {
	f.IntVar(&o.max, "max", 0, "largest number of messages that a filter selects, beginning with the oldest ones; 0 means all")
	f.IntVar(&o.perSecond, "per-second", 0, "messages in each second if a filter selects them; 0 means no limit")
}

func (o *taskLimits) validate() error {
	if o.max < 0 || o.perSecond < 0 {
		return errors.New("--max and --per-second: use 0 or more")
	}
	return nil
}

// parse checks that the command line has messages, a key or a filter. shared is a flag that works with all of them.
func (o *selectionFlags) parse(f *pflag.FlagSet, messages []string, shared string) (err error) {
	named, err := o.check(f, messages, shared)
	switch {
	case err != nil || named:
		return err
	case !hasFilter(f):
		return errors.New("no messages: give their IDs, --key, or a filter such as --state dead; --state any selects all messages")
	}
	if err := o.taskLimits.validate(); err != nil {
		return err
	}
	o.filter, err = o.filterFlags.parse(f, time.Now())
	return err
}

// printStarted tells how to follow a new task, and whether its filter has missed all messages.
func printStarted(c *cobra.Command, api *client.Client, t client.Task) {
	c.PrintErrf("Started task %s. To see its progress: fastqueue task list %s\n", t.ID, t.Queue)
	if matchesNothing(c.Context(), api, t) {
		c.PrintErrf("No message matches the filter, so nothing has changed. To try filters: fastqueue peek %s\n", t.Queue)
	}
}

// matchesNothing waits up to five seconds for the cluster to count the messages of a new task.
// It reports false if that takes longer, or if the caller cannot list tasks.
func matchesNothing(ctx context.Context, api *client.Client, started client.Task) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for ; ; time.Sleep(20 * time.Millisecond) {
		tasks, err := cli.Collect(api.Tasks(ctx, started.Queue))
		i := slices.IndexFunc(tasks, func(t client.Task) bool { return t.ID == started.ID })
		if err != nil || i < 0 || tasks[i].Total > 0 {
			return false
		}
		if tasks[i].Ended != nil {
			return tasks[i].Status == client.TaskDone
		}
	}
}

func NewTaskCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "task",
		Short: "Show, pause and cancel tasks, which return, stop or delete many messages",
		Long: `Show, pause and cancel tasks.

"fastqueue return", "fastqueue stop" and "fastqueue delete" start a task if a filter selects the messages.
The cluster continues it even if a node fails.`,
		Example: `  fastqueue return jobs --state dead --error smtp_timeout --per-second 8
  fastqueue task list jobs
  fastqueue task pause 41`,
	}
	c.AddCommand(newTaskListCommand(), newTaskPauseCommand(), newTaskResumeCommand(), newTaskCancelCommand())
	return c
}

func newTaskListCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "list [QUEUE]",
		Short: "List tasks and their progress",
		Long:  "List tasks and their progress. Tasks that have ended are listed for 7 days.",
		Example: `  fastqueue task list
  fastqueue task list jobs -o json`,
		Args: cobra.MaximumNArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		tasks, err := cli.Collect(api.Tasks(c.Context(), append(args, "")[0]))
		if err != nil {
			return fmt.Errorf("list tasks: %w", err)
		}
		if !out.JSON() {
			for i := range tasks {
				printTaskNotes(c, &tasks[i])
			}
			if slices.ContainsFunc(tasks, func(t client.Task) bool { return t.Skipped > 0 }) {
				defer c.PrintErrln(skipReasons)
			}
		}
		return out.Print(c.OutOrStdout(), map[string][]client.Task{"tasks": tasks}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "ID\tQUEUE\tACTION\tSTATUS\tDONE\tSKIPPED\tTOTAL\tPER SECOND\tCREATED\tBY")
			for _, k := range tasks {
				rate := "-"
				if k.PerSecond > 0 {
					rate = fmt.Sprint(k.PerSecond)
				}
				fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%d\t%d\t%s\t%s\t%s\n",
					k.ID, k.Queue, k.Action, k.Status, k.Done, k.Skipped, k.Total, rate, cli.ShownTime(&k.Created), k.CreatedBy)
			}
		})
	})
}

func newTaskPauseCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "pause ID",
		Short:   "Pause a task",
		Example: "  fastqueue task pause 41",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		paused := true
		if _, err := api.UpdateTask(c.Context(), args[0], client.TaskUpdate{Paused: &paused}); err != nil {
			return fmt.Errorf("pause task %s: %w", args[0], err)
		}
		return nil
	})
}

func newTaskResumeCommand() *cobra.Command {
	var perSecond int
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "resume ID",
		Short: "Resume a paused task, or change its rate",
		Example: `  fastqueue task resume 41
  fastqueue task resume 41 --per-second 20`,
		Args: cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		paused := false
		update := client.TaskUpdate{Paused: &paused}
		if c.Flags().Changed("per-second") {
			update.PerSecond = &perSecond
		}
		if _, err := api.UpdateTask(c.Context(), args[0], update); err != nil {
			return fmt.Errorf("resume task %s: %w", args[0], err)
		}
		return nil
	})
	c.Flags().IntVar(&perSecond, "per-second", 0, "new number of messages in each second; 0 means no limit")
	return c
}

func newTaskCancelCommand() *cobra.Command {
	return cli.NewAPICommand(&cobra.Command{
		Use:     "cancel ID",
		Short:   "Cancel a task; the remaining messages stay as they are",
		Example: "  fastqueue task cancel 41",
		Args:    cobra.ExactArgs(1),
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := api.CancelTask(c.Context(), args[0]); err != nil {
			return fmt.Errorf("cancel task %s: %w", args[0], err)
		}
		return nil
	})
}
