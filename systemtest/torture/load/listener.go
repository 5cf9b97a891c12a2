package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	longestListen = 20 * time.Second
	narrowLength  = 12 // of a subscriber that is often full
)

// listener is the consumer of a queue that subscribes to the topic.
type listener struct {
	*worker
	history.Subscriber
	life  *history.Temporary // nil: the queue is permanent
	doubt bool               // a request that subscribes can still be applied
}

// listenBriefly subscribes in one of several ways, and leaves after a while.
func (w *worker) listenBriefly(ctx context.Context) {
	ctx, stop := context.WithTimeout(ctx, w.upTo(longestListen))
	defer stop()
	l, settings := w.newListener(), leasing()
	switch w.random.IntN(5) {
	case 0:
		l.listen(ctx, settings, nil)
	case 1, 2: // its subscription is not blocking
		settings.DeleteWhenIdle = int64(history.IdleTime.Seconds())
		l.listen(ctx, settings, nil)
	case 3:
		update := &client.QueueUpdate{Topics: []string{newsTopic}}
		if w.random.IntN(2) == 0 {
			update.NonblockingTopics = update.Topics
		}
		l.listen(ctx, settings, update)
	case 4: // not at its creation, of which a late attempt could block the topic forever
		l.listen(ctx, settings, &client.QueueUpdate{Topics: []string{newsTopic}, MaxLength: new(int64(narrowLength))})
	}
}

// listenAlways stays until the load stops.
func (w *worker) listenAlways(ctx context.Context) { w.newListener().listen(ctx, leasing(), nil) }

func (w *worker) newListener() *listener {
	return &listener{worker: w, Subscriber: history.Subscriber{Queue: fmt.Sprint("listener-", w.bodies.Add(1))}}
}

// listen subscribes, and receives until ctx ends. Then it unsubscribes, empties the queue and deletes it.
func (l *listener) listen(ctx context.Context, settings client.QueueSettings, update *client.QueueUpdate) {
	if !l.begin(settings, update) {
		return
	}
	defer l.history.AddSubscriber(&l.Subscriber)
	for ctx.Err() == nil && !l.isGone() {
		l.take(ctx, time.Second)
		nodes.Pause(ctx, l.upTo(topicPause))
	}
	l.end()
	for l.aborted.Err() == nil && !l.Emptied && !l.isGone() {
		if l.take(l.aborted, 0) == 0 {
			l.checkEmpty()
		}
	}
	l.insist("delete a subscriber", removeQueue(l.Queue))
}

// begin creates the queue. It subscribes with the update, or with the creation if that is nil.
func (l *listener) begin(settings client.QueueSettings, update *client.QueueUpdate) (ok bool) {
	if update == nil {
		settings.Topics = []string{newsTopic}
	}
	l.Began, l.doubt, ok = l.insist("create a subscriber", ensureQueue(l.Queue, settings))
	if ok && settings.DeleteWhenIdle > 0 {
		l.life = l.newTemporary(l.Queue, l.Began)
	}
	if ok && update != nil {
		l.Began, l.doubt, ok = l.insist("subscribe to the topic", l.update(l.Queue, *update))
	}
	return ok
}

// end ends the subscription at the queue or at the topic.
func (l *listener) end() {
	c := l.update(l.Queue, client.QueueUpdate{Topics: []string{}})
	if l.random.IntN(2) == 0 {
		c = l.update(newsTopic, client.QueueUpdate{RemoveSubscribers: []string{l.Queue}})
	}
	if l.Ended, _, _ = l.insist("unsubscribe", c); l.doubt {
		l.Ended.End = time.Time{}
	}
}

func (l *listener) update(queue string, u client.QueueUpdate) call {
	return func(ctx context.Context, api *client.Client) error {
		_, err := api.UpdateQueue(ctx, queue, u)
		return l.unlessGone(err)
	}
}

// take receives and deletes copies, and returns their number.
func (l *listener) take(ctx context.Context, wait time.Duration) int {
	var got []client.Delivery
	span, err := l.poll(ctx, func(ctx context.Context) (err error) {
		got, err = l.api.Receive(ctx, l.Queue, client.ReceiveOptions{Max: client.MaxBatch, Wait: wait})
		return l.unlessGone(err)
	})
	if l.outcomeOf("receive copies", err, nil); err == nil && l.life != nil {
		used(l.life, history.Use{Span: span})
	}
	var receipts []string
	for _, d := range got {
		if d.Topic != newsTopic {
			l.history.AddFinding(history.Unexpected, fmt.Sprintf("%s in %s has the topic %q", d.MessageID, l.Queue, d.Topic))
		}
		l.Copies = append(l.Copies, history.Copy{At: span.End, Body: d.Body, MessageID: d.MessageID})
		receipts = append(receipts, d.ReceiptHandle)
	}
	if len(got) > 0 {
		_, err = l.request(ctx, func(ctx context.Context) error {
			_, err := l.api.DeleteBatch(ctx, l.Queue, receipts) // a copy that stays comes again
			return l.unlessGone(err)
		})
		l.outcomeOf("delete copies", err, nil)
	}
	return len(got)
}

func (l *listener) checkEmpty() {
	_, err := l.request(l.aborted, func(ctx context.Context) error {
		q, err := l.api.Queue(ctx, l.Queue)
		l.Emptied = err == nil && q.MessageCount == 0
		return l.unlessGone(err)
	})
	if l.outcomeOf("read a subscriber", err, nil); !l.Emptied {
		nodes.Pause(l.aborted, topicPause)
	}
}

// unlessGone returns err, unless it says that a temporary queue is gone. The history decides whether that is right.
func (l *listener) unlessGone(err error) error {
	if l.life == nil {
		return err
	}
	return unlessGone(l.life, err)
}

func (l *listener) isGone() bool { return l.life != nil && !l.life.Gone.IsZero() }
