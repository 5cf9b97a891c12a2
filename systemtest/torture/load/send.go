package load

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const longestPadding = 1_000 // bytes

// newSend returns a message with a unique body.
func (w *worker) newSend(queue string, delay time.Duration) *history.Send {
	padding := strings.Repeat(".", w.random.IntN(longestPadding))
	s := &history.Send{Key: w.key, Queue: queue, Delay: delay, Body: fmt.Sprintf("message %d %s %s", w.bodies.Add(1), w.secret, padding)}
	switch queue {
	case fairQueue:
		s.Priority = w.random.IntN(3) - 1
		if w.random.IntN(8) == 0 {
			s.Job = fmt.Sprintf("job-%d", w.random.IntN(fairKeys))
		}
		if w.random.IntN(8) > 0 {
			s.Group = w.group()
		}
	case backlogQueue:
		if w.random.IntN(10) == 0 { // it stays long after its neighbours
			s.Priority = -1
		}
		if w.random.IntN(10) == 0 {
			s.Group = w.group()
		}
	case fifoQueue:
		s.Delay, s.Group = 0, w.group()
	}
	return s
}

// fairKeys is the number of deduplication keys in fairQueue, which are used again and again.
const fairKeys = 100

func (w *worker) group() string { return fmt.Sprintf("group-%d", w.random.IntN(20)) }

func messageOf(s *history.Send) client.Message {
	return client.Message{Body: s.Body, Delay: s.Delay, Priority: s.Priority, Group: s.Group, Key: s.Job, IfExists: s.IfExists}
}

func (w *worker) send(ctx context.Context, queue string, delay time.Duration) *history.Send {
	return w.sendThrough(ctx, w.api, queue, delay)
}

func (w *worker) sendThrough(ctx context.Context, api *client.Client, queue string, delay time.Duration) *history.Send {
	s := w.newSend(queue, delay)
	if w.sent(s, w.trySend(ctx, api, s, w.how...)); s.Outcome == history.OK && w.protocol == client.OnlyStream {
		w.recordWrite(&w.lastStreamWrite, s.Start)
	}
	return s
}

// trySend sends a message and records the response in s.
func (w *worker) trySend(ctx context.Context, api *client.Client, s *history.Send, how ...client.SendOption) error {
	var sent client.Sent
	var err error
	s.Span, err = w.request(ctx, func(ctx context.Context) (err error) {
		sent, err = api.Send(ctx, s.Queue, messageOf(s), how...)
		return err
	})
	s.MessageID, s.Duplicate = sent.MessageID, sent.Duplicate
	return err
}

// sendOnce repeats a send until its outcome is known, as producers of FIFO queues do. The deduplication key
// prevents a second message.
func (w *worker) sendOnce(ctx context.Context) {
	s := w.newSend(fifoQueue, 0)
	s.Job = fmt.Sprintf("once-%d", w.bodies.Add(1))
	start := time.Now()
	var doubt error // of an attempt that may have been applied
	for {
		err := w.trySend(ctx, w.api, s, client.WithoutIdempotencyKey())
		outcome, _ := w.outcomeOf("send", err, nil)
		if outcome == history.Unknown {
			doubt = err
		}
		if doubt != nil && outcome != history.OK {
			if ctx.Err() == nil {
				continue
			}
			err = doubt
		}
		s.Start, s.Duplicate = start, s.Duplicate && doubt == nil
		w.sent(s, err)
		return
	}
}

// sendBatch sends n messages with one request.
func (w *worker) sendBatch(ctx context.Context, queue string, n int) {
	w.sendLabelled(ctx, queue, n, "")
}

// sendLabelled sends n messages with a label, by which a task can find them.
func (w *worker) sendLabelled(ctx context.Context, queue string, n int, label string) {
	sends := make([]*history.Send, n)
	messages := make([]client.Message, n)
	for i := range sends {
		sends[i] = w.newSend(queue, 0)
		sends[i].Label = label
		messages[i] = messageOf(sends[i])
		if label != "" {
			messages[i].Attributes = labelled(label)
		}
	}
	var results []client.EntryResult
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		results, err = sendBatch(ctx, w.api, queue, messages, w.how...)
		return err
	})
	for i, s := range sends {
		s.Span = span
		if err != nil {
			w.sent(s, err)
			continue
		}
		s.MessageID, s.Duplicate = results[i].MessageID, results[i].Duplicate
		w.sent(s, results[i].Err)
	}
}

// sent records the outcome of a send.
func (w *worker) sent(s *history.Send, err error) {
	if s.Outcome, s.Code = w.outcomeOf("send", err, nil); s.Outcome == history.OK {
		w.recordWrite(&w.lastWrite, s.Start)
	}
	w.history.AddSend(s)
}

// sendInvalid sends a message that the cluster must reject, because it or its delay is too long.
func (w *worker) sendInvalid(ctx context.Context, queue string) {
	s := w.newSend(queue, 0)
	m := client.Message{Body: s.Body, Delay: 11 * 365 * 24 * time.Hour}
	if w.random.IntN(10) == 0 {
		m = client.Message{Body: s.Body + strings.Repeat(".", 1<<20)}
	}
	var err error
	s.Span, err = w.request(ctx, func(ctx context.Context) error {
		_, err := w.api.Send(ctx, queue, m, w.how...)
		return err
	})
	if err == nil {
		w.history.AddFinding(history.Unexpected, "an invalid message was accepted: "+s.Body)
	}
	s.Outcome, _ = w.outcomeOf("send an invalid message", err, expected{client.CodeInvalid: true, "message_too_long": true})
	w.history.AddSend(s)
}

const (
	keptSends = 500                    // each worker keeps its latest sends
	keyAge    = 500 * time.Millisecond // minimum age for a retry
	keyLife   = 5 * time.Minute        // half the time for which the cluster stores results
	keyRoom   = 9_000                  // maximum number of newer messages, because the cluster stores 10,000 results for each user
)

// keyedSend is an acknowledged send that can be repeated with its idempotency key.
type keyedSend struct {
	*history.Send
	key   string
	place int64 // number among all sends
}

// sendKeyed sends a message with an idempotency key, or repeats an earlier send. A repeated send
// must return the same message ID and store nothing.
func (w *worker) sendKeyed(ctx context.Context, queue string) {
	if n := len(w.keyed); n > 0 && w.random.IntN(2) == 0 {
		w.sendAgain(ctx, w.keyed[w.random.IntN(n)])
		return
	}
	k := keyedSend{Send: w.newSend(queue, 0), place: w.bodies.Load()}
	k.key = fmt.Sprintf("key-%d-%d", w.number, k.place)
	w.sent(k.Send, w.trySend(ctx, w.api, k.Send, client.IdempotencyKey(k.key)))
	if k.Outcome == history.OK {
		w.keyed = append(w.keyed[max(0, len(w.keyed)-keptSends):], k)
	}
}

func (w *worker) sendAgain(ctx context.Context, k keyedSend) {
	if age := time.Since(k.End); age < keyAge || age > keyLife || w.bodies.Load()-k.place > keyRoom {
		return
	}
	again := *k.Send
	err := w.trySend(ctx, w.api, &again, client.IdempotencyKey(k.key))
	if outcome, _ := w.outcomeOf("repeat send", err, nil); outcome == history.OK && again.MessageID != k.MessageID {
		w.history.AddFinding(history.Duplicate, fmt.Sprintf("%s was sent %s, but the same idempotency key %s returned %s", k.MessageID, k.Span, again.Span, again.MessageID))
	}
}

// sendBatch returns an error only for the whole batch, because the history needs the outcome of each message.
func sendBatch(ctx context.Context, api *client.Client, queue string, all []client.Message, options ...client.SendOption) ([]client.EntryResult, error) {
	results, err := api.SendBatch(ctx, queue, all, options...)
	if results != nil {
		return results, nil
	}
	return nil, err
}
