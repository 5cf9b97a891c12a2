// Package task has the commands that list, pause, resume and cancel bulk operations.
package task

import (
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// NewCommand returns "fastqueue task".
func NewCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "task",
		Short: "Show, pause and cancel tasks, which return, rerun, stop or delete many messages",
		Long: `Show, pause and cancel tasks.

"fastqueue return", "fastqueue rerun", "fastqueue stop" and "fastqueue delete" start a task if a filter selects the messages.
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

// printTaskNotes prints what the numbers of a task do not explain.
func printTaskNotes(c *cobra.Command, t *client.Task) {
	if t.Error != "" && t.Status == client.TaskPaused {
		c.PrintErrf("The cluster has paused task %s: %s To continue: fastqueue task resume %[1]s\n", t.ID, t.Error)
	} else if t.Error != "" {
		c.PrintErrf("The cluster has cancelled task %s: %s\n", t.ID, t.Error)
	}
	if t.Warning != "" {
		c.PrintErrf("Task %s has warnings for %d of its messages. The first one: %s\n",
			t.ID, t.Warned, t.Warning)
	}
}

// skipReasons explains the column SKIPPED, because the cluster only counts such messages.
const skipReasons = `A task skips messages that were deleted or have changed before their turn.
A return also skips jobs that wait, unless --waits-for and --delay give them a later deadline.
It skips dead children of another job and jobs whose key is taken.
A delete without --force skips jobs that hold compensations. "fastqueue stop" with the same filter rolls them back.
Both skip the compensations themselves until they have finished.
A stop with --before-commit skips jobs whose commit has begun.
A rerun skips jobs that have finished since it began, have an open or newer job with their key or a rerun, or have lost a part of their input.
A move skips jobs while the other queue is full, or at its quota.
With --redo, it skips jobs that are not dead, or have no step or failed call for one of the names.
To see the reason for a dead job, return it by its ID.`
