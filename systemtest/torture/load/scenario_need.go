package load

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

// deleteWhileNeeded checks that DeleteQueueIfUnused keeps an empty queue exactly as long as something needs it.
func (w *worker) deleteWhileNeeded(ctx context.Context) {
	s := w.newScenario(ctx, "needed-")
	s.do(createQueue(s.name, client.QueueSettings{}))
	if s.stopped {
		return
	}
	defer s.always(removeQueue(s.name))
	prune := func(ctx context.Context, api *client.Client) error { return api.DeleteQueueIfUnused(ctx, s.name) }
	begin, end := s.anyNeed()
	s.do(begin)
	s.expectError(client.CodeQueueInUse, history.NotLinearizable, prune)
	s.always(end)
	s.do(prune)
	s.expectError(client.CodeQueueNotFound, history.NotLinearizable, prune)
}

// anyNeed returns the requests that create and remove a queue, set or schedule which needs the queue, but sends nothing.
func (s *scenario) anyNeed() (begin, end call) {
	name, m := s.name+"-by", client.Message{Body: "never"}
	switch s.w.random.IntN(3) {
	case 0:
		return createQueue(name, client.QueueSettings{DeadLetterQueue: s.name}), removeQueue(name)
	case 1:
		begin, _, end = s.setCalls(name, m)
		return begin, end
	}
	begin = func(ctx context.Context, api *client.Client) error {
		_, err := api.CreateSchedule(ctx, name, client.ScheduleSettings{Cron: "* * * * *", Queue: s.name, Message: m, Paused: true})
		return err
	}
	end = func(ctx context.Context, api *client.Client) error {
		err := api.DeleteSchedule(ctx, name)
		return ignoreIf(hasCode(err, client.CodeScheduleNotFound), err)
	}
	return begin, end
}
