package load

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// together returns a step that sends requests at the same time, so that they often share a log entry.
func together(calls ...call) call {
	return func(ctx context.Context, api *client.Client) error {
		errs := make([]error, len(calls))
		var all sync.WaitGroup
		for i, c := range calls {
			all.Go(func() { errs[i] = c(ctx, api) })
		}
		all.Wait()
		return cmp.Or(errs...)
	}
}

// setCalls returns the requests for a set that sends m to the queue. remove also succeeds without the set.
func (s *scenario) setCalls(name string, m client.Message) (create, seal, remove call) {
	create = func(ctx context.Context, api *client.Client) error {
		_, err := api.CreateSet(ctx, name, client.SetSettings{Queue: s.name, Message: &m})
		return err
	}
	seal = func(ctx context.Context, api *client.Client) error {
		_, err := api.SealSet(ctx, name)
		return err
	}
	remove = func(ctx context.Context, api *client.Client) error {
		_, err := api.DeleteSet(ctx, name)
		return ignoreIf(hasCode(err, client.CodeSetNotFound), err)
	}
	return create, seal, remove
}

// reuseSetName deletes a set and creates it again. The follow-up job of an old member is sent, and the new set does not count it.
func (w *worker) reuseSetName(ctx context.Context) {
	s := w.newScenario(ctx, "reused-")
	create, seal, remove := s.setCalls(s.name, client.Message{Body: "end"})
	s.withQueue(client.QueueSettings{}, func() {
		defer s.always(remove)
		s.do(create)
		s.do(s.send(client.Message{Body: "old", Set: s.name}))
		var old []client.Delivery
		s.do(func(ctx context.Context, api *client.Client) (err error) {
			old, err = api.Receive(ctx, s.name, client.ReceiveOptions{})
			return err
		})
		s.expect(fmt.Sprint(len(old), " message"), "1 message", history.Empty)
		s.do(remove)
		s.do(create)
		s.do(s.send(client.Message{Body: "new", Set: s.name}))
		if w.random.IntN(2) == 0 {
			s.do(seal)
		}
		s.do(func(ctx context.Context, api *client.Client) error {
			return api.Delete(ctx, s.name, old[0].ReceiptHandle, client.FollowUp{Queue: s.name, Message: client.Message{Body: "next", Set: s.name}})
		})
		var set client.Set
		s.do(func(ctx context.Context, api *client.Client) (err error) {
			set, err = api.Set(ctx, s.name)
			return err
		})
		s.expect(fmt.Sprintf("%d of %d open", set.Open, set.Total), "1 of 1 open", history.SetCounts)
		s.expect(s.receive(10), "new next", history.Lost)
	})
}

const (
	crowdedSets  = 6
	crowdedBatch = 120 // more delays than a queue ends in one turn
)

// crowdTimers lets the timers of sets send delayed messages while many delays of their queue expire. It then purges or deletes the queue,
// so a timer that was left behind stops the nodes or lets them differ.
//
// The message of a set is too large at its seal, so the set tries again after a second. That is also the delay of the other messages.
func (w *worker) crowdTimers(ctx context.Context) {
	s := w.newScenario(ctx, "timers-")
	const small = 1 << 10
	limit := func(bytes int64) call {
		return func(ctx context.Context, api *client.Client) error {
			_, err := api.UpdateQueue(ctx, s.name, client.QueueUpdate{MaxMessageBytes: &bytes})
			return err
		}
	}
	var creates, starts, removes []call
	for i := range crowdedSets {
		create, seal, remove := s.setCalls(fmt.Sprint(s.name, "-", i), client.Message{Body: strings.Repeat(".", small), Delay: 5 * time.Second})
		creates, starts, removes = append(creates, create), append(starts, seal), append(removes, remove)
	}
	reminders := slices.Repeat([]client.Message{{Body: "reminder", Delay: time.Second}}, crowdedBatch)
	reminders[0].Delay = 5 * time.Second // the queue needs another timer before that of the sets' messages
	starts = slices.Insert(starts, crowdedSets/2, s.send(reminders...))
	s.withQueue(client.QueueSettings{}, func() {
		defer s.always(together(removes...))
		s.do(together(creates...))
		s.do(limit(small))
		s.do(together(starts...))
		s.do(limit(2 * small))
		nodes.Pause(ctx, time.Second*3/4)
		if w.random.IntN(2) == 0 {
			s.do(s.purge)
			s.expect(strings.Trim(s.receive(10), ". "), "", history.Redelivered) // a set can still send its message
		}
	})
}
