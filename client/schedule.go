package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
	"github.com/fastqueue/fastqueue/client/internal/cronzone"
)

// ScheduleSettings say when a schedule sends its message, and where.
type ScheduleSettings struct {
	// Cron has the minute, hour, day, month and day of the week, such as "15 2 * * *", or a name such as "@daily".
	Cron string `json:"cron"`
	// TimeZone is a name such as "Europe/Berlin". Empty means UTC, and not the zone of this machine.
	TimeZone string `json:"time_zone,omitzero"`
	// Queue gets the message, and must exist. If it is full at a planned time, Schedule.Error reports it.
	Queue string `json:"queue"`
	// Message has up to 16 KiB, and neither ReadyAt nor Set. With a Key, it is not sent while the key is taken.
	// That keeps runs from overlapping if the DeduplicationWindow of the queue is -1.
	Message Message `json:"message"`
	// Paused stops the schedule. It never sends messages for the times that it misses in this way.
	Paused bool `json:"paused"`
}

// Schedule sends a message at planned times. After an outage, it sends one for all missed times.
type Schedule struct {
	Name string `json:"name"`
	ScheduleSettings
	Next      *time.Time `json:"next"`  // nil: it is paused
	Last      *time.Time `json:"last"`  // the last planned time; nil: there was none
	Error     string     `json:"error"` // code of the error that prevented the last message; empty: none
	Created   time.Time  `json:"created"`
	CreatedBy string     `json:"created_by"`

	// DuplicateOf is the ID of the message that had the Key at the last planned time, so that nothing was sent.
	DuplicateOf string `json:"duplicate_of,omitempty"`

	// Version is for ScheduleUpdate.IfVersion. Only Schedule and Schedules set it.
	Version string `json:"version,omitzero"`
}

// ScheduleUpdate changes the fields of a schedule that are not nil. ScheduleSettings explains them.
type ScheduleUpdate struct {
	Cron     *string  `json:"cron,omitzero"`      // the planned times, such as "15 2 * * *"
	TimeZone *string  `json:"time_zone,omitzero"` // of Cron, such as "Europe/Berlin" or "UTC"
	Queue    *string  `json:"queue,omitzero"`     // gets the message, and must exist
	Message  *Message `json:"message,omitzero"`   // replaces the whole message, with all its options
	Paused   *bool    `json:"paused,omitzero"`    // false resumes it, without messages for the missed times

	// IfVersion is the Version that you have read. If another request has changed the schedule since, nothing changes,
	// and the update fails with CodeSettingsChanged. Empty means any version.
	IfVersion string `json:"if_version,omitzero"`
}

// CreateSchedule creates a schedule. It fails with CodeScheduleExists if the name is taken.
func (c *Client) CreateSchedule(ctx context.Context, name string, s ScheduleSettings) (Schedule, error) {
	if err := checkZone(s.Cron, s.TimeZone); err != nil {
		return Schedule{}, err
	}
	in := struct {
		Name string `json:"name"`
		ScheduleSettings
	}{name, s}
	var created Schedule
	err := c.do(ctx, call{method: http.MethodPost, path: "/schedules", in: in, out: &created})
	return created, err
}

// Schedules returns all schedules in the order of their names. It ends after an error.
func (c *Client) Schedules(ctx context.Context) iter.Seq2[Schedule, error] {
	return apicall.Pages(ctx, sender{c}, "/schedules", nil, func(p *struct {
		Schedules []Schedule `json:"schedules"`
	}) []Schedule {
		return p.Schedules
	}, func(s Schedule) string { return s.Name })
}

// Schedule returns one schedule. It fails with CodeScheduleNotFound if it does not exist.
func (c *Client) Schedule(ctx context.Context, name string) (Schedule, error) {
	var s Schedule
	err := c.do(ctx, call{method: http.MethodGet, path: schedulePath(name), out: &s, repeatable: true})
	return s, err
}

// UpdateSchedule changes a schedule.
func (c *Client) UpdateSchedule(ctx context.Context, name string, u ScheduleUpdate) (Schedule, error) {
	if u.Cron != nil && u.TimeZone != nil {
		if err := checkZone(*u.Cron, *u.TimeZone); err != nil {
			return Schedule{}, err
		}
	}
	var s Schedule
	err := c.do(ctx, call{method: http.MethodPatch, path: schedulePath(name), in: u, out: &s, repeatable: true})
	return s, err
}

// RunSchedule sends the message of a schedule now, in addition to the planned times.
func (c *Client) RunSchedule(ctx context.Context, name string) (Sent, error) {
	var sent Sent
	err := c.do(ctx, call{method: http.MethodPost, path: schedulePath(name) + "/run", out: &sent})
	return sent, err
}

// DeleteSchedule deletes a schedule. Messages that it has sent stay in their queue.
func (c *Client) DeleteSchedule(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: schedulePath(name)})
}

// CheckScheduleName fails with CodeScheduleExists if a schedule has the name, even one that the
// caller cannot see. It needs the right manage on at least one queue.
func (c *Client) CheckScheduleName(ctx context.Context, name string) error {
	return c.do(ctx, call{method: http.MethodGet, path: schedulePath(name) + "/available", repeatable: true})
}

func checkZone(expression, zone string) error {
	if conflict := cronzone.Conflict(expression, zone); conflict != "" {
		return entryError(CodeInvalid, conflict+".")
	}
	return nil
}

func schedulePath(name string) string { return "/schedules/" + url.PathEscape(name) }
