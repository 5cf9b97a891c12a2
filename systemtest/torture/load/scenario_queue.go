package load

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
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

// flood checks fairness and the limit for each group.
func (w *worker) flood(ctx context.Context) {
	s := w.newScenario(ctx, "flooded-")
	s.withQueue(client.QueueSettings{MaxLeasedPerGroup: 3}, func() {
		for _, step := range floodSteps {
			s.do(s.send(slices.Repeat([]client.Message{{Body: step.group, Group: step.group}}, step.send)...))
			s.expect(s.receive(step.receive), step.want, step.violates)
		}
	})
}

// fillAndPurge checks deduplication keys for each group, the maximum length and a purge.
func (w *worker) fillAndPurge(ctx context.Context) {
	s := w.newScenario(ctx, "purged-")
	send := func(group string) call { return s.send(client.Message{Body: group, Group: group, Key: "same"}) }
	s.withQueue(client.QueueSettings{MaxLength: 3, FIFO: true, DeduplicatePerGroup: true}, func() {
		s.do(send("a"))
		s.do(send("a"))
		s.do(send("b"))
		s.expect(s.receive(10), "a b", history.Unique)
		s.do(send("c"))
		s.expectError(client.CodeQueueFull, history.Unexpected, send("d"))
		s.do(s.purge)
		s.do(send("d"))
		s.expect(s.receive(10), "d", history.Redelivered)
	})
}

// deleteWhileSending sends a message while it deletes the queue on the condition that it is empty. Only one of both may succeed.
func (w *worker) deleteWhileSending(ctx context.Context) {
	s := w.newScenario(ctx, "pruned-")
	s.do(createQueue(s.name, client.QueueSettings{}))
	if s.stopped {
		return
	}
	var sent, deleted error
	producer := w.oneNode[w.random.IntN(len(w.oneNode))]
	s.do(func(ctx context.Context, api *client.Client) error {
		var both sync.WaitGroup
		both.Go(func() { _, sent = producer.Send(ctx, s.name, client.Message{Body: "late"}) })
		deleted = api.DeleteQueueIfEmpty(ctx, s.name)
		both.Wait()
		return cmp.Or(ignoreIf(hasCode(sent, client.CodeQueueNotFound), sent),
			ignoreIf(hasCode(deleted, client.CodeQueueNotEmpty), deleted))
	})
	if sent == nil && deleted == nil {
		s.expect("a deletion", client.CodeQueueNotEmpty, history.Lost)
	} else if sent == nil {
		s.expect(s.receive(10), "late", history.Lost)
	}
	s.always(removeQueue(s.name))
}

// returnUniqueJob checks that a dead job cannot return while another one has its key, and that it takes the key when it returns.
func (w *worker) returnUniqueJob(ctx context.Context) {
	s := w.newScenario(ctx, "returned-")
	send := func(body string) call { return s.send(client.Message{Body: body, Key: "same"}) }
	var first client.Sent
	returnFirst := func(o client.ReturnOptions) call {
		return func(ctx context.Context, api *client.Client) error {
			_, err := api.Return(ctx, s.name, client.ByID(first.MessageID), o)
			return err
		}
	}
	s.withQueue(client.QueueSettings{DeduplicationWindow: -1}, func() {
		s.do(func(ctx context.Context, api *client.Client) (err error) {
			first, err = api.Send(ctx, s.name, client.Message{Body: "first", Key: "same"})
			return err
		})
		s.do(returnFirst(client.ReturnOptions{Dead: true}))
		s.do(send("second"))
		s.expectError(client.CodeKeyTaken, history.Unique, returnFirst(client.ReturnOptions{}))
		s.do(func(ctx context.Context, api *client.Client) error {
			return api.Cancel(ctx, s.name, client.ByKey("same"))
		})
		s.do(returnFirst(client.ReturnOptions{}))
		s.do(send("third"))
		s.expect(s.receive(10), "first", history.Unique)
	})
}
