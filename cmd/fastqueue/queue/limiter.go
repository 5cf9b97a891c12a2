package queue

import (
	"cmp"
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// limiterTable is DetailTable for a limiter.
func limiterTable(q *client.QueueDetails) func(*tabwriter.Writer) {
	state := limiterStateOf(q)
	return func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "limiter\t%s\ncreated\t%s\nmodified\t%s\n", q.Name, cli.ShownTime(&q.Created), cli.ShownTime(&q.Modified))
		switch {
		case q.Paused:
			fmt.Fprintln(t, "paused\tyes, so no member delivers messages")
		case q.Pause != nil:
			fmt.Fprintf(t, "paused\t%s\n", shownPause(q.Pause))
		case state.Limit != "":
			fmt.Fprintf(t, "at its limit\t%s\n", shownLimit(state.Limit))
		}
		fmt.Fprintf(t, "members\t%d, with %d leased and %d ready\n", q.NeededBy.Members, state.Leased, state.Ready)
		for _, m := range state.Members {
			fmt.Fprintf(t, "  %s\t%d leased, %d ready", m.Queue, m.Leased, m.Ready)
			if m.Limit != "" {
				fmt.Fprintf(t, ", waits (%s)", shownLimit(m.Limit))
			} else if m.WaitingGroups > 0 {
				fmt.Fprintf(t, ", waits (%s)", english.Plural(int(m.WaitingGroups), "group", ""))
			}
			fmt.Fprintln(t)
		}
		for _, s := range specialSettings(q) {
			fmt.Fprintf(t, "%s\t%s\n", s[0], s[1])
		}
	}
}

func limiterStateOf(q *client.QueueDetails) *client.LimiterState {
	return cmp.Or(q.LimiterState, &client.LimiterState{})
}

func shownLimit(limit string) string {
	switch limit {
	case errcode.BlockedByQueuePause:
		return "paused"
	case errcode.BlockedByJobPause:
		return "paused by a job"
	case errcode.BlockedByTurn:
		return "another member's turn"
	case errcode.BlockedByMemberPause:
		return "its own pause"
	case errcode.BlockedByFullTarget:
		return "a queue to which it sends is full"
	}
	return limit
}

// limiterWait names the limiter for which jobs of a member wait, and why. It is empty if none wait.
func limiterWait(q *client.QueueDetails) string {
	switch state := limiterStateOf(q); {
	case q.LimitedBy == "":
		return ""
	case state.Limit != "":
		return fmt.Sprintf("%s (%s)", q.LimitedBy, shownLimit(state.Limit))
	case state.WaitingGroups > 0:
		return fmt.Sprintf("%s (%s)", q.LimitedBy, english.Plural(int(state.WaitingGroups), "group", ""))
	}
	return ""
}

// withLimiter completes the column STATE for a limiter or a member.
func withLimiter(state string, q *client.QueueDetails) string {
	limit, wait := limiterStateOf(q).Limit, limiterWait(q)
	switch {
	case q.Limiter && state != "active":
		return "limiter, " + state
	case q.Limiter && limit != "":
		return "limiter, at its " + shownLimit(limit)
	case q.Limiter:
		return "limiter"
	case wait != "":
		return state + ", waits for " + wait
	}
	return state
}

// rejectLimiter fails for a limiter, in a command about jobs or workers. The command itself reports other errors.
func rejectLimiter(c *cobra.Command, api *client.Client, name string) error {
	ctx, cancel := context.WithTimeout(c.Context(), 3*time.Second)
	defer cancel()
	if q, err := api.Queue(ctx, name); err != nil || !q.Limiter {
		return nil
	}
	return cli.Usage(fmt.Errorf("%s is a limiter, which has no jobs or workers: use this command on its members, "+
		`which "fastqueue queue show %s" lists`, name, name))
}

// notePausedLimiters calls notePausedLimiter for the members among some queues.
func notePausedLimiters(c *cobra.Command, api *client.Client, queues []client.QueueDetails) {
	for _, q := range queues {
		if q.LimitedBy != "" {
			notePausedLimiter(c, api, q.Name)
		}
	}
}

// notePausedLimiter warns if the limiter of a resumed queue still has a pause. A caller who may not
// see the limiter learns of its pause only while jobs of the queue wait for it.
func notePausedLimiter(c *cobra.Command, api *client.Client, name string) {
	q, err := api.Queue(c.Context(), name)
	if err != nil || q.LimitedBy == "" {
		return
	}
	limiter, _ := api.Queue(c.Context(), q.LimitedBy)
	limit := cmp.Or(limiterStateOf(&limiter).Limit, limiterStateOf(&q).Limit)
	const advice = "To continue: fastqueue queue resume"
	switch {
	case limit == errcode.BlockedByQueuePause, limit == errcode.BlockedByJobPause:
		c.PrintErrf("%s still delivers nothing, because its limiter is %s. %s %s\n", name, shownLimit(limit), advice, q.LimitedBy)
	case limiter.PausedGroups > 0:
		c.PrintErrf("The limiter of %s still has paused groups. %s %s\n", name, advice, q.LimitedBy)
	}
}
