package job

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/task"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// deleteOptions are the flags of the delete command.
type deleteOptions struct {
	selectionFlags
	yes    bool
	cancel client.CancelOptions
}

func NewDeleteCommand() *cobra.Command {
	var o deleteOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "delete QUEUE [MESSAGE...]",
		Short: "Delete messages",
		Long: `Delete messages.

Operators name messages by the IDs that "fastqueue peek" prints. This works in every state, and a worker that holds such a message
loses its lease. Workers use the receipt handles that "fastqueue receive" prints. Producers can cancel a job by its --key, and need
only the right to send. With --ended, a key or an ID also erases a finished job, which needs the right to manage the queue.
To let a job with steps clean up, use "fastqueue stop" instead.

Without messages, filters such as --state and --error select them, as in "fastqueue peek". The command counts them and asks for
confirmation. The cluster then deletes them as a task, without those that have come to match since the question.

The command fails for messages that are deleted already, and for handles of messages that were received or returned again since.
The exit code is 3, or 7 if it deleted some of the messages.`,
		Example: `  fastqueue delete jobs 2f
  fastqueue delete jobs HANDLE HANDLE HANDLE
  fastqueue delete reminders --key order-4711
  fastqueue delete jobs --state dead --sent-before 720h`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error { return cli.Usage(o.parse(c.Flags(), args[1:], "ended")) },
	}, nil, o.deleteMessages)
	o.add(c.Flags())
	c.Flags().BoolVar(&o.cancel.Force, "force", false,
		"also delete jobs that hold compensations, which then never run")
	c.Flags().BoolVar(&o.cancel.KeepSignals, "keep-signals", false,
		"start a new job for the messages from --if-exists signal that a deleted job has not read")
	cli.AddYesFlag(c, &o.yes)
	return c
}

func (o *deleteOptions) deleteMessages(c *cobra.Command, api *client.Client, args []string) error {
	queue := args[0]
	names, messages := o.selected(args[1:])
	if len(names) == 0 {
		return o.deleteAll(c, api, queue)
	}
	o.cancel.Ended = o.ended && cli.IsTyped(c.Flags().Lookup("ended")) // a setting is meant for keys
	results := forEach(c.Context(), messages, func(ctx context.Context, m client.Ref) client.EntryResult {
		return client.EntryResult{Err: api.CancelWith(ctx, queue, m, o.cancel)}
	})
	if deleted := countDone(results); deleted > 0 {
		c.PrintErrf("Deleted messages: %d.\n", deleted)
	}
	PrintWarnings(c, names, results)
	return EntryErrors("delete from "+queue, names, results)
}

func (o *deleteOptions) deleteAll(c *cobra.Command, api *client.Client, queue string) error {
	if !o.yes {
		if slices.Contains(finishedStates, o.state) {
			c.PrintErrln("Deleting a finished job frees its key after the deduplication window, so a send with once then runs it again.")
		}
		if err := task.Confirm(c, api, queue, &o.filter, "delete", ""); err != nil {
			return err
		}
	}
	t, err := api.DeleteAll(c.Context(), queue, o.filter, client.TaskOptions{
		PerSecond: o.perSecond, Max: o.max, Force: o.cancel.Force, KeepSignals: o.cancel.KeepSignals,
	})
	if err != nil {
		return fmt.Errorf("delete from %s: %w", queue, err)
	}
	printStarted(c, api, t, false)
	printSpared(c, api, queue, o.filter, "delete")
	return nil
}

// printSpared tells how many messages a peek with the filter shows, although a delete or stop leaves them
// (see query.FailuresMatch). It counts for up to five seconds, and only if the caller may peek.
func printSpared(c *cobra.Command, api *client.Client, queue string, f client.Filter, action string) {
	if f.Error == "" {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
	defer cancel()
	spared, bound := 0, ""
	for m, err := range api.Peek(ctx, queue, f) {
		if err != nil {
			bound = "at least "
		} else if n := len(m.Failures); n > 0 {
			newest := []*fsmpb.Failure{{Error: m.Failures[n-1].Error}}
			if !query.FailuresMatch(newest, f.Error, true) {
				spared++
			}
		}
	}
	if spared > 0 {
		c.PrintErrf("Matching messages that stay: %s%d. They have this error only in a step, a child job or an outer exception. "+
			"To %s them, give their IDs, or the beginning of the error that \"fastqueue peek\" shows.\n", bound, spared, action)
	}
}

// forEach calls do for all messages at the same time, so that the client combines the requests.
// It adds the warnings of each call to its result.
func forEach(ctx context.Context, messages []client.Ref, do func(context.Context, client.Ref) client.EntryResult) []client.EntryResult {
	results := make([]client.EntryResult, len(messages))
	var calls sync.WaitGroup
	for i, m := range messages {
		calls.Go(func() {
			var warnings []client.Warning
			collect := func(w client.Warning) { warnings = append(warnings, w) }
			results[i] = do(client.WithWarnings(ctx, collect), m)
			results[i].Warnings = &warnings
		})
	}
	calls.Wait()
	return results
}

// countDone counts the entries without an error.
func countDone(results []client.EntryResult) (n int) {
	for _, r := range results {
		if r.Err == nil {
			n++
		}
	}
	return n
}

// EntryErrors returns one error for the failed entries of a batch: the first one, with the number
// of the others.
func EntryErrors(what string, names []string, results []client.EntryResult) error {
	done := countDone(results)
	failed := len(results) - done
	if failed == 0 {
		return nil
	}
	i := slices.IndexFunc(results, func(r client.EntryResult) bool { return r.Err != nil })
	first := fmt.Errorf("%s: %s: %w", what, names[i], results[i].Err)
	if failed > 1 {
		first = fmt.Errorf("%w (and %d more)", first, failed-1)
	}
	return cli.AfterSome(done, first)
}
