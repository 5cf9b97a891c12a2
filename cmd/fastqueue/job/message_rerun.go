package job

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

type rerunOptions struct{ selectionFlags }

// NewRerunCommand returns the command that makes new jobs of finished ones.
func NewRerunCommand() *cobra.Command {
	var o rerunOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "rerun QUEUE [ID...]",
		Short: "Run finished jobs again from the beginning",
		Long: `Make a new job of each finished job, for example after a bug has let jobs succeed with a wrong result.

A new job has the body, attributes, group, key and priority of the finished one, but no steps, parent or set. So its handler and
all steps run again, even where a send with its key would be a duplicate. Jobs that it sends are still deduplicated by their own keys.
The queue must still keep the finished job (keep_finished).
Only the newest job of a key can be rerun, and only if no other job with that key is open. Without a key, only the newest rerun can.
A job that has restarted with another body, or has collected sends as signals, cannot be rerun, because its body is not its whole input.

With IDs or a --key, the command prints the IDs of the new jobs. Otherwise filters select the jobs, as in "fastqueue peek", and
--state must be done, cancelled or expired. The cluster then reruns them as a task, which pauses if the queue is full.

To retry a job that has not finished, use "fastqueue return".`,
		Example: `  fastqueue rerun invoices 2f
  fastqueue rerun invoices --key invoice-4711
  fastqueue rerun invoices --state done --since-after 3h --since-before 1h --per-second 20`,
		Args:    cobra.MinimumNArgs(1),
		PreRunE: func(c *cobra.Command, args []string) error { return cli.Usage(o.validate(c, args[1:])) },
	}, nil, o.rerun)
	o.add(c.Flags())
	return c
}

func (o *rerunOptions) validate(c *cobra.Command, ids []string) error {
	if len(ids) == 0 && o.key == "" && !c.Flags().Changed("state") {
		return errors.New("no jobs: give their IDs, --key, or filters with --state done, cancelled or expired")
	}
	if slices.ContainsFunc(ids, func(id string) bool { return !isMessageID(id) }) {
		return errors.New(`finished jobs have no receipt handles: use the IDs that "fastqueue peek --state finished" prints`)
	}
	return o.parse(c.Flags(), ids, "")
}

func (o *rerunOptions) rerun(c *cobra.Command, api *client.Client, args []string) error {
	queue := args[0]
	names, jobs := o.selected(args[1:])
	if len(names) == 0 {
		t, err := api.RerunAll(c.Context(), queue, o.filter, client.TaskOptions{PerSecond: o.perSecond, Max: o.max})
		if err != nil {
			return fmt.Errorf("rerun in %s: %w", queue, err)
		}
		printStarted(c, api, t, false)
		return nil
	}
	results := make([]client.EntryResult, len(jobs))
	for i, m := range jobs { // in turn, which keeps the order of a FIFO group
		var id string
		if id, results[i].Err = api.Rerun(c.Context(), queue, m); results[i].Err == nil {
			fmt.Fprintln(c.OutOrStdout(), id)
		}
	}
	return EntryErrors("rerun in "+queue, names, results)
}
