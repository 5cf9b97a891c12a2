package client_test

import (
	"context"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/client"
)

// handlers creates a queue for each count, with that many messages whose body is the index of the queue.
func (s *scene) handlers(settings client.QueueSettings, job func(context.Context, client.Delivery) error, counts ...int) (all []client.Handler) {
	for i, n := range counts {
		name := fmt.Sprint(s.q, "-", i)
		if s.must(s.CreateQueue(s.ctx, name, settings)); n > 0 {
			s.must(s.SendBatch(s.ctx, name, slices.Repeat([]client.Message{{Body: fmt.Sprint(i)}}, n)))
		}
		all = append(all, client.Handler{Queue: name, Job: job})
	}
	return all
}
