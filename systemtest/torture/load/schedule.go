package load

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const scheduleQueue = "scheduled" // nobody receives its messages

// createSchedules creates schedules that send a message each minute, the most frequent ones that cron allows.
func (l *Load) createSchedules(ctx context.Context) error {
	if l.o.Schedules == 0 {
		return nil
	}
	if err := l.cluster.CreateQueue(ctx, scheduleQueue, client.QueueSettings{}); err != nil {
		return err
	}
	for i := range l.o.Schedules {
		s := &history.Schedule{Name: fmt.Sprintf("schedule-%d", i), Every: time.Minute}
		settings := client.ScheduleSettings{Cron: "* * * * *", Queue: scheduleQueue, Message: client.Message{Body: s.Name}}
		s.Created.Start = time.Now()
		if _, err := l.allNodes.CreateSchedule(ctx, s.Name, settings); err != nil {
			return fmt.Errorf("create %s: %w", s.Name, err)
		}
		s.Created.End = time.Now()
		l.schedules = append(l.schedules, s)
	}
	return nil
}

// listSchedules records when the schedules sent their messages.
func (l *Load) listSchedules(ctx context.Context) error {
	if len(l.schedules) == 0 {
		return nil
	}
	sent := map[string][]time.Time{}
	for m, err := range l.allNodes.Peek(ctx, scheduleQueue, client.Filter{}) {
		if err != nil {
			return fmt.Errorf("list the messages of schedules: %w", err)
		}
		sent[m.Body] = append(sent[m.Body], m.Sent)
	}
	for _, s := range l.schedules {
		now, err := l.allNodes.Schedule(ctx, s.Name)
		if err != nil {
			return fmt.Errorf("read %s: %w", s.Name, err)
		}
		s.Listed, s.Next, s.Sent = time.Now(), *now.Next, sent[s.Name]
		l.history.AddSchedule(s)
	}
	return nil
}
