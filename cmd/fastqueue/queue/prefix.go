package queue

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// prefixFlags let a command for one queue act on all queues with a prefix instead.
type prefixFlags struct {
	prefix string
	dryRun bool
}

// add gives a command the flags, and lets it take either them or the name of a queue.
func (p *prefixFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&p.prefix, "prefix", "", c.Name()+" all queues whose names begin with this text, instead of QUEUE")
	cli.IgnoreSetting(c.Flags(), "prefix") // FASTQUEUE_PREFIX is for "queue list"
	c.Flags().BoolVar(&p.dryRun, "dry-run", false, "only list the queues of --prefix, and change nothing")
	c.Args = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed("prefix") {
			return nil
		}
		return cobra.ExactArgs(1)(c, args)
	}
	c.PreRunE = func(c *cobra.Command, args []string) error { return cli.Usage(p.check(c, args)) }
}

func (p *prefixFlags) check(c *cobra.Command, args []string) error {
	switch hasPrefix := c.Flags().Changed("prefix"); {
	case !hasPrefix && p.dryRun:
		return errors.New("--dry-run needs --prefix")
	case hasPrefix && len(args) > 0:
		return errors.New("give either a queue or --prefix, but not both")
	case hasPrefix && p.prefix == "": // as from a shell variable that is not set
		return errors.New(`--prefix is empty, and would match every queue: give the beginning of the names, such as "ads."`)
	}
	return nil
}

// preview prints the queues with the prefix, and returns them. Topics and limiters come last,
// because they can be deleted only after their subscribers and members.
func (p *prefixFlags) preview(c *cobra.Command, api *client.Client) ([]client.QueueDetails, error) {
	all, err := cli.Collect(api.EachQueue(c.Context(), client.QueueFilter{Prefix: p.prefix, Temporary: true}))
	if err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	if len(all) == 0 {
		err := fmt.Errorf("no queue for which you have a permission begins with %q", p.prefix)
		return nil, cli.WithExitCode(err, cli.ExitNotFound)
	}
	err = new(cli.Output).Print(c.OutOrStdout(), nil, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "QUEUE\tMESSAGES\tFINISHED\tSTATE\tNEEDED BY")
		for _, q := range all {
			needs := q.NeededBy
			needs.Schedules += q.Schedules
			fmt.Fprintf(t, "%s\t%d\t%d\t%s\t%s\n", q.Name, q.MessageCount, q.Finished, stateOf(&q), shownNeeds(needs))
		}
	})
	isLast := func(q client.QueueDetails) bool { return q.Topic || q.Limiter }
	last := slices.DeleteFunc(slices.Clone(all), func(q client.QueueDetails) bool { return !isLast(q) })
	return append(slices.DeleteFunc(all, isLast), last...), err
}

// shownNeeds returns the column NEEDED BY of a preview.
func shownNeeds(n client.QueueNeeds) string {
	var parts []string
	add := func(count int64, noun string) {
		if count > 0 {
			parts = append(parts, english.Plural(int(count), noun, ""))
		}
	}
	add(n.Queues, "queue")
	add(n.Schedules, "schedule")
	add(n.Sets, "set")
	add(n.Tasks, "task")
	add(n.Subscribers, "subscriber")
	add(n.Members, "member")
	if parts == nil {
		return "-"
	}
	return strings.Join(parts, ", ")
}

// setPaused pauses or resumes the queues with the prefix. Topics deliver nothing, so they have no pause.
func (p *prefixFlags) setPaused(c *cobra.Command, api *client.Client, paused bool, done string) error {
	queues, err := p.preview(c, api)
	if err != nil {
		return err
	}
	if !paused && !p.dryRun {
		defer notePausedLimiters(c, api, slices.Clone(queues))
	}
	queues = slices.DeleteFunc(queues, func(q client.QueueDetails) bool {
		lifts := !paused && hasJobPause(&q)
		return q.Topic || q.Paused == paused && !lifts
	})
	return p.forEach(c, queues, done, func(name string) error {
		if !paused {
			return resume(c.Context(), api, name)
		}
		_, err := api.UpdateQueue(c.Context(), name, client.QueueUpdate{Paused: &paused})
		return err
	})
}

// forEach changes the queues in turn, and reports that as done, such as "Paused". A queue that rejects
// the change does not stop the remaining queues. If the cluster is unavailable, forEach stops.
func (p *prefixFlags) forEach(c *cobra.Command, queues []client.QueueDetails, done string, change func(name string) error) error {
	if p.dryRun {
		c.PrintErrf("This dry run has changed nothing. The command would %s %s.\n", c.Name(), counted(queues))
		return nil
	}
	var failures []error
	changed := 0
	for _, q := range queues {
		err := change(q.Name)
		if err == nil {
			changed++
		} else if !cli.HasCode(err, client.CodeQueueNotFound) { // a temporary queue can vanish at any time
			failures = append(failures, fmt.Errorf("%s queue %s: %w", c.Name(), q.Name, err))
			if code := cli.ExitCode(err); code != cli.ExitDenied && code != cli.ExitConflict {
				break
			}
		}
	}
	c.PrintErrf("%s %d of %s.\n", done, changed, counted(queues))
	return cli.AfterSome(changed, errors.Join(failures...))
}

// delete deletes the queues with the prefix, after the user has confirmed their list.
func (p *prefixFlags) delete(c *cobra.Command, api *client.Client, isConfirmed bool, remove func(name string) error) error {
	queues, err := p.preview(c, api)
	if err != nil {
		return err
	}
	if !isConfirmed && !p.dryRun {
		urls, _ := c.Flags().GetStringSlice("url") // every command for the API has this flag
		what := fmt.Sprintf("delete %s with all messages in the cluster at %s", counted(queues), strings.Join(urls, ", "))
		if err := cli.Confirm(c, what, p.prefix); err != nil {
			return err
		}
	}
	return p.forEach(c, queues, "Deleted", remove)
}

func counted(queues []client.QueueDetails) string { return english.Plural(len(queues), "queue", "") }
