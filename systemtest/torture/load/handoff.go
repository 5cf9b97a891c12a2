package load

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// handoff sends a message through one node and immediately receives or counts it through another.
// No other worker uses its queue. After a request with unknown outcome it starts a new queue, so it
// always knows how many messages there are.
type handoff struct {
	*worker
	queue    string
	messages int // in the queue
	used     int // number of queues so far
}

func (h *handoff) step(ctx context.Context) {
	from, to := h.chooseNodes()
	if h.queue == "" && !h.newQueue(ctx, to) {
		return
	}
	known := h.sendThrough(ctx, from, h.queue, 0).Outcome == history.OK
	h.messages++
	if known && h.random.IntN(3) == 0 {
		h.checkCount(ctx, to)
	}
	if !known || !h.receiveAll(ctx, to) {
		h.queue = ""
	}
}

// checkCount compares the number of messages in the queue with the expected number. It ignores
// failed reads.
func (h *handoff) checkCount(ctx context.Context, api *client.Client) {
	var q client.QueueDetails
	span, err := h.request(ctx, func(ctx context.Context) (err error) {
		q, err = api.Queue(ctx, h.queue)
		return err
	})
	outcome, code := h.outcomeOf("read", err, expected{client.CodeQueueNotFound: true})
	if outcome == history.OK && q.MessageCount != int64(h.messages) || code == client.CodeQueueNotFound {
		h.history.AddFinding(history.Stale, fmt.Sprintf("%s contains %d messages, but a read %s returned %d %s", h.queue, h.messages, span, q.MessageCount, code))
	}
}

// receiveAll receives and deletes the messages and reports whether all outcomes are known.
func (h *handoff) receiveAll(ctx context.Context, api *client.Client) bool {
	got, ok := h.tryReceive(ctx, h.queue, receiveOptions{max: client.MaxBatch, lease: handoffLease, api: api})
	for _, d := range got {
		if h.deleteThrough(ctx, api, d) != history.OK {
			ok = false
		}
		h.messages--
	}
	return ok
}

// chooseNodes returns clients of two running nodes. It receives through a paused node if there is
// one, because that node may respond with old data when it resumes.
func (h *handoff) chooseNodes() (from, to *client.Client) {
	var up []*client.Client
	all := h.oneNode
	if h.protocol == client.OnlyStream {
		all = h.oneStream
	}
	for i, n := range h.nodes {
		switch {
		case n.Paused():
			to = all[i]
		case n.Running():
			up = append(up, all[i])
		}
	}
	if len(up) == 0 {
		up = all
	}
	i := h.random.IntN(len(up))
	if to == nil {
		to = up[(i+1+h.random.IntN(max(1, len(up)-1)))%len(up)]
	}
	return up[i], to
}

// newQueue creates the next queue and reports whether it succeeded.
func (h *handoff) newQueue(ctx context.Context, api *client.Client) bool {
	h.used++
	name := fmt.Sprintf("handoff-%d-%d", h.number, h.used)
	_, err := h.request(ctx, func(ctx context.Context) error {
		_, err := api.CreateQueue(ctx, name, client.QueueSettings{VisibilityTimeout: int64(handoffLease.Seconds())})
		return err
	})
	if outcome, _ := h.outcomeOf("create queue", err, nil); outcome != history.OK {
		return false
	}
	h.queue, h.messages = name, 0
	h.addQueue(name)
	return true
}
