package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	ratedPrefix = "rated-"               // of the names of queues
	groupRate   = 4                      // deliveries in a period
	ratedTime   = time.Minute            // maximum for one queue
	ratedPause  = 300 * time.Millisecond // maximum time between the steps
)

// exceedRates creates a queue with a rate for each group, and asks it for more. It goes on after failures, so that
// the periods span elections and restarts.
func (w *worker) exceedRates(ctx context.Context) {
	period := []time.Duration{2 * time.Second, 8 * time.Second, time.Hour}[w.number%3]
	l := &history.Limits{Queue: fmt.Sprint(ratedPrefix, w.bodies.Add(1)), PerGroup: groupRate, Period: period}
	settings := client.QueueSettings{
		VisibilityTimeout: int64(Lease.Seconds()), MaxPerPeriodPerGroup: groupRate, RatePeriod: int64(period.Seconds()),
	}
	span, err := w.request(ctx, func(ctx context.Context) error {
		return createQueue(l.Queue, settings)(ctx, w.oneNode[w.random.IntN(len(w.oneNode))])
	})
	if outcome, _ := w.outcomeOf("create queue", err, nil); outcome != history.OK {
		return
	}
	w.history.SetQueue(l.Queue, history.Queue{Groups: true})
	w.addQueue(l.Queue)
	// The limit is reached at once, because a failed receive ends the check of the other groups.
	w.sendInGroups(ctx, l.Queue, slices.Repeat([]string{"loud"}, groupRate+1))
	for step := 0; ctx.Err() == nil && time.Since(span.End) < min(ratedTime, 3*period); step++ {
		w.useRated(ctx, l.Queue, step)
		nodes.Pause(ctx, w.upTo(ratedPause))
	}
	l.Span = history.Span{Start: span.Start, End: time.Now()}
	w.history.AddLimits(l)
}

// useRated sends messages and receives all that the rates allow. One group always has too many messages. Others have
// only one, or run empty after their first one and get too many when the queue is twice as old. So many groups must
// remember a delivery from before each fault, however long the fault lasts and however slow the steps are.
func (w *worker) useRated(ctx context.Context, queue string, step int) {
	groups := []string{fmt.Sprint("passing-", step), fmt.Sprint("single-", step)}
	if step%2 == 1 {
		groups = append(slices.Repeat([]string{fmt.Sprint("passing-", step/2)}, groupRate), groups[0], "loud")
	}
	w.sendInGroups(ctx, queue, groups)
	for _, d := range w.receive(ctx, queue, receiveOptions{max: client.MaxBatch, lease: Lease}) {
		if w.random.IntN(8) == 0 { // its next delivery counts, too
			w.returnMessage(ctx, d, client.ReturnOptions{Error: "torture: failure", Delay: new(time.Duration(0))})
		} else {
			w.delete(ctx, d)
		}
	}
}

// sendInGroups sends a message in each group, all at the same time.
func (w *worker) sendInGroups(ctx context.Context, queue string, groups []string) {
	var sends sync.WaitGroup
	defer sends.Wait()
	for _, group := range groups {
		s, producer := w.newSend(queue, 0), w.fork()
		s.Group = group
		sends.Go(func() { producer.sent(s, producer.trySend(ctx, w.api, s, w.how...)) })
	}
}
