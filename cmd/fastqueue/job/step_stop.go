package job

import (
	"errors"
	"fmt"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm"
)

const stopLong = `Stop a job so that its handler can clean up, and print the ID of the job.

A job that holds compensations (on_rollback) rolls back, unless its commit has begun. In other jobs,
the current or next wait or call raises Stopped, after its children have been stopped. If the
handler does not catch that, the job is cancelled. Steps are never interrupted, so a job without
another wait runs to its end. A job that was never delivered is cancelled at once, and a dead job
keeps the stop for its retry. A second stop changes nothing.

The command does not wait for the clean-up. To cancel a job without one, use "fastqueue delete".

An ID and --force need the permission manage, and --key only send. The exit code is 3 if the job is
finished or does not exist.`

// stopOptions are the flags and arguments of the stop command.
type stopOptions struct {
	recipientFlags
	out    cli.Output
	reason string
	force  bool
	job    client.Ref
}

func NewStopCommand() *cobra.Command {
	var o stopOptions
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "stop QUEUE [ID]",
		Short: "Stop a job with steps, and let it clean up",
		Long:  stopLong,
		Example: `  fastqueue stop orders --key order-17 --reason "cancelled by the customer"
  fastqueue stop orders 2f`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(c *cobra.Command, args []string) error {
			return cli.Usage(o.parse(c.Flags(), args[1:]))
		},
	}, &o.out, func(c *cobra.Command, api *client.Client, args []string) error {
		stop := api.Stop
		if o.force {
			stop = api.ForceStop
		}
		id, err := stop(printingWarnings(c), args[0], o.job, o.reason, client.IdempotencyKey(o.idempotencyKey))
		if err != nil {
			return fmt.Errorf("stop a job in %s: %w", args[0], err)
		}
		table := func(t *tabwriter.Writer) { fmt.Fprintln(t, id) }
		return o.out.Print(c.OutOrStdout(), map[string]string{"MessageId": id}, table)
	})
	o.add(c.Flags())
	c.Flags().StringVar(&o.reason, "reason", "",
		fmt.Sprintf("text that the handler gets with the stop; up to %d bytes", fsm.MaxStopReasonBytes))
	c.Flags().BoolVar(&o.force, "force", false,
		"roll back a job that is dead with commit_unknown; check first that its commit has had no effect")
	return c
}

// parse reads the arguments after the queue.
func (o *stopOptions) parse(f *pflag.FlagSet, ids []string) (err error) {
	if err := o.check(f); err != nil {
		return err
	}
	switch {
	case len(o.reason) > fsm.MaxStopReasonBytes || !utf8.ValidString(o.reason):
		return fmt.Errorf("--reason: use up to %d bytes of UTF-8", fsm.MaxStopReasonBytes)
	case o.key != "" && len(ids) > 0:
		return errors.New("with --key, leave out the ID; give a reason with --reason")
	case o.key == "" && len(ids) == 0:
		return errors.New("the job is missing: give its ID after the queue, or use --key")
	}
	o.job, _, err = o.take(f, ids)
	return err
}
