package schedule

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/cron"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/input"
)

// defaultSchedulePage is the limit of a list of customer schedules that names none.
const defaultSchedulePage = 100

// NewCustomerSchedule is the JSON of POST /v1/queues/{name}/schedules.
type NewCustomerSchedule struct {
	ID       string              `json:"id"`
	Cron     *string             `json:"cron"`
	TimeZone *string             `json:"time_zone"`
	Message  *wire.MessageFields `json:"message"`
}

// CustomerScheduleView is the JSON of a customer schedule. Its fields mean the same as in View.
type CustomerScheduleView struct {
	ID          string          `json:"id"`
	Queue       string          `json:"queue"`
	Cron        string          `json:"cron"`
	TimeZone    string          `json:"time_zone"`
	Message     messageView     `json:"message"`
	Next        *wire.Timestamp `json:"next"`
	Last        *wire.Timestamp `json:"last"`
	Error       string          `json:"error"`
	DuplicateOf string          `json:"duplicate_of,omitempty"`
}

// CustomerScheduleList is the response to GET /v1/queues/{name}/schedules.
type CustomerScheduleList struct {
	Schedules []CustomerScheduleView `json:"schedules"`
	Next      string                 `json:"next,omitempty"`
}

// DeletedSchedule is the response to DELETE /v1/queues/{name}/schedules.
type DeletedSchedule struct {
	Existed bool `json:"existed"`
}

func viewOfCustomerSchedule(queue string, s *fsmpb.Schedule) (CustomerScheduleView, error) {
	v, err := ViewOf(s)
	return CustomerScheduleView{
		ID: v.Name, Queue: queue, Cron: v.Cron, TimeZone: v.TimeZone, Message: v.Message,
		Next: v.Next, Last: v.Last, Error: v.Error, DuplicateOf: v.DuplicateOf,
	}, err
}

func checkScheduleID(id string) error {
	if !input.IsLabel(id, limits.MaxKeyBytes) {
		return apierror.Invalid("id", decode.LabelRule, limits.MaxKeyBytes)
	}
	return nil
}

// schedule checks the request, and returns the schedule with its first time after now.
func (in *NewCustomerSchedule) schedule(queue string, now time.Time) (*fsmpb.Schedule, error) {
	if err := checkScheduleID(in.ID); err != nil {
		return nil, err
	}
	if in.Message != nil && in.Message.Size() > limits.MaxCustomerScheduleBytes {
		return nil, apierror.Invalid("message", "have at most %d bytes of MessageBody and MessageAttributes; this one has %d. "+
			"Send the ID of the customer, and let the job load the rest", limits.MaxCustomerScheduleBytes, in.Message.Size())
	}
	out := &fsmpb.Schedule{Name: in.ID, Queue: queue, TimeZone: "UTC"}
	fields := Fields{Cron: in.Cron, TimeZone: in.TimeZone, Message: in.Message}
	if err := fields.put(out, now); err != nil {
		return nil, err
	}
	if err := cmp.Or(cron.CheckNewZone(out.TimeZone), cron.CheckNewRanges(out.Cron)); err != nil {
		return nil, invalidTimes(err)
	}
	return out, nil
}

// PutCustomerSchedule answers POST /v1/queues/{name}/schedules.
func (h *Handlers) PutCustomerSchedule(ctx context.Context, r *api.Request) (any, error) {
	var in NewCustomerSchedule
	if err := cmp.Or(decode.Strict(r.Body, &in), api.CheckQueueInPath(r)); err != nil {
		return nil, err
	}
	for now := h.Clock.Now(); ; {
		schedule, err := in.schedule(r.Queue, now)
		if err != nil {
			return nil, err
		}
		put := &fsmpb.PutCustomerSchedule{Queue: r.Queue, Schedule: schedule}
		result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PutCustomerSchedule{PutCustomerSchedule: put}})
		if e, ok := errors.AsType[*errcode.Error](err); ok && e.Code == errcode.ScheduleChanged {
			now = time.UnixMilli(int64(e.Count)) // the cluster has passed the first time
			continue
		}
		if err != nil {
			return nil, err
		}
		proto.Merge(schedule, result.GetSchedule())
		return viewOfCustomerSchedule(r.Queue, schedule)
	}
}

// DeleteCustomerSchedule answers DELETE /v1/queues/{name}/schedules.
func (h *Handlers) DeleteCustomerSchedule(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("id")
	if err = cmp.Or(err, checkScheduleID(p.Get("id")), api.CheckQueueInPath(r)); err != nil {
		return nil, err
	}
	c := &fsmpb.DeleteCustomerSchedules{Queue: r.Queue, Ids: []string{p.Get("id")}}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteCustomerSchedules{DeleteCustomerSchedules: c}})
	return DeletedSchedule{Existed: result.GetDeletedSchedules() > 0}, err
}

// ListCustomerSchedules answers GET /v1/queues/{name}/schedules.
func (h *Handlers) ListCustomerSchedules(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r, "id", "group")
	if err = cmp.Or(err, api.CheckQueueInPath(r)); err != nil {
		return nil, err
	}
	if err := checkScheduleID(p.Get("id")); err != nil && p.Has("id") {
		return nil, err
	}
	if p.Has("group") && !input.IsLabel(p.Get("group"), limits.MaxGroupBytes) {
		return nil, apierror.Invalid("group", decode.LabelRule, limits.MaxGroupBytes)
	}
	query := &fsmpb.ListCustomerSchedules{
		Queue: r.Queue, Id: p.Get("id"), Group: p.Get("group"), After: at.After, Limit: uint32(cmp.Or(at.Limit, defaultSchedulePage)),
	}
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListCustomerSchedules{ListCustomerSchedules: query}})
	if err != nil {
		return nil, err
	}
	found := result.GetSchedules()
	out := CustomerScheduleList{Schedules: make([]CustomerScheduleView, len(found.GetSchedules())), Next: found.GetNext()}
	for i, one := range found.GetSchedules() {
		if out.Schedules[i], err = viewOfCustomerSchedule(r.Queue, one); err != nil {
			return nil, err
		}
	}
	return api.PageOf(r, p, out, out.Next), nil
}
