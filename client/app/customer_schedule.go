package app

import (
	"context"
	"iter"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// ScheduleOptions are the options of ScheduleFor.
type ScheduleOptions struct {
	// TimeZone is a name such as "Asia/Tokyo". Empty means UTC.
	TimeZone string

	// These are as in SendOptions.
	Group      string
	Priority   int
	Attributes *Attributes
}

// ScheduleFor creates or replaces the customer schedule with an ID, which sends a job with the payload
// at the times of a cron expression. The job type needs Options.MaxSchedules, and its Key and Group
// apply. The handler finds the planned time in client.Delivery.Planned.
func (j *Job[In, Out]) ScheduleFor(ctx context.Context, id, cron string, in In, options ...ScheduleOptions) error {
	o := optional(options)
	s := j.sender
	s.queue = &queue{name: j.name} // without Options.Cron, whose key all customers would share
	m, err := s.Message(in, SendOptions{Group: o.Group, Priority: o.Priority, Attributes: o.Attributes})
	if err != nil {
		return err
	}
	a := apphook.Action{Kind: "schedule", ID: id, Value: m.Body, Cron: cron, TimeZone: o.TimeZone}
	return j.changeSchedule(ctx, a, func(c *client.Client) error {
		settings := client.CustomerScheduleSettings{Cron: cron, TimeZone: o.TimeZone, Message: m}
		_, err := c.ScheduleFor(ctx, j.name, id, settings)
		return err
	})
}

// UnscheduleFor deletes a customer schedule, and reports whether it existed.
func (j *Job[In, Out]) UnscheduleFor(ctx context.Context, id string) (existed bool, err error) {
	err = j.changeSchedule(ctx, apphook.Action{Kind: "unschedule", ID: id}, func(c *client.Client) (err error) {
		existed, err = c.UnscheduleFor(ctx, j.name, id)
		return err
	})
	return existed, err
}

// changeSchedule treats a request like a send: a test can record it, and App.Check skips it.
func (q *queue) changeSchedule(ctx context.Context, a apphook.Action, request func(*client.Client) error) error {
	link := q.app.link.Load()
	if link.recorder != nil {
		a.Queue = q.name
		return record(link.recorder, a)
	}
	c, err := link.client()
	if err != nil || apphook.IsReplay(ctx) {
		return err
	}
	return q.whenPrepared(ctx, link, func() error { return request(c) })
}

// Schedules returns the customer schedules of the job type, as client.Client.CustomerSchedules does.
// There are none before the App has created the queue.
func (j *Job[In, Out]) Schedules(
	ctx context.Context, filters ...client.ScheduleFilter,
) iter.Seq2[client.CustomerSchedule, error] {
	return func(yield func(client.CustomerSchedule, error) bool) {
		c, err := j.app.Client()
		if err != nil {
			yield(client.CustomerSchedule{}, err)
			return
		}
		for s, err := range c.CustomerSchedules(ctx, j.name, filters...) {
			isNew := !j.isRemote && hasCode(err, client.CodeQueueNotFound)
			if isNew || !yield(s, advise(err)) {
				return
			}
		}
	}
}
