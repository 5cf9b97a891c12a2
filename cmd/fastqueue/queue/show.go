package queue

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func newQueueShowCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "show QUEUE",
		Short: "Show the settings of a queue and the states of its messages",
		Long:  "Show the states of the messages in a queue, and its settings. Some settings are left out if they have no effect.",
		Example: `  fastqueue queue show jobs
  fastqueue queue show jobs -o json`,
		Args: cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		q, err := api.Queue(c.Context(), args[0])
		if err != nil {
			return fmt.Errorf("show queue %s: %w", args[0], err)
		}
		warnOfSettings(c, q.Queue)
		cli.NoteClusterPause(c, api)
		if quotas, err := admin.New(api).Quotas(c.Context()); err == nil { // the queue is worth showing without them
			for _, sentence := range cli.QuotaEffects(cli.NewQuotaTree(quotas).Covering(q.Name)) {
				c.PrintErrln(sentence)
			}
		}
		return out.Print(c.OutOrStdout(), q, DetailTable(&q))
	})
}

func DetailTable(q *client.QueueDetails) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		if tableOfKind(q)(t); q.SelfRegistered {
			fmt.Fprintln(t, "public\tyes, a self-registered user has created it, so everybody who registers can read and change it")
		}
	}
}

func tableOfKind(q *client.QueueDetails) func(*tabwriter.Writer) {
	if q.Topic {
		return topicTable(q)
	}
	if q.Limiter {
		return limiterTable(q)
	}
	oldest := "-"
	if q.Ready > 0 {
		oldest = cli.ShownSeconds(q.OldestMessageAge)
	}
	attempts := "no limit"
	if q.MaxAttempts > 0 {
		attempts = strconv.FormatInt(q.MaxAttempts, 10)
	}
	return func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "queue\t%s\ncreated\t%s\nmodified\t%s\n", q.Name, cli.ShownTime(&q.Created), cli.ShownTime(&q.Modified))
		if q.Paused {
			fmt.Fprintln(t, "paused\tyes, so consumers receive no messages")
		}
		if q.Pause != nil {
			fmt.Fprintf(t, "paused\t%s\n", shownPause(q.Pause))
		}
		if q.Stalled {
			fmt.Fprintln(t, "stalled\tyes, its quota allows one job at a time, and a waiting or dead job holds up the others; see \"fastqueue quota list\"")
		}
		if q.BlockedBy != nil {
			fmt.Fprintf(t, "blocked by\t%s, so jobs wait for room there\n", shownBlocker(q.BlockedBy))
		}
		if wait := limiterWait(q); wait != "" {
			fmt.Fprintf(t, "waits for\t%s\n", wait)
		}
		if q.HeldBack > 0 {
			fmt.Fprintf(t, "held back\t%d of the ready jobs, by its quota; see \"fastqueue quota list\"\n", q.HeldBack)
		}
		if q.Hung > 0 {
			fmt.Fprintf(t, "hung\t%d of the leased jobs, the longest without progress since %s; see \"fastqueue peek %s --state leased\"\n",
				q.Hung, cli.ShownTime(&q.HungSince), q.Name)
		}
		if !q.FailingSince.IsZero() {
			fmt.Fprintf(t, "failing\tretries fail, and no job has succeeded since %s; see \"fastqueue peek %s --min-attempts 2\"\n",
				cli.ShownTime(&q.FailingSince), q.Name)
		}
		fmt.Fprintf(t, "messages\t%d of %d\n", q.MessageCount, q.MaxLength)
		fmt.Fprintf(t, "  delayed\t%d\n", q.Delayed)
		if q.Waiting > 0 {
			fmt.Fprintf(t, "    waiting\t%d\n", q.Waiting)
		}
		fmt.Fprintf(t, "  ready\t%d\n  leased\t%d\n  dead\t%d\n", q.Ready, q.Leased, q.Dead)
		if q.Finished > 0 || q.KeepFinished > 0 {
			fmt.Fprintf(t, "finished jobs\t%d of %d\n", q.Finished, q.MaxFinished)
		}
		fmt.Fprintf(t, "oldest ready message\t%s\nvisibility timeout\t%ds\n", oldest, q.VisibilityTimeout)
		if q.DeadLetterQueue != "" {
			fmt.Fprintf(t, "dead-letter queue\t%s\n", q.DeadLetterQueue)
		}
		fmt.Fprintf(t, "max attempts\t%s\nretry delay\t%ds, at most %ds\n", attempts, q.RetryDelay, q.MaxRetryDelay)
		for _, s := range specialSettings(q) {
			fmt.Fprintf(t, "%s\t%s\n", s[0], s[1])
		}
		if q.Bytes > 0 {
			fmt.Fprintf(t, "bytes\t%s\ndemand\t%d\n", cli.ShownBytes(q.Bytes), q.Demand)
		}
	}
}

// specialSettings returns the names and values of the settings that few queues have.
func specialSettings(q *client.QueueDetails) (settings [][2]string) {
	add := func(name, value string, isSet bool) {
		if isSet {
			settings = append(settings, [2]string{name, cli.OneLine(value)})
		}
	}
	number := func(name string, value, most int64) {
		add(name, strconv.FormatInt(value, 10), value > 0 && value != most)
	}
	number("paused groups", q.PausedGroups, 0)
	add("order", "FIFO", q.FIFO)
	add("temporary", "deleted after "+cli.ShownSeconds(q.DeleteWhenIdle)+" without a consumer", q.DeleteWhenIdle > 0)
	for _, topic := range q.Topics {
		add("subscribes to", topic+", "+kindOfSubscription(slices.Contains(q.BlocksTopics, topic)), true)
	}
	number("missed messages", q.Missed, 0)
	add("delay", cli.ShownSeconds(q.Delay), q.Delay > 0)
	add("retention", cli.ShownSeconds(q.Retention), q.Retention > 0)
	add("keep finished", cli.ShownSeconds(q.KeepFinished), q.KeepFinished > 0)
	add("wait time", cli.ShownSeconds(q.WaitTime), q.WaitTime > 0)
	add("max message size", cli.DataSize(q.MaxMessageBytes).String(), q.MaxMessageBytes != cli.MaxBodyBytes)
	add("labels", strings.Join(q.Labels, ", "), len(q.Labels) > 0)
	add("limited by", q.LimitedBy, q.LimitedBy != "")
	number("max leased", q.MaxLeased, limits.MaxLeasesPerQueue)
	number("max leased per group", q.MaxLeasedPerGroup, 0)
	number("max per second", q.MaxPerSecond, 0)
	add("customer schedules", fmt.Sprintf("%d of %d", q.Schedules, q.MaxSchedules), q.Schedules+q.MaxSchedules > 0)
	period := cli.ShownSeconds(q.RatePeriod)
	add("max per period", fmt.Sprintf("%d in %s", q.MaxPerPeriod, period), q.MaxPerPeriod > 0)
	add("max per period per group", fmt.Sprintf("%d in %s", q.MaxPerPeriodPerGroup, period), q.MaxPerPeriodPerGroup > 0)
	add("fresh attempts", "for dead letters that arrive here", q.FreshAttempts)
	add("interruptible", "a stop or a replacement interrupts the running job", q.Interruptible)
	add("on dead", "a notice goes to "+q.OnDead, q.OnDead != "")
	number("pending notices", q.PendingNotices, 0)
	number("dropped notices", q.DroppedNotices, 0)
	window := "keys are taken for " + cli.ShownSeconds(q.DeduplicationWindow)
	if q.DeduplicationWindow == 0 {
		window = "keys are taken while their message exists"
	}
	add("deduplication", window, !q.Limiter)
	add("", "the body is the key of messages without one", q.DeduplicateContent)
	add("", "each group has its own keys", q.DeduplicatePerGroup)
	for _, name := range slices.Sorted(maps.Keys(q.Tags)) {
		add("tag", name+"="+q.Tags[name], true)
	}
	return settings
}

func newQueueGroupsCommand() *cobra.Command {
	var out cli.Output
	return cli.NewAPICommand(&cobra.Command{
		Use:   "groups QUEUE",
		Short: "List the groups of a queue with their ready and leased messages",
		Long: `List the groups of a queue with their ready and leased messages.

The group of a message names the customer, order or import that it belongs to. "fastqueue send --group" sets it. While a group
has reached --max-per-period-per-group, or a job has paused the group, the list shows until when.`,
		Example: `  fastqueue queue groups webhooks
  fastqueue queue groups webhooks -o json`,
		Args: cobra.ExactArgs(1),
	}, &out, func(c *cobra.Command, api *client.Client, args []string) error {
		if err := rejectLimiter(c, api, args[0]); err != nil {
			return err
		}
		groups, err := cli.Collect(api.Groups(c.Context(), args[0]))
		if err != nil {
			return fmt.Errorf("groups of %s: %w", args[0], err)
		}
		slices.SortFunc(groups, func(a, b client.Group) int {
			return cmp.Or(cmp.Compare(b.Ready, a.Ready), strings.Compare(a.Name, b.Name))
		})
		return out.Print(c.OutOrStdout(), map[string][]client.Group{"groups": groups}, func(t *tabwriter.Writer) {
			limited := slices.ContainsFunc(groups, func(g client.Group) bool { return g.LimitedUntil != nil })
			paused := slices.ContainsFunc(groups, func(g client.Group) bool { return g.Pause != nil })
			fmt.Fprint(t, "GROUP\tREADY\tLEASED\tOLDEST READY MESSAGE")
			if limited {
				fmt.Fprint(t, "\tLIMITED UNTIL")
			}
			if paused {
				fmt.Fprint(t, "\tPAUSED")
			}
			fmt.Fprintln(t)
			for _, g := range groups {
				oldest := "-"
				if g.Ready > 0 {
					oldest = cli.ShownSeconds(g.OldestMessageAge)
				}
				fmt.Fprintf(t, "%s\t%d\t%d\t%s", cmp.Or(g.Name, "-"), g.Ready, g.Leased, oldest)
				if limited {
					fmt.Fprint(t, "\t", cli.ShownTime(g.LimitedUntil))
				}
				if paused {
					fmt.Fprint(t, "\t", shownPause(g.Pause))
				}
				fmt.Fprintln(t)
			}
		})
	})
}

// printUsage is "queue list --usage". The plain list keeps its columns, because scripts read them.
func printUsage(c *cobra.Command, api *client.Client, out *cli.Output, queues []client.QueueDetails) error {
	quotas, err := admin.New(api).Quotas(c.Context())
	if err != nil {
		return fmt.Errorf("--usage: %w", err)
	}
	cli.NoteCounting(c, quotas)
	slices.SortStableFunc(queues, func(a, b client.QueueDetails) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return out.Print(c.OutOrStdout(), map[string]any{"queues": queues}, func(t *tabwriter.Writer) {
		fmt.Fprintln(t, "QUEUE\tUNFINISHED\tFINISHED\tMESSAGES\tDEMAND\tSTATE")
		for _, q := range queues {
			fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%d\t%s\n", q.Name, cli.ShownBytes(q.Bytes-q.FinishedBytes),
				cli.ShownBytes(q.FinishedBytes), q.MessageCount, q.Demand, stateOf(&q))
		}
	})
}
