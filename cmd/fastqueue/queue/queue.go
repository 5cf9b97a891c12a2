package queue

import (
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func NewCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "queue",
		Short: "Create, list, change, pause and delete queues",
		Example: `  fastqueue queue create jobs --visibility-timeout 5m
  fastqueue queue show jobs`,
	}
	c.AddCommand(
		newQueueCreateCommand(),
		newQueueListCommand(),
		newQueueShowCommand(),
		newQueueGroupsCommand(),
		newQueueWorkersCommand(),
		newQueueUpdateCommand(),
		newQueuePauseCommand(),
		newQueueResumeCommand(),
		newQueuePurgeCommand(),
		newQueueDeleteCommand(),
	)
	return c
}

func newQueueCreateCommand() *cobra.Command {
	var out cli.Output
	var settings queueFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "create QUEUE",
		Short: "Create a queue",
		Long: `Create a queue.

Consumers receive the messages with the highest priority first. Messages with the same priority come from all groups in turn, and the
oldest message of a group comes first. With --fifo, each group is also delivered strictly in order: the next message waits until the
last one is deleted.

The key of a message names a job. While the key is taken, a second send with it stores no message. By default, this protects from
repeated sends for 5 minutes. With --deduplication-window 0, the key is taken while the message exists, so that a job is never in the
queue twice.

A queue with --topic stores nothing. Each queue that names it in --topics gets a copy of each later message. If you manage the topic and
the subscriber is permanent, the subscription is blocking: sends to the topic fail while the subscriber is full. Other subscribers miss
messages beyond ten times --max-length, or beyond --max-length if they are temporary.

A queue with --limiter also stores nothing. Its limits apply to all queues together that name it in --limited-by.`,
		Example: `  fastqueue queue create jobs
  fastqueue queue create jobs --max-attempts 5 --retry-delay 30s
  fastqueue queue create jobs --max-attempts 5 --dead-letter-queue failed-jobs
  fastqueue queue create webhooks --max-leased-per-group 40 --tag team=payments
  fastqueue queue create reports --deduplication-window 0
  fastqueue queue create resize --keep-finished 24h
  fastqueue queue create orders --fifo --retention 14d
  fastqueue queue create orders.paid --topic
  fastqueue queue create invoices --topics orders.paid
  fastqueue queue create apis.openai --limiter --max-leased 20 --max-per-second 8`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, _ []string) error {
			_, err := settings.forCreate(c.Flags())
			return cli.Usage(err)
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		wanted, err := settings.forCreate(c.Flags())
		if err != nil {
			return err
		}
		q, err := api.CreateQueue(c.Context(), args[0], wanted)
		if err != nil {
			return fmt.Errorf("create queue %s: %w", args[0], err)
		}
		settings.explainSubscriptions(c, api, args[0])
		settings.warn(c, api, args[0])
		warnOfSettings(c, q)
		return out.Print(c.OutOrStdout(), q, queueTable(c, api, q))
	})
	settings.add(c.Flags(), true)
	return c
}

func newQueueListCommand() *cobra.Command {
	var out cli.Output
	var filter client.QueueFilter
	var usage bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "list",
		Short: "List the queues",
		Example: `  fastqueue queue list
  fastqueue queue list --prefix shop- --tag team=payments
  fastqueue queue list --dead-letter-queue failed-jobs
  fastqueue queue list --usage
  fastqueue queue list -o json`,
		Args: cobra.NoArgs,
	}, &out, func(c *cobra.Command, api *client.Client, _ []string) error {
		queues, err := cli.Collect(api.EachQueue(c.Context(), filter))
		if err != nil {
			return fmt.Errorf("list queues: %w", err)
		}
		if len(queues) == 0 && !out.JSON() {
			if filter != (client.QueueFilter{Temporary: filter.Temporary}) {
				c.PrintErrln("No queue matches.")
			}
			c.PrintErrln("The list has only queues for which you have a right. `fastqueue auth rights` shows your rights.")
		}
		cli.NoteClusterPause(c, api)
		if usage {
			return printUsage(c, api, &out, queues)
		}
		return out.Print(c.OutOrStdout(), map[string][]client.QueueDetails{"queues": queues}, func(t *tabwriter.Writer) {
			fmt.Fprintln(t, "QUEUE\tMESSAGES\tDEAD\tMAX LENGTH\tVISIBILITY TIMEOUT\tSTATE")
			for _, q := range queues {
				if q.Topic || q.Limiter {
					fmt.Fprintf(t, "%s\t-\t-\t-\t-\t%s\n", q.Name, stateOf(&q))
					continue
				}
				fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%ds\t%s\n", q.Name, q.MessageCount, q.Dead, q.MaxLength, q.VisibilityTimeout, stateOf(&q))
			}
		})
	})
	c.Flags().StringVar(&filter.DeadLetterQueue, "dead-letter-queue", "", "list only the queues whose dead messages move to this queue")
	c.Flags().StringVar(&filter.Prefix, "prefix", "", "list only the queues whose names begin with this text")
	c.Flags().StringVar(&filter.Tag, "tag", "", "list only the queues with this tag, as NAME=VALUE, or NAME for any value")
	c.Flags().BoolVar(&filter.Temporary, "temporary", false, "also list the queues that were created with --delete-when-idle")
	c.Flags().BoolVar(&usage, "usage", false, "show the bytes and the demand of each queue, with the largest queue first")
	return c
}

// stateOf returns the column STATE of a list.
func stateOf(q *client.QueueDetails) string {
	state := "active"
	switch {
	case q.Topic:
		state = "topic"
	case q.Paused:
		state = "paused"
	case q.Pause != nil:
		state = "paused " + shownPause(q.Pause)
	case q.Stalled:
		state = "stalled"
	case q.HeldBack > 0:
		state = "held back"
	}
	state = withLimiter(state, q)
	if q.DeleteWhenIdle > 0 {
		state += ", temporary"
	}
	if q.PausedGroups > 0 {
		state += fmt.Sprint(", paused groups: ", q.PausedGroups)
	}
	if q.BlockedBy != nil {
		state += ", blocked by " + shownBlocker(q.BlockedBy)
	}
	if q.Hung > 0 {
		state += fmt.Sprint(", hung jobs: ", q.Hung)
	}
	if !q.FailingSince.IsZero() {
		state += ", failing"
	}
	return state
}

func shownBlocker(b *client.Blocker) string {
	if b.Quota != "" {
		return fmt.Sprintf("%s (%s of the quota %q)", b.Queue, b.Limit, b.Quota)
	}
	return fmt.Sprintf("%s (%s)", b.Queue, b.Limit)
}

// queueTable prints a queue after a change.
func queueTable(c *cobra.Command, api *client.Client, q client.Queue) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		details, err := api.Queue(c.Context(), q.Name)
		if err == nil && details.Limiter {
			fmt.Fprintf(t, "LIMITER\tMEMBERS\n%s\t%d\n", q.Name, details.NeededBy.Members)
			return
		}
		if err == nil && details.Topic {
			fmt.Fprintf(t, "TOPIC\tSUBSCRIBERS\n%s\t%d\n", q.Name, len(details.Subscribers))
			return
		}
		fmt.Fprintln(t, "QUEUE\tMESSAGES\tMAX LENGTH\tVISIBILITY TIMEOUT")
		fmt.Fprintf(t, "%s\t%d\t%d\t%ds\n", q.Name, q.MessageCount, q.MaxLength, q.VisibilityTimeout)
	}
}

func newQueueUpdateCommand() *cobra.Command {
	var out cli.Output
	var settings queueFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "update QUEUE",
		Short: "Change the settings of a queue",
		Long: `Change the settings of a queue. Settings without a flag stay as they are.

If the queue holds more than --max-length messages, it keeps them and rejects new ones until it is shorter. A lower limit of leased
messages takes no lease away. A new visibility timeout does not change current leases, new retry settings apply to later failures, and
a new --deduplication-window applies to later sends. Only a new queue can get --fifo, --topic, --limiter or --delete-when-idle.
--topics replaces all subscriptions, and makes those blocking whose topics you manage. With --limited-by "", a queue leaves its limiter.

If a shorter --retention or an empty --on-dead would delete waiting messages, the command fails and names their number. Confirm it
with --delete-up-to.`,
		Example: `  fastqueue queue update jobs --max-length 2000000
  fastqueue queue update jobs --max-attempts 10 --max-retry-delay 1h
  fastqueue queue update jobs --limited-by apis.openai
  fastqueue queue update jobs --tag team=payments --remove-tag owner`,
		Args: cobra.ExactArgs(1),
		PreRunE: func(c *cobra.Command, _ []string) error {
			_, err := settings.forUpdate(c.Flags())
			return cli.Usage(err)
		},
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		changes, err := settings.forUpdate(c.Flags())
		if err != nil {
			return err
		}
		ended, err := endedSubscriptions(c, api, args[0], changes)
		if err != nil {
			return fmt.Errorf("update queue %s: %w", args[0], err)
		}
		q, err := api.UpdateQueue(c.Context(), args[0], changes)
		if err != nil {
			return fmt.Errorf("update queue %s: %w", args[0], err)
		}
		for _, one := range ended {
			c.PrintErrf("Ended the subscription of %s.\n", one)
		}
		settings.explainSubscriptions(c, api, args[0])
		settings.warn(c, api, args[0])
		warnOfSettings(c, q)
		return out.Print(c.OutOrStdout(), q, queueTable(c, api, q))
	})
	settings.add(c.Flags(), false)
	return c
}

func newQueuePauseCommand() *cobra.Command {
	var many prefixFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "pause QUEUE",
		Short: "Pause a queue, so that consumers receive no messages",
		Long: `Pause a queue, so that consumers receive no messages. Messages that are leased already can be finished, and producers can
continue to send messages. Pausing a limiter pauses all its members.`,
		Example: `  fastqueue queue pause jobs
  fastqueue queue pause --prefix ads. --dry-run`,
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if len(args) == 0 {
			return many.setPaused(c, api, true, "Paused")
		}
		if _, err := api.UpdateQueue(c.Context(), args[0], client.QueueUpdate{Paused: new(true)}); err != nil {
			return fmt.Errorf("pause queue %s: %w", args[0], err)
		}
		c.PrintErrf("Paused the queue %s. To continue: fastqueue queue resume %s\n", args[0], args[0])
		return nil
	})
	many.add(c)
	return c
}

func newQueueResumeCommand() *cobra.Command {
	var many prefixFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "resume QUEUE",
		Short: "Resume a paused queue",
		Long:  "Resume a paused queue. This also ends the pauses that jobs have asked for, including those of groups.",
		Example: `  fastqueue queue resume jobs
  fastqueue queue resume --prefix ads.`,
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		if len(args) == 0 {
			defer cli.NoteClusterPause(c, api)
			return many.setPaused(c, api, false, "Resumed")
		}
		if err := resume(c.Context(), api, args[0]); err != nil {
			return fmt.Errorf("resume queue %s: %w", args[0], err)
		}
		c.PrintErrf("Resumed the queue %s.\n", args[0])
		notePausedLimiter(c, api, args[0])
		cli.NoteClusterPause(c, api)
		return nil
	})
	many.add(c)
	return c
}

func newQueuePurgeCommand() *cobra.Command {
	var out cli.Output
	var yes, force bool
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "purge QUEUE",
		Short: "Delete the messages of a queue in all states",
		Example: `  fastqueue queue purge jobs
  fastqueue queue purge jobs --yes`,
		Args: cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := rejectLimiter(c, api, args[0]); err != nil {
			return err
		}
		if !yes {
			c.PrintErrln("A purge also frees all deduplication keys, so a repeated send runs a finished job again.")
			if err := cli.Confirm(c, "delete all messages of the queue "+args[0], args[0]); err != nil {
				return err
			}
		}
		q, err := api.PurgeQueue(c.Context(), args[0], client.Force(force))
		if err != nil {
			return fmt.Errorf("purge queue %s: %w", args[0], err)
		}
		return out.Print(c.OutOrStdout(), q, queueTable(c, api, q))
	})
	cli.AddYesFlag(c, &yes)
	addForceFlag(c, &force)
	return c
}

func newQueueDeleteCommand() *cobra.Command {
	var yes, ifEmpty, force bool
	var many prefixFlags
	c := cli.NewAPICommand(&cobra.Command{
		Use:   "delete QUEUE",
		Short: "Delete a queue and its messages",
		Long: `Delete a queue with its messages and customer schedules.

With --prefix, the command lists the queues and topics that it will delete, and asks you to type the prefix. Ordinary schedules and
other queues that need one of them stay, and can no longer send to it.`,
		Example: `  fastqueue queue delete jobs
  fastqueue queue delete jobs --yes
  fastqueue queue delete jobs --if-empty
  fastqueue queue delete --prefix ads. --dry-run`,
	}, nil, func(c *cobra.Command, api *client.Client, args []string) error {
		remove := api.DeleteQueue
		if ifEmpty {
			remove = api.DeleteQueueIfEmpty
		}
		if len(args) == 0 {
			return many.delete(c, api, yes, func(name string) error { return remove(c.Context(), name, client.Force(force)) })
		}
		if !yes && !ifEmpty {
			if err := cli.Confirm(c, "delete the queue "+args[0]+" with all its messages and customer schedules", args[0]); err != nil {
				return err
			}
		}
		if err := remove(c.Context(), args[0], client.Force(force)); err != nil {
			return fmt.Errorf("delete queue %s: %w", args[0], err)
		}
		c.PrintErrf("Deleted the queue %s.\n", args[0])
		return nil
	})
	c.Flags().BoolVar(&ifEmpty, "if-empty", false, "delete the queue only if it has no messages, and ask for confirmation only with --prefix")
	many.add(c)
	cli.AddYesFlag(c, &yes)
	addForceFlag(c, &force)
	return c
}

func addForceFlag(c *cobra.Command, force *bool) {
	c.Flags().BoolVar(force, "force", false, "also delete compensations, which then never run, and once keys")
	cli.IgnoreSetting(c.Flags(), "force")
}
