// Package find has the command that searches all queues.
package find

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/internal/groupsearch"
	"github.com/fastqueue/fastqueue/internal/input"
)

func NewCommand() *cobra.Command {
	var out cli.Output
	var group string
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "find [KEY]",
		Short: "Find jobs by their key, ID or group in all queues",
		Long: `Find a job by its key or ID in all queues in which you could peek at it.

A key finds at most one job in each queue, also one that is dead or kept after its end. It must match exactly. A text such as 4711
can be a key and an ID, so the command looks for both. The exit code is 3 if it finds nothing.

With only --group, list the unfinished jobs of that group, and name the queues that keep finished ones. This search is bounded,
and says when it is incomplete.

To see the history and the body of a job, give its queue and ID to "fastqueue peek".`,
		Example: `  fastqueue find order-4711
  fastqueue find --group shop-17
  fastqueue find 2f -o json`,
		Args: cobra.MaximumNArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 && group == "" {
				return cli.Usage(fmt.Errorf("give a key, an ID or --group"))
			} else if len(args) > 0 && !input.IsLabel(args[0], fsm.MaxKeyBytes) {
				return cli.Usage(fmt.Errorf("%q is not a key: use 1 to %d bytes of printable UTF-8", args[0], fsm.MaxKeyBytes))
			}
			if c.Flags().Changed("group") && !input.IsLabel(group, fsm.MaxGroupBytes) {
				return cli.Usage(fmt.Errorf("--group %q: use 1 to %d bytes of printable UTF-8", group, fsm.MaxGroupBytes))
			}
			return nil
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if len(args) == 0 {
			return findGroup(c, api, &out, group)
		}
		jobs, err := find(c, api, args[0], group)
		if err != nil {
			return fmt.Errorf("find %s: %w", args[0], err)
		}
		if len(jobs) == 0 {
			const none = "no job that you may see has the key or ID %s. A job that has ended stays only if it is dead or kept"
			return cli.WithExitCode(fmt.Errorf(none, args[0]), cli.ExitNotFound)
		}
		return out.Print(c.OutOrStdout(), map[string][]client.Peeked{"jobs": jobs}, job.Table(jobs))
	})
	c.Flags().StringVar(&group, "group", "", "group whose jobs to list; with KEY, the group of the key, for queues in which each group has its own keys")
	return c
}

// find returns the jobs that have a text as their key or ID, in the order of their queues.
func find(c *cobra.Command, api *client.Client, text, group string) ([]client.Peeked, error) {
	jobs, err := cli.Collect(api.Find(c.Context(), client.ByKey(text).InGroup(group)))
	if _, isID := fsm.ParseMessageID(text); err != nil || !isID {
		return jobs, err
	}
	byID, err := cli.Collect(api.Find(c.Context(), client.ByID(text)))
	order := func(a, b client.Peeked) int {
		return cmp.Or(strings.Compare(a.Queue, b.Queue), strings.Compare(a.MessageID, b.MessageID))
	}
	jobs = append(jobs, byID...)
	slices.SortFunc(jobs, order)
	return slices.CompactFunc(jobs, func(a, b client.Peeked) bool { return order(a, b) == 0 }), err
}

// findGroup prints the unfinished jobs of a group.
func findGroup(c *cobra.Command, api *client.Client, out *cli.Output, group string) error {
	var names, withFinished []string
	for q, err := range api.EachQueue(c.Context(), client.QueueFilter{Temporary: true}) {
		if err != nil {
			return fmt.Errorf("list queues: %w", err)
		}
		if q.MessageCount > 0 {
			names = append(names, q.Name)
		}
		if q.Finished > 0 {
			withFinished = append(withFinished, q.Name)
		}
	}
	jobs, incomplete, err := groupsearch.Search(names, peekAt(c, api, client.Filter{Group: group}))
	if err == nil {
		defer noteFinished(c, api, withFinished, group)
	}
	switch {
	case err != nil:
		return err
	case len(incomplete) > 0:
		defer c.PrintErrf("The search is incomplete. Use \"fastqueue peek QUEUE --group GROUP\" for: %s\n", strings.Join(incomplete, ", "))
	case len(jobs) == 0:
		return cli.WithExitCode(fmt.Errorf("no unfinished job that you may see has the group %s", group), cli.ExitNotFound)
	}
	return out.Print(c.OutOrStdout(), map[string]any{"jobs": jobs, "incomplete_queues": incomplete}, job.Table(jobs))
}

// peekAt returns a search in one queue, which skips a queue that the caller may not read.
func peekAt(c *cobra.Command, api *client.Client, filter client.Filter) groupsearch.Peek[client.Peeked] {
	return func(queue string, limit int) (jobs []client.Peeked, more bool, err error) {
		ctx, cancel := context.WithTimeout(c.Context(), 2*time.Second) // or Peek reads the whole queue
		defer cancel()
		for m, err := range api.Peek(ctx, queue, filter) {
			switch {
			case cli.HasCode(err, client.CodeForbidden), cli.HasCode(err, client.CodeQueueNotFound):
				return nil, false, nil
			case len(jobs) == limit, err != nil && ctx.Err() != nil:
				return jobs, true, c.Context().Err()
			case err != nil:
				return nil, false, fmt.Errorf("peek at %s: %w", queue, err)
			}
			m.Queue = queue
			jobs = append(jobs, m)
		}
		return jobs, false, nil
	}
}

// noteFinished names the queues that keep finished jobs of a group, because their payloads outlast a delete.
func noteFinished(c *cobra.Command, api *client.Client, queues []string, group string) {
	peek := peekAt(c, api, client.Filter{Group: group, State: client.Finished})
	var found []string
	_, unsearched, err := groupsearch.Search(queues, func(queue string, _ int) ([]client.Peeked, bool, error) {
		jobs, more, err := peek(queue, 1)
		if len(jobs) > 0 {
			found = append(found, queue)
		}
		return nil, more && len(jobs) == 0, err
	})
	const advice = `Use "fastqueue peek QUEUE --group GROUP --state finished" for`
	if len(found) > 0 {
		c.PrintErrf("Finished jobs of this group are kept with their payloads. %s: %s\n", advice, strings.Join(found, ", "))
	}
	if err != nil {
		c.PrintErrf("The search for finished jobs has failed: %v\n", err)
	} else if len(unsearched) > 0 {
		c.PrintErrf("The search for finished jobs is incomplete. %s: %s\n", advice, strings.Join(unsearched, ", "))
	}
}
