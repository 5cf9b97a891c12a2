package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// scenario is a sequence of requests about a queue or user that nobody else uses, so each response
// is predictable. It stops at the first failed request, because the state is not certain after it.
type scenario struct {
	w       *worker
	ctx     context.Context
	name    string // of the queue or user
	steps   int
	stopped bool
}

// call is one request of a scenario. api belongs to the admin and uses one random node.
type call func(ctx context.Context, api *client.Client) error

func (w *worker) newScenario(ctx context.Context, prefix string) *scenario {
	return &scenario{w: w, ctx: ctx, name: fmt.Sprint(prefix, w.bodies.Add(1))}
}

// do sends a request, unless the scenario has stopped.
func (s *scenario) do(c call) {
	if !s.stopped {
		s.always(c)
	}
}

// always sends a request even if the scenario has stopped. Use it to clean up.
func (s *scenario) always(c call) {
	w := s.w
	s.steps++
	nodes.Pause(s.ctx, w.upTo(500*time.Millisecond)) // lets faults strike between the requests
	_, err := w.request(s.ctx, func(ctx context.Context) error { return c(ctx, w.oneNode[w.random.IntN(len(w.oneNode))]) })
	if outcome, _ := w.outcomeOf(s.String(), err, expected{client.CodeBusy: true}); outcome != history.OK {
		s.stopped = true
	}
}

func (s *scenario) String() string { return fmt.Sprintf("step %d of %s", s.steps, s.name) }

// expect records a violation if the last request had another result.
func (s *scenario) expect(got, want string, violates history.Kind) {
	if !s.stopped && got != want {
		s.w.history.AddFinding(violates, fmt.Sprintf("%s returned %q instead of %q", s, got, want))
		s.stopped = true
	}
}

// expectError sends a request that must fail with this code.
func (s *scenario) expectError(code string, violates history.Kind, c call) {
	got := "success"
	s.do(func(ctx context.Context, api *client.Client) error {
		err := c(ctx, api)
		if hasCode(err, code) {
			got, err = code, nil
		}
		return err
	})
	s.expect(got, code, violates)
}

// withQueue creates the queue, runs the steps and deletes it.
func (s *scenario) withQueue(settings client.QueueSettings, steps func()) {
	settings.VisibilityTimeout = 43_200
	s.do(createQueue(s.name, settings))
	if !s.stopped {
		steps()
		s.always(func(ctx context.Context, api *client.Client) error { return api.DeleteQueue(ctx, s.name) })
	}
}

// createQueue returns a request that creates a queue.
func createQueue(name string, settings client.QueueSettings) call {
	return func(ctx context.Context, api *client.Client) error {
		_, err := api.CreateQueue(ctx, name, settings)
		return err
	}
}

// removeQueue returns a request that deletes a queue if it exists.
func removeQueue(name string) call {
	return func(ctx context.Context, api *client.Client) error {
		err := api.DeleteQueue(ctx, name)
		return ignoreIf(hasCode(err, client.CodeQueueNotFound), err)
	}
}

// send returns a request that sends messages to the queue.
func (s *scenario) send(messages ...client.Message) call {
	return func(ctx context.Context, api *client.Client) error {
		results, err := sendBatch(ctx, api, s.name, messages)
		for _, r := range results {
			err = errors.Join(err, r.Err)
		}
		return err
	}
}

// purge is a request that purges the queue.
func (s *scenario) purge(ctx context.Context, api *client.Client) error {
	_, err := api.PurgeQueue(ctx, s.name)
	return err
}

// receive returns the sorted bodies of up to n messages.
func (s *scenario) receive(n int) string {
	var bodies []string
	s.do(func(ctx context.Context, api *client.Client) error {
		received, err := api.Receive(ctx, s.name, client.ReceiveOptions{Max: n})
		for _, d := range received {
			bodies = append(bodies, d.Body)
		}
		return err
	})
	slices.Sort(bodies)
	return strings.Join(bodies, " ")
}
