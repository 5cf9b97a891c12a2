package load

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/torture/history"
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
)

// floodSteps are the requests to a queue that allows three leases for each group. A message has its group as its body.
var floodSteps = []struct {
	group         string
	send, receive int
	want          string // received bodies, sorted
	violates      history.Kind
}{
	{"loud", 50, 1, "loud", history.Empty},
	{"quiet", 1, 2, "loud quiet", history.Order},
	{"loud", 1, 10, "loud", history.Limit},
	{"quiet", 5, 10, "quiet quiet", history.Limit},
}

// flood checks fairness and the limit for each group in a queue that nobody else uses. It stops at the first failed request,
// because the leases are not certain after it.
func (w *worker) flood(ctx context.Context) {
	queue := fmt.Sprint("flooded-", w.bodies.Add(1))
	succeeds := func(call func(context.Context, *client.Client) error) bool {
		nodes.Pause(ctx, w.upTo(500*time.Millisecond)) // lets faults strike between the requests
		_, err := w.request(ctx, func(ctx context.Context) error { return call(ctx, w.oneNode[w.random.IntN(len(w.oneNode))]) })
		outcome, _ := w.outcomeOf("use a flooded queue", err, nil)
		return outcome == history.OK
	}
	if !succeeds(func(ctx context.Context, api *client.Client) error {
		_, err := api.CreateQueue(ctx, queue, client.QueueSettings{VisibilityTimeout: 43_200, MaxLeasedPerGroup: 3})
		return err
	}) {
		return
	}
	defer succeeds(func(ctx context.Context, api *client.Client) error { return api.DeleteQueue(ctx, queue) })
	for i, step := range floodSteps {
		var got []string
		send := func(ctx context.Context, api *client.Client) error {
			_, err := api.SendBatch(ctx, queue, slices.Repeat([]client.Message{{Body: step.group, Group: step.group}}, step.send))
			return err
		}
		receive := func(ctx context.Context, api *client.Client) error {
			received, err := api.Receive(ctx, queue, client.ReceiveOptions{Max: step.receive})
			for _, d := range received {
				got = append(got, d.Body)
			}
			return err
		}
		if !succeeds(send) || !succeeds(receive) {
			return
		}
		if slices.Sort(got); strings.Join(got, " ") != step.want {
			w.history.AddFinding(step.violates, fmt.Sprintf("receive %d from %s returned the groups %v instead of [%s]", i+1, queue, got, step.want))
			return
		}
	}
}
