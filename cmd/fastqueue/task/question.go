package task

import (
	"context"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// Confirm counts the jobs of a filter, and asks before a task acts on them. It narrows the
// filter, so that the task leaves out jobs which come to match while the question is open.
func Confirm(c *cobra.Command, api *client.Client, queue string, f *client.Filter, verb, effect string) error {
	ctx, cancel := context.WithTimeout(c.Context(), 5*time.Second)
	defer cancel()
	asked, count, bound := time.Now(), 0, " up to "
	for m, err := range api.Peek(ctx, queue, *f) {
		if err != nil {
			bound = " at least "
			break
		}
		if count++; m.Since.After(asked) { // the cluster's clock is ahead, and peeks show whole seconds
			asked = m.Since.Add(time.Second)
		}
	}
	what := verb + bound + english.Plural(count, "job", "") + " of the queue " + queue +
		shownLimit("sent after", f.SentAfter) + shownLimit("sent before", f.SentBefore) +
		shownLimit("in their state since after", f.SinceAfter) + shownLimit("in their state since before", f.SinceBefore)
	limit := &f.SinceBefore
	if f.State == "any" && f.Worker+f.Error+f.ErrorPattern+f.WaitName == "" && f.MinAttempts == 0 && f.SinceAfter.IsZero() {
		limit = &f.SentBefore // such a filter means the same jobs in every state, also the busy ones
	}
	if limit.IsZero() || limit.After(asked) {
		*limit = asked
	}
	return cli.Confirm(c, what+effect, queue)
}

func shownLimit(label string, at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return ", " + label + " " + cli.ShownTime(&at)
}
