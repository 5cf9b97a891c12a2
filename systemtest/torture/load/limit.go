package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	limitedPrefix = "limited-" // of the names of queues
	limitedUsers  = 6          // clients of each queue
	limitChanges  = 8
	longestLimit  = 2 * time.Second
	mostLimited   = 20 // maximum of the limits, which the clients reach easily
	limitedLength = 20 // maximum number of messages in one request
)

// limit creates a queue and changes its limits while others use it. After a change with unknown outcome,
// the limits are not certain any more, so it stops.
func (w *worker) limit(ctx context.Context) {
	name := fmt.Sprint(limitedPrefix, w.bodies.Add(1))
	if !w.createLimited(ctx, name) {
		return
	}
	// The history must know that this queue has limits, even if the first change has an unknown outcome.
	w.history.AddLimits(&history.Limits{Queue: name})
	done := make(chan struct{})
	var users sync.WaitGroup
	for i := range limitedUsers {
		user := &worker{Load: w.Load, number: w.number, api: w.oneNode[i%len(w.oneNode)], random: rand.New(rand.NewPCG(w.random.Uint64(), 0))}
		users.Go(func() { user.useLimited(ctx, name, done) })
	}
	for range limitChanges {
		if ctx.Err() != nil || !w.setLimits(ctx, &history.Limits{Queue: name}) {
			break
		}
	}
	close(done)
	users.Wait()
	w.addQueue(name)
}

func (w *worker) createLimited(ctx context.Context, name string) bool {
	_, err := w.request(ctx, func(ctx context.Context) error {
		return w.cluster.CreateQueue(ctx, name, client.QueueSettings{VisibilityTimeout: int64(shortLease.Seconds())})
	})
	outcome, _ := w.outcomeOf("create queue", err, nil)
	return outcome == history.OK
}

// setLimits changes the limits of a queue for a while. It returns false if they are not certain.
func (w *worker) setLimits(ctx context.Context, l *history.Limits) bool {
	update := client.QueueUpdate{Paused: new(false), MaxLeased: new(int64(noLimit)), MaxPerSecond: new(int64(0))}
	switch w.random.IntN(4) {
	case 0:
		l.Paused, update.Paused = true, new(true)
	case 1:
		l.MaxLeased = 1 + w.random.IntN(mostLimited)
		update.MaxLeased = new(int64(l.MaxLeased))
	case 2:
		l.PerSecond = 1 + w.random.IntN(mostLimited)
		update.MaxPerSecond = new(int64(l.PerSecond))
	}
	api := w.oneNode[w.random.IntN(len(w.oneNode))] // a retry could end later limits
	span, err := w.request(ctx, func(ctx context.Context) error {
		_, err := api.UpdateQueue(ctx, l.Queue, update)
		return err
	})
	if outcome, _ := w.outcomeOf("limit queue", err, nil); outcome != history.OK {
		return outcome == history.Rejected
	}
	l.Start = span.End
	nodes.Pause(ctx, w.upTo(longestLimit))
	l.End = time.Now()
	w.history.AddLimits(l)
	return true
}

// noLimit is the default of max_leased.
const noLimit = 1_000_000

// useLimited sends and receives until done is closed.
func (w *worker) useLimited(ctx context.Context, queue string, done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		default:
		}
		w.sendBatch(ctx, queue, 1+w.random.IntN(limitedLength))
		how := receiveOptions{max: limitedLength, lease: shortLease}
		if w.random.IntN(2) == 0 {
			how.wait = time.Second
		}
		if got := w.receive(ctx, queue, how); len(got) > 0 && w.random.IntN(4) > 0 {
			w.deleteBatch(ctx, got)
		}
		w.awaitInterval(ctx)
	}
}

// liftLimits ends all limits, so that the queues can be emptied.
func (l *Load) liftLimits(ctx context.Context) error {
	for _, name := range l.queues {
		update := client.QueueUpdate{Paused: new(false), MaxLeased: new(int64(noLimit)), MaxPerSecond: new(int64(0))}
		if strings.HasPrefix(name, ratedPrefix) {
			update = client.QueueUpdate{MaxPerPeriodPerGroup: new(int64(0))}
		} else if !strings.HasPrefix(name, limitedPrefix) {
			continue
		}
		if _, err := l.allNodes.UpdateQueue(ctx, name, update); err != nil {
			return fmt.Errorf("end the limits of %s: %w", name, err)
		}
	}
	return nil
}
