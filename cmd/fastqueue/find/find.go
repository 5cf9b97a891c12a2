// Package find has the commands that search all queues: find and erase.
package find

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/job"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/internal/input"
)

// findOptions are the flags of the find command.
type findOptions struct {
	out    cli.Output
	flags  job.SearchFlags
	filter client.Filter
	prefix prefixFlag
	count  bool
	max    cli.MaxFlag
}

func NewCommand() *cobra.Command {
	var o findOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "find [KEY]",
		Short: "Find or count jobs in all queues, by their key, ID or a filter",
		Long: `Find jobs in all queues in which you could peek at them. The exit code is 3 if the command finds nothing, except with --count.

A key finds at most one job in each queue, also one that is dead or kept after its end. It must match exactly. A text such as 4711
can be a key and an ID, so the command looks for both. If each group of a queue has its own keys, add --group.

Without a key, the command lists the open and finished jobs that match all filters, from oldest to newest. A search for a group or
an attribute is fast in queues that have it in --labels. In other queues, it reads every job.

To see the history and the body of a job, give its queue and ID to "fastqueue peek".`,
		Example: `  fastqueue find order-4711
  fastqueue find --group shop-17 --state open
  fastqueue find --attribute order=4711 --prefix shop. --count
  fastqueue find 2f -o json`,
		Args:    cobra.MaximumNArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error { return cli.Usage(o.validate(c.Flags(), args)) },
	}, &o.out, func(c *cobra.Command, api *client.Client, args []string) error {
		switch {
		case len(args) > 0:
			return o.listNamed(c, api, args[0])
		case o.count:
			return o.printCounts(c, api)
		}
		return o.list(c, api)
	})
	o.flags.Add(c.Flags())
	o.prefix.add(c.Flags())
	o.max.Add(c.Flags(), "jobs")
	c.Flags().BoolVar(&o.count, "count", false, "print the number of jobs for each queue and state, up to 10,000 in all")
	cli.IgnoreSetting(c.Flags(), "count")
	return c
}

func (o *findOptions) validate(f *pflag.FlagSet, args []string) (err error) {
	if o.filter, err = o.flags.Parse(f); err != nil {
		return err
	}
	searchFlag := o.flags.FirstGiven(f, "prefix", "count")
	switch {
	case len(args) == 0 && searchFlag == "" && o.filter.Group == "":
		return errors.New("give a key, an ID, or a filter such as --group")
	case f.Changed("max") && (len(args) > 0 || o.count):
		return errors.New("--max has no effect with a key, an ID or --count: leave it out")
	case len(args) == 0:
		return cmp.Or(o.prefix.check(f), o.max.Check())
	case searchFlag != "":
		return fmt.Errorf("--%s has no effect with a key or an ID: use one of them", searchFlag)
	case !input.IsLabel(args[0], limits.MaxKeyBytes):
		return fmt.Errorf("%q is not a key: use 1 to %d bytes of printable UTF-8", args[0], limits.MaxKeyBytes)
	}
	return nil
}

// listNamed prints the jobs with a key or an ID.
func (o *findOptions) listNamed(c *cobra.Command, api *client.Client, name string) error {
	jobs, err := find(c, api, name, o.filter.Group)
	if err != nil {
		return fmt.Errorf("find %s: %w", name, err)
	}
	return o.print(c, jobs, false, "has the key or ID "+name)
}

// find returns the jobs that have a text as their key or ID, in the order of their queues.
func find(c *cobra.Command, api *client.Client, text, group string) ([]client.Peeked, error) {
	jobs, err := cli.Collect(api.Find(c.Context(), client.ByKey(text).InGroup(group)))
	if _, isID := jobid.Parse(text); err != nil || !isID {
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

// list prints the jobs that match the filter.
func (o *findOptions) list(c *cobra.Command, api *client.Client) error {
	jobs, more, err := cli.CollectUpTo(api.Jobs(c.Context(), o.filter, o.prefix.option()...), int(o.max))
	if err != nil {
		return fmt.Errorf("find jobs: %w", err)
	}
	if more {
		defer c.PrintErrln("There are more jobs. To see them, raise --max or add a filter.")
	}
	return o.print(c, jobs, more, "matches")
}

// print fails if there are no jobs. condition completes the sentence "no job ...".
func (o *findOptions) print(c *cobra.Command, jobs []client.Peeked, more bool, condition string) error {
	if len(jobs) == 0 {
		const none = "no job that you may see %s. A job that has ended stays only if it is dead or kept"
		return cli.WithExitCode(fmt.Errorf(none, condition), cli.ExitNotFound)
	}
	return o.out.Print(c.OutOrStdout(), map[string]any{"jobs": jobs, "more": more}, job.Table(jobs))
}

func (o *findOptions) printCounts(c *cobra.Command, api *client.Client) error {
	counts, err := api.Count(c.Context(), o.filter, o.prefix.option()...)
	if err != nil {
		return fmt.Errorf("count jobs: %w", err)
	}
	return o.out.Print(c.OutOrStdout(), counts, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "QUEUE\tSTATE\tJOBS")
		for _, queue := range slices.Sorted(maps.Keys(counts.Queues)) {
			states := counts.Queues[queue]
			for _, state := range slices.Sorted(maps.Keys(states)) {
				fmt.Fprintf(t, "%s\t%s\t%d\n", queue, state, states[state])
			}
		}
		fmt.Fprintf(t, "total\t-\t%d", counts.Total)
		if counts.More {
			fmt.Fprint(t, " or more")
		}
		fmt.Fprintln(t)
	})
}

// prefixFlag limits a command to the queues with a prefix.
type prefixFlag string

func (p *prefixFlag) add(f *pflag.FlagSet) {
	f.StringVar((*string)(p), "prefix", "", "beginning of the names of the queues to search; by default, all queues")
	cli.IgnoreSetting(f, "prefix") // FASTQUEUE_PREFIX is for "queue list"
	cli.WarnOfRepeats(f, "prefix")
}

func (p prefixFlag) check(f *pflag.FlagSet) error {
	if f.Changed("prefix") && p == "" {
		return errors.New("--prefix: the value is empty: give one, or leave the flag out")
	}
	return nil
}

func (p prefixFlag) option() []client.Prefix {
	if p == "" {
		return nil
	}
	return []client.Prefix{client.Prefix(p)}
}
