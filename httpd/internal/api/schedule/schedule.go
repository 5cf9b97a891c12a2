package schedule

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// Fields are the fields of a schedule that clients can set. In an update, missing ones stay as they are.
type Fields struct {
	Cron     *string             `json:"cron"`
	TimeZone *string             `json:"time_zone"`
	Queue    *string             `json:"queue"`
	Message  *wire.MessageFields `json:"message"`
	Paused   *bool               `json:"paused"`
}

// NewSchedule is the JSON of POST /v1/schedules.
type NewSchedule struct {
	Name string `json:"name"`
	Fields
}

// Change is the JSON of PATCH /v1/schedules/{name}.
type Change struct {
	Fields
	IfVersion string `json:"if_version"`
}

// put adds the given fields to a schedule, checks the result and computes its next time after now.
func (in *Fields) put(to *fsmpb.Schedule, now time.Time) error {
	if err := in.putTimes(to); err != nil {
		return err
	}
	api.SetIfGiven(&to.Queue, in.Queue)
	api.SetIfGiven(&to.Paused, in.Paused)
	if !decode.IsQueueName(to.Queue) {
		return apierror.Invalid("queue", "be the name of a queue, %s", decode.QueueNameRule)
	}
	if in.Message != nil {
		if size := in.Message.Size(); size > limits.MaxScheduleBytes {
			return apierror.Invalid("message", "have at most %d bytes of MessageBody and MessageAttributes; this one has %d", limits.MaxScheduleBytes, size)
		}
		var err error
		if to.Message, err = in.Message.Encode("message."); err != nil {
			return err
		}
	}
	if to.Message == nil {
		return apierror.Invalid("message", `be a JSON object with the fields of SendMessage, such as {"MessageBody": "{}"}`)
	}
	return planNext(to, now)
}

// putTimes stores the expression and its zone in the form that every node can run.
func (in *Fields) putTimes(to *fsmpb.Schedule) error {
	var zone string // only a zone of this request can contradict the expression
	api.SetIfGiven(&to.Cron, in.Cron)
	api.SetIfGiven(&zone, in.TimeZone)
	expression, zone, err := cron.Normalize(to.Cron, zone)
	if err != nil {
		return invalidTimes(err)
	}
	to.Cron = expression
	if zone != "" || in.TimeZone != nil {
		to.TimeZone = zone
	}
	return nil
}

func invalidTimes(err error) error {
	return &errcode.Error{Code: errcode.Invalid, Detail: err.Error() + "."}
}

// planNext sets the next planned time after now.
func planNext(s *fsmpb.Schedule, now time.Time) error {
	zone, err := cron.Zone(s.TimeZone)
	if err != nil {
		return apierror.Invalid("time_zone", "be the name of a time zone, such as UTC, Europe/Berlin or America/New_York; there is no %s", decode.Clip(s.TimeZone))
	}
	plan, err := cron.Parse(s.Cron, zone)
	if err != nil {
		return apierror.Invalid("cron", "%s", err)
	}
	next := plan.Next(now)
	if next.IsZero() {
		return apierror.Invalid("cron", "name a date that exists; %s never comes", decode.Clip(s.Cron))
	}
	s.NextMs = next.UnixMilli()
	return nil
}

// View is the JSON of a schedule.
type View struct {
	Name        string          `json:"name"`
	Cron        string          `json:"cron"`
	TimeZone    string          `json:"time_zone"`
	Queue       string          `json:"queue"`
	Message     messageView     `json:"message"`
	Paused      bool            `json:"paused"`
	Next        *wire.Timestamp `json:"next"` // null: it is paused
	Last        *wire.Timestamp `json:"last"` // null: it was never due
	Error       string          `json:"error"`
	DuplicateOf string          `json:"duplicate_of,omitempty"` // ID of the message that had the key at the last time
	Created     wire.Timestamp  `json:"created"`
	CreatedBy   string          `json:"created_by"`
	Version     string          `json:"version,omitempty"` // not after a change
}

// messageView is the JSON of a message that will be sent, with the fields of the request.
type messageView struct {
	Body       string          `json:"MessageBody"`
	Attributes wire.Attributes `json:"MessageAttributes,omitempty"`
	Delay      *uint32         `json:"DelaySeconds,omitempty"`
	Priority   int32           `json:"Priority,omitzero"`
	Group      string          `json:"MessageGroupId,omitempty"`
	Key        string          `json:"MessageDeduplicationId,omitempty"`
	Keep       *uint32         `json:"KeepSeconds,omitempty"`
	IfExists   string          `json:"IfExists,omitempty"`
}

// ViewOf returns the JSON of a schedule.
func ViewOf(s *fsmpb.Schedule) (View, error) {
	var content fsmpb.Content
	if err := proto.Unmarshal(s.GetMessage().GetContent(), &content); err != nil {
		return View{}, fmt.Errorf("decode the message of the schedule %s: %w", s.GetName(), err)
	}
	out := View{
		Name: s.GetName(), Cron: s.GetCron(), TimeZone: s.GetTimeZone(), Queue: s.GetQueue(), Paused: s.GetPaused(),
		Message: messageView{
			Body: content.GetBody(), Attributes: content.GetAttributes(), Delay: s.GetMessage().DelayS,
			Priority: s.GetMessage().GetPriority(), Group: s.GetMessage().GetGroup(), Key: s.GetMessage().GetKey(), Keep: s.GetMessage().KeepS,
			IfExists: wire.IfExistsNames[s.GetMessage().GetIfExists()],
		},
		Last: wire.TimestampOrNull(s.GetLastMs()), Created: wire.TimestampOf(s.GetCreatedMs()), CreatedBy: s.GetCreatedBy(),
		Version: s.GetSettingsVersion(),
	}
	out.Error, _, _ = strings.Cut(s.GetError(), ".")
	if n := s.GetDuplicateOf(); n != 0 {
		out.DuplicateOf = jobid.Format(n)
	}
	if !s.GetPaused() {
		out.Next = wire.TimestampOrNull(s.GetNextMs())
	}
	return out, nil
}

// Parse checks the JSON of a new schedule, and returns the schedule with its first time after now.
func Parse(body []byte, now time.Time) (*fsmpb.Schedule, error) {
	var in NewSchedule
	if err := decode.Strict(body, &in); err != nil {
		return nil, err
	}
	if !decode.IsQueueName(in.Name) {
		return nil, apierror.Invalid("name", "be %s", decode.QueueNameRule)
	}
	schedule := &fsmpb.Schedule{Name: in.Name, TimeZone: "UTC"}
	return schedule, in.put(schedule, now)
}

// CreateSchedule answers POST /v1/schedules.
func (h *Handlers) CreateSchedule(ctx context.Context, r *api.Request) (any, error) {
	schedule, err := Parse(r.Body, h.Clock.Now())
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(cron.CheckNewZone(schedule.TimeZone), cron.CheckNewRanges(schedule.Cron)); err != nil {
		// A program that creates or else updates its schedule must learn that it exists.
		return nil, cmp.Or(checkFreeName(ctx, r, schedule.Name), invalidTimes(err))
	}
	create := &fsmpb.CreateSchedule{Schedule: schedule}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: create}})
	if err != nil {
		return nil, err
	}
	return ViewOf(result.GetSchedule())
}

// List is the response to GET /v1/schedules.
type List struct {
	Schedules []View `json:"schedules"`
}

// ListSchedules answers GET /v1/schedules.
func (h *Handlers) ListSchedules(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	schedules, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.Schedule, bool, error) {
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{After: after, Limit: limit}}})
		return result.GetSchedules().GetSchedules(), result.GetSchedules().GetMore(), err
	}, (*fsmpb.Schedule).GetName)
	if err != nil {
		return nil, err
	}
	out := List{Schedules: make([]View, len(schedules))}
	for i, one := range schedules {
		if out.Schedules[i], err = ViewOf(one); err != nil {
			return nil, err
		}
	}
	return api.PageOf(r, p, out, next), nil
}

// scheduleInPath returns the name in the path. An invalid one belongs to no schedule.
func scheduleInPath(r *api.Request) (string, error) {
	if name := r.Param("name"); decode.IsQueueName(name) {
		return name, nil
	}
	return "", &errcode.Error{Code: errcode.ScheduleNotFound}
}

// GetSchedule answers GET /v1/schedules/{name}.
func (h *Handlers) GetSchedule(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	name, err := scheduleInPath(r)
	if err != nil {
		return nil, err
	}
	schedule, err := Read(ctx, read, name)
	if err != nil {
		return nil, err
	}
	return ViewOf(schedule)
}

// CheckScheduleName also finds the schedules that the caller cannot see.
func (h *Handlers) CheckScheduleName(ctx context.Context, r *api.Request) (any, error) {
	name := r.Param("name")
	if !decode.IsQueueName(name) {
		return nil, apierror.Invalid("name", "be %s", decode.QueueNameRule)
	}
	return nil, checkFreeName(ctx, r, name)
}

func checkFreeName(ctx context.Context, r *api.Request, name string) error {
	_, err := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckScheduleName{CheckScheduleName: &fsmpb.CheckScheduleName{Name: name}}})
	return err
}

// Read returns the schedule with a name.
func Read(ctx context.Context, read api.Reader, name string) (*fsmpb.Schedule, error) {
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{Name: name, Limit: 1}}})
	if err != nil {
		return nil, err
	}
	return result.GetSchedules().GetSchedules()[0], nil
}

// UpdateSchedule changes only the fields in the request. It starts again if another request has changed the schedule in the
// meantime, unless the request names a version.
func (h *Handlers) UpdateSchedule(ctx context.Context, r *api.Request) (any, error) {
	var in Change
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if err := api.CheckVersion(in.IfVersion); err != nil {
		return nil, err
	}
	// Check the request before reading the schedule, so that an invalid field gives the same error for every schedule.
	valid := &fsmpb.Schedule{Cron: "* * * * *", TimeZone: "UTC", Queue: "q", Message: &fsmpb.NewMessage{}}
	if err := in.put(valid, h.Clock.Now()); err != nil {
		return nil, err
	}
	name, err := scheduleInPath(r)
	if err != nil {
		return nil, err
	}
	for {
		schedule, err := Read(ctx, r.Caller.Read, name)
		if err != nil {
			return nil, err
		}
		storedCron, storedZone := schedule.Cron, schedule.TimeZone
		if err := in.put(schedule, h.Clock.Now()); err != nil {
			return nil, err
		}
		if err := cron.CheckNewZone(schedule.TimeZone); err != nil && schedule.TimeZone != storedZone {
			return nil, invalidTimes(err)
		}
		if err := cron.CheckNewRanges(schedule.Cron); err != nil && schedule.Cron != storedCron {
			return nil, invalidTimes(err)
		}
		update := &fsmpb.UpdateSchedule{Schedule: schedule, IfVersion: cmp.Or(in.IfVersion, schedule.SettingsVersion)}
		result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateSchedule{UpdateSchedule: update}})
		if errcode.Has(err, errcode.ScheduleChanged) || errcode.Has(err, errcode.SettingsChanged) && in.IfVersion == "" {
			continue
		}
		if err != nil {
			return nil, err
		}
		return ViewOf(result.GetSchedule())
	}
}

// DeleteSchedule answers DELETE /v1/schedules/{name}.
func (h *Handlers) DeleteSchedule(ctx context.Context, r *api.Request) (any, error) {
	name, err := scheduleInPath(r)
	if err != nil {
		return nil, err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteSchedule{DeleteSchedule: &fsmpb.DeleteSchedule{Name: name}}})
	return nil, err
}

// RunSchedule sends the message of a schedule now, in addition to the planned times.
func (h *Handlers) RunSchedule(ctx context.Context, r *api.Request) (any, error) {
	name, err := scheduleInPath(r)
	if err != nil {
		return nil, err
	}
	schedule, err := Read(ctx, r.Caller.Read, name)
	if err != nil {
		return nil, err
	}
	zone, _ := cron.Zone(schedule.TimeZone) // nil if this node does not know it
	fire := &fsmpb.FireSchedule{Name: name, Planned: h.Clock.Now().In(cmp.Or(zone, time.UTC)).Format(time.RFC3339)}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: fire}})
	if err != nil {
		return nil, err
	}
	h.Metrics.Sent.Add(float64(result.GetSend().GetStored()))
	var out wire.SentMessage
	for _, m := range fsm.SentMessages(result.GetSend(), 1) {
		out = wire.SentMessageOf(m)
	}
	return out, nil
}
