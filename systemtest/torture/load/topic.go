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

const (
	newsTopic   = "news"
	draftsQueue = "drafts" // the deletes of its messages send follow-up jobs to the topic

	topicPause = 400 * time.Millisecond // maximum time between two requests of a publisher or listener
)

// withTopic returns a step that creates the topic first.
func (w *worker) withTopic(step func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		w.topicCreated.Do(func() {
			w.insist("create a topic", ensureQueue(newsTopic, client.QueueSettings{
				Topic: true, DeduplicationWindow: int64(fifoKeyWindow.Seconds()),
			}))
			w.insist("create queue", ensureQueue(draftsQueue, leasing()))
		})
		step(ctx)
	}
}

// leasing returns the settings of a queue that is never full, and whose messages come back soon.
func leasing() client.QueueSettings {
	return client.QueueSettings{
		VisibilityTimeout: int64(Lease.Seconds()), MaxRetryDelay: int64(maxRetryDelay.Seconds()), MaxLength: nodes.QueueLength,
	}
}

// ensureQueue returns a request that creates a queue unless it exists.
func ensureQueue(name string, settings client.QueueSettings) call {
	return func(ctx context.Context, api *client.Client) error {
		err := createQueue(name, settings)(ctx, api)
		return ignoreIf(hasCode(err, client.CodeQueueExists), err)
	}
}

// insist repeats a request of the admin until it succeeds, also after the load has stopped. The span covers all
// attempts. doubt says that one of them can still be applied later. Only a violation or an abort makes ok false.
func (w *worker) insist(what string, c call) (span history.Span, doubt, ok bool) {
	span.Start = time.Now()
	for w.aborted.Err() == nil {
		last, err := w.request(w.aborted, func(ctx context.Context) error { return c(ctx, w.anyClient()) })
		outcome, _ := w.outcomeOf(what, err, nil)
		if outcome == history.OK {
			span.End = last.End
			return span, doubt, true
		}
		if e, isError := errors.AsType[*client.Error](err); !isError || outcome == history.Rejected && !isTemporary(e) {
			break
		}
		doubt = doubt || outcome == history.Unknown
	}
	return span, doubt, false
}

// publish sends to the topic in several ways.
func (w *worker) publish(ctx context.Context) {
	for i := 0; i < 3 && ctx.Err() == nil; i++ {
		switch w.random.IntN(8) {
		case 0:
			w.publishRepeatedly(ctx, w.newPublishes(1+w.random.IntN(smallBatch)), false, w.newIdempotencyKey())
		case 1:
			w.publishRepeatedly(ctx, w.newPublishes(1), false, w.newIdempotencyKey())
		case 2:
			w.publishRepeatedly(ctx, w.newPublishes(1+w.random.IntN(3)), true, client.WithoutIdempotencyKey())
		case 3:
			w.tryPublish(ctx, w.newPublishes(1+w.random.IntN(smallBatch)), false, w.how...)
		case 4:
			w.publishFollowUps(ctx)
		default:
			w.tryPublish(ctx, w.newPublishes(1), false, w.how...)
		}
		nodes.Pause(ctx, w.upTo(topicPause))
	}
}

func (w *worker) newIdempotencyKey() client.SendOption {
	return client.IdempotencyKey(fmt.Sprint("news-", w.bodies.Add(1)))
}

// newPublishes records messages that have not been sent yet.
func (w *worker) newPublishes(n int) (all []*history.Publish) {
	for range n {
		p := &history.Publish{Span: history.Span{Start: time.Now()}, Body: w.token(), Outcome: history.Rejected}
		w.history.AddPublish(p)
		all = append(all, p)
	}
	return all
}

// publishRepeatedly repeats a request after an unknown outcome, and often after a known one. Either an idempotency key
// or the deduplication keys must prevent second copies.
func (w *worker) publishRepeatedly(ctx context.Context, all []*history.Publish, keyed bool, how client.SendOption) {
	last := w.tryPublish(ctx, all, keyed, how)
	for i := 0; i < 3 && ctx.Err() == nil && (last == history.Unknown || w.random.IntN(2) == 0); i++ {
		nodes.Pause(ctx, w.upTo(topicPause))
		for _, p := range all {
			p.Repeated = true
		}
		last = w.tryPublish(ctx, all, keyed, how)
	}
}

// tryPublish sends messages with one request, and returns the outcome of the last one.
func (w *worker) tryPublish(ctx context.Context, all []*history.Publish, keyed bool, how ...client.SendOption) (last history.Outcome) {
	messages := make([]client.Message, len(all))
	for i, p := range all {
		if messages[i].Body = p.Body; keyed {
			messages[i].Key = strings.TrimPrefix(p.Body, w.secret)
		}
	}
	var results []client.EntryResult
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		if len(all) == 1 {
			_, err = w.api.Send(ctx, newsTopic, messages[0], how...)
		} else {
			results, err = sendBatch(ctx, w.api, newsTopic, messages, how...)
		}
		return err
	})
	for i, p := range all {
		result := err
		if err == nil && results != nil {
			result = results[i].Err
		}
		last = w.published(p, span, result, expected{})
	}
	return last
}

// publishFollowUps deletes a draft and sends to the topic with the same request.
func (w *worker) publishFollowUps(ctx context.Context) {
	var got []client.Delivery
	_, err := w.request(ctx, func(ctx context.Context) (err error) {
		if got, err = w.api.Receive(ctx, draftsQueue, client.ReceiveOptions{}); err == nil && len(got) == 0 {
			_, err = sendBatch(ctx, w.api, draftsQueue, slices.Repeat([]client.Message{{Body: w.secret}}, smallBatch))
		}
		return err
	})
	if w.outcomeOf("get a draft", err, nil); len(got) == 0 {
		return
	}
	all := w.newPublishes(1 + w.random.IntN(maxFollowUps))
	var followUps []client.FollowUp
	for _, p := range all {
		followUps = append(followUps, client.FollowUp{Queue: newsTopic, Message: client.Message{Body: p.Body}})
	}
	span, err := w.request(ctx, func(ctx context.Context) error {
		return w.api.Delete(ctx, draftsQueue, got[0].ReceiptHandle, followUps...)
	})
	for _, p := range all {
		w.published(p, span, err, messageCodes())
	}
}

// published adds one attempt to what is known of a message, and returns the outcome of that attempt.
func (w *worker) published(p *history.Publish, span history.Span, err error, codes expected) history.Outcome {
	codes[client.CodeQueueFull] = true
	outcome, code := w.outcomeOf("send to the topic", err, codes)
	if p.Outcome == history.Rejected || p.Outcome == history.Unknown && outcome != history.Rejected {
		p.Outcome, p.End, p.Blocked = outcome, span.End, code == client.CodeQueueFull
	}
	return outcome
}
