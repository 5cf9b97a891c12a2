package queue

import (
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// topicTable is DetailTable for a topic.
func topicTable(q *client.QueueDetails) func(*tabwriter.Writer) {
	return func(t *tabwriter.Writer) {
		fmt.Fprintf(t, "topic\t%s\ncreated\t%s\nmodified\t%s\n", q.Name, cli.ShownTime(&q.Created), cli.ShownTime(&q.Modified))
		fmt.Fprintf(t, "published messages\t%d\n  without a subscriber\t%d\n", q.Published, q.Unheard)
		if q.Missed > 0 {
			fmt.Fprintf(t, "missed by temporary queues\t%d\n", q.Missed)
		}
		fmt.Fprintf(t, "subscribers\t%d\n", len(q.Subscribers))
		for _, s := range q.Subscribers {
			kind := kindOfSubscription(s.Blocking)
			if s.Temporary {
				kind += ", temporary"
			}
			fmt.Fprintf(t, "  %s\t%s\n", s.Queue, kind)
		}
		for _, s := range specialSettings(q) {
			fmt.Fprintf(t, "%s\t%s\n", s[0], s[1])
		}
	}
}

func kindOfSubscription(blocking bool) string {
	if blocking {
		return "blocking"
	}
	return "not blocking"
}

// endedSubscriptions describes the subscriptions that an update will end. The API ignores a queue that does not subscribe, so that
// a request can be repeated. Here it is probably a typo, after which the real queue would go on getting messages.
func endedSubscriptions(c *cobra.Command, api *client.Client, name string, u client.QueueUpdate) (ended []string, err error) {
	if u.Topics == nil && len(u.RemoveSubscribers) == 0 {
		return nil, nil
	}
	q, err := api.Queue(c.Context(), name)
	if err != nil {
		return nil, err
	}
	for _, topic := range q.Topics {
		if u.Topics != nil && !slices.Contains(u.Topics, topic) {
			ended = append(ended, name+" to "+topic)
		}
	}
	for _, queue := range u.RemoveSubscribers {
		if q.Topic && !slices.ContainsFunc(q.Subscribers, func(s client.Subscriber) bool { return s.Queue == queue }) {
			return nil, cli.Usage(fmt.Errorf("%s is no subscriber. `fastqueue queue show %s` lists them", queue, name))
		}
		ended = append(ended, queue+" to "+name)
	}
	return ended, nil
}

// explainSubscriptions says which kind each subscription of --topics has, because the rights of a caller decide that.
func (q *queueFlags) explainSubscriptions(c *cobra.Command, api *client.Client, name string) {
	if len(q.topics) == 0 {
		return
	}
	details, err := api.Queue(c.Context(), name)
	if err != nil {
		c.PrintErrf("Warning: it is not known which subscriptions of %s are blocking: %v\n", name, err)
		return
	}
	for _, topic := range details.Topics {
		blocking := slices.Contains(details.BlocksTopics, topic)
		effect := "sends to the topic fail while " + name + " is full."
		if details.DeleteWhenIdle > 0 {
			effect = name + " misses messages while it is full."
		} else if !blocking {
			effect = name + " misses messages beyond ten times its max_length."
		}
		if !blocking && details.DeleteWhenIdle == 0 && !slices.Contains(q.nonblockingTopics, topic) {
			effect += fmt.Sprintf(" A new subscription is blocking if you have the right %q.", "manage "+topic)
		}
		c.PrintErrf("The subscription to %s is %s: %s\n", topic, kindOfSubscription(blocking), effect)
	}
}
