package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// CustomerScheduleSettings say when a customer schedule sends its message.
type CustomerScheduleSettings struct {
	// Cron has the planned times, as in ScheduleSettings.
	Cron string `json:"cron"`
	// TimeZone is a name such as "Asia/Tokyo". Empty means UTC.
	TimeZone string `json:"time_zone,omitzero"`
	// Message has up to 1 KiB, and neither ReadyAt nor Set. Erase finds the schedule by its Group.
	Message Message `json:"message"`
}

// CustomerSchedule is one of up to a million schedules that belong to a queue, such as the daily
// digest of one customer. While the queue is full, the schedule stays due, and later sends one job
// for all missed times.
type CustomerSchedule struct {
	ID    string `json:"id"`
	Queue string `json:"queue"`
	CustomerScheduleSettings

	// Next is the next planned time, and Last the previous one or nil.
	Next *time.Time `json:"next"`
	Last *time.Time `json:"last"`
	// Error is the code of the error that has prevented the last message, if any.
	Error string `json:"error"`
	// DuplicateOf is as in Schedule.
	DuplicateOf string `json:"duplicate_of,omitempty"`
}

// ScheduleFor creates or replaces the customer schedule with an ID, which can be any text that a
// Message.Key can be. With the same Cron and TimeZone, the schedule keeps its next planned time. It
// fails with CodeLimitReached if the queue has reached QueueSettings.MaxSchedules, which is 0 by
// default.
func (c *Client) ScheduleFor(
	ctx context.Context, queue, id string, s CustomerScheduleSettings,
) (stored CustomerSchedule, err error) {
	if err := checkZone(s.Cron, s.TimeZone); err != nil {
		return stored, err
	}
	in := struct {
		ID string `json:"id"`
		CustomerScheduleSettings
	}{id, s}
	err = c.do(ctx, call{
		method: http.MethodPost, path: queuePath(queue) + "/schedules", in: in, out: &stored,
		expect: `"cron"`, repeatable: true,
	})
	return stored, err
}

// UnscheduleFor deletes a customer schedule, and reports whether it existed. If a response is lost,
// the retry finds no schedule and reports false. Jobs that the schedule has sent stay.
func (c *Client) UnscheduleFor(ctx context.Context, queue, id string) (existed bool, err error) {
	var out struct {
		Existed bool `json:"existed"`
	}
	path := queuePath(queue) + "/schedules?id=" + url.QueryEscape(id)
	err = c.do(ctx, call{method: http.MethodDelete, path: path, out: &out, expect: `"existed"`, repeatable: true})
	return out.Existed, err
}

// ScheduleFilter selects customer schedules. A filter with an empty value is an error.
type ScheduleFilter struct {
	parameter, value string // They form one pair of the URL's query.
}

// ScheduleID selects the customer schedule with an ID.
func ScheduleID(id string) ScheduleFilter { return ScheduleFilter{"id", id} }

// ScheduleGroup selects the customer schedules whose messages have a group.
func ScheduleGroup(group string) ScheduleFilter { return ScheduleFilter{"group", group} }

// CustomerSchedules returns the customer schedules of a queue that match all filters, in the order
// of their IDs. It ends after an error.
func (c *Client) CustomerSchedules(
	ctx context.Context, queue string, filters ...ScheduleFilter,
) iter.Seq2[CustomerSchedule, error] {
	query := url.Values{}
	for _, f := range filters {
		if f.value == "" || query.Has(f.parameter) {
			const rule = "Give at most one ID and one group of a schedule, and no empty one."
			return onlyError[CustomerSchedule](entryError(CodeInvalid, rule))
		}
		query.Set(f.parameter, f.value)
	}
	schedulesOf := func(p *cursorPage) []CustomerSchedule { return p.Schedules }
	return cursorPages(ctx, c, queuePath(queue)+"/schedules", query, "schedules", schedulesOf)
}
