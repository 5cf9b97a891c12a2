package queue

import (
	"context"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/versions"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// View is the JSON of a queue.
type View struct {
	Name              string `json:"name"`
	MessageCount      uint64 `json:"message_count"` // in all states
	MaxLength         uint64 `json:"max_length"`
	VisibilityTimeout uint32 `json:"visibility_timeout"` // seconds

	Version string `json:"version,omitempty"` // only after an update that names one
}

func viewOf(q *fsmpb.QueueInfo) View {
	return View{
		Name:              q.GetName(),
		MessageCount:      q.GetReady() + q.GetLeased() + q.GetDelayed() + q.GetDead(),
		MaxLength:         q.GetSettings().GetMaxLength(),
		VisibilityTimeout: q.GetSettings().GetVisibilityTimeoutS(),
	}
}

// CreateQueue answers POST /v1/queues.
func (h *Handlers) CreateQueue(ctx context.Context, r *api.Request) (any, error) {
	var in NewQueue
	if err := r.Decode(in.Object().Target()); err != nil {
		return nil, err
	}
	settings, err := in.settings()
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: in.name, Settings: settings}},
	})
	warnOfSettings(r, result.GetQueue())
	return viewOf(result.GetQueue()), err
}

// Details is the response to GET /v1/queues/{name}.
type Details struct {
	Info   *fsmpb.QueueInfo
	oldest int64 // age in seconds; 0 if no message is ready
	demand uint64
}

// Object returns the members of the JSON.
func (d Details) Object() Object {
	q := d.Info
	o := slices.Concat(Object{{"name", q.GetName()}, {"message_count", viewOf(q).MessageCount}}, viewOfSettings(q.GetSettings()), Object{
		{"ready", q.GetReady()}, {"leased", q.GetLeased()}, {"delayed", q.GetDelayed()}, {"dead", q.GetDead()}, {"finished", q.GetFinished()},
		{"waiting", q.GetWaiting()}, {"oldest_message_age", d.oldest}, {"created", wire.TimestampOf(q.GetCreatedMs())}, {"modified", wire.TimestampOf(q.GetModifiedMs())},
	})
	o = append(o, Member{"bytes", q.GetOpenBytes() + q.GetFinishedBytes()}, Member{"finished_bytes", q.GetFinishedBytes()})
	o = append(o, Member{"stalled", q.GetStalled()}, Member{"held_back", q.GetHeldBack()}, Member{"demand", d.demand})
	o = append(o, Member{"schedules", q.GetSchedules()})
	if q.GetSettingsVersion() != "" {
		o = append(o, Member{"version", q.SettingsVersion})
	}
	if record := q.GetSettings().GetDeployRecord(); len(record) > 0 {
		o = append(o, Member{"deploy_record", tags(record)})
	}
	if q.GetKeyless() {
		o = append(o, Member{"keyless", true})
	}
	if q.GetSelfRegistered() {
		o = append(o, Member{"self_registered", true})
	}
	if err := access.RefusalToAdopt(q); err != nil {
		_, text := apierror.ExplainRejection(err)
		o = append(o, Member{"refusal", text})
	}
	if b := q.GetBlockedBy(); b != nil {
		o = append(o, Member{"blocked_by", Object{{"queue", b.Queue}, {"limit", b.Limit}, {"quota", b.Quota}}})
	}
	if h := q.GetHung(); h != nil {
		o = append(o, Member{"hung", h.Count}, Member{"hung_since", wire.TimestampOf(h.SinceMs)})
	}
	if q.GetFailingSinceMs() != 0 {
		o = append(o, Member{"failing_since", wire.TimestampOf(q.FailingSinceMs)})
	}
	if q.GetPause() != nil {
		o = append(o, Member{"pause", wire.JobPauseOf(q.Pause)})
	}
	if q.GetPausedGroups() > 0 {
		o = append(o, Member{"paused_groups", q.PausedGroups})
	}
	if n := q.GetNeededBy(); n != nil {
		o = append(o, Member{"needed_by", Object{
			{"queues", n.Queues}, {"schedules", n.Schedules}, {"sets", n.Sets}, {"tasks", n.Tasks},
			{"subscribers", n.Subscribers}, {"members", n.Members},
		}})
	}
	if q.GetPendingNotices()+q.GetDroppedNotices() > 0 {
		o = append(o, Member{"pending_notices", q.PendingNotices}, Member{"dropped_notices", q.DroppedNotices})
	}
	o = append(o, ViewOfTopics(q)...)
	if q.GetLimiter() != nil {
		o = append(o, Member{"limiter_state", viewOfLimiter(q.Limiter)})
	}
	if q.LongPolls != nil { // only the leader knows it
		o = append(o, Member{"long_polls", q.GetLongPolls()})
	}
	return o
}

// MarshalJSONTo implements json.MarshalerTo.
func (d Details) MarshalJSONTo(e *jsontext.Encoder) error { return d.Object().MarshalJSONTo(e) }

func (h *Handlers) detailsOf(q *fsmpb.QueueInfo, clusterPaused bool) Details {
	d := Details{Info: q, demand: query.Demand(q, clusterPaused)}
	if q.GetOldestMs() > 0 {
		d.oldest = h.ageOf(q.GetOldestMs())
	}
	return d
}

// ageOf returns the seconds since a time of the cluster's clock.
func (h *Handlers) ageOf(ms int64) int64 {
	return int64(max(0, h.Node.Now().Sub(time.UnixMilli(ms)).Seconds()))
}

// GetQueue answers GET /v1/queues/{name}.
func (h *Handlers) GetQueue(ctx context.Context, r *api.Request) (any, error) {
	if err := api.CheckQueueInPath(r); err != nil {
		return nil, err
	}
	p, err := r.Parameters("consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	result, err := read(ctx, &fsmpb.Query{
		Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.Queue}},
	})
	if err != nil {
		return nil, err
	}
	warnOfSettings(r, result.GetQueue())
	return h.detailsOf(result.GetQueue(), h.Node.Cluster().Paused), nil
}

// List is the response to GET /v1/queues.
type List struct {
	Queues []any `json:"queues"` // View, or Details with ?details=true
}

// ListQueues answers GET /v1/queues.
func (h *Handlers) ListQueues(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r, "prefix", "tag", "dead_letter_queue", "details", "temporary")
	if err != nil {
		return nil, err
	}
	filter, err := queueFilter(p)
	if err != nil {
		return nil, err
	}
	queues, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.QueueInfo, bool, error) {
		page := proto.CloneOf(filter)
		page.After, page.Limit = after, limit
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: page}})
		return result.GetQueues().GetQueues(), result.GetQueues().GetMore(), err
	}, (*fsmpb.QueueInfo).GetName)
	if err != nil {
		return nil, err
	}
	out := List{Queues: make([]any, len(queues))}
	clusterPaused := filter.Details && h.Node.Cluster().Paused
	for i, q := range queues {
		if out.Queues[i] = viewOf(q); filter.Details {
			out.Queues[i] = h.detailsOf(q, clusterPaused)
		}
	}
	return api.PageOf(r, p, out, next), nil
}

// queueFilter returns the query for the queues that a request selects.
func queueFilter(p api.Parameters) (*fsmpb.ListQueues, error) {
	q := &fsmpb.ListQueues{Prefix: p.Get("prefix"), DeadLetterQueue: p.Get("dead_letter_queue"), Details: p.Get("details") == "true"}
	if q.Prefix != "" && !decode.IsQueueName(q.Prefix) {
		return nil, apierror.Invalid("prefix", "be the start of a queue name, %s", decode.QueueNameRule)
	}
	if p.Has("dead_letter_queue") && !decode.IsQueueName(q.DeadLetterQueue) {
		return nil, apierror.Invalid("dead_letter_queue", "be the name of a queue, %s", decode.QueueNameRule)
	}
	if p.Has("details") && !q.Details && p.Get("details") != "false" {
		return nil, apierror.Invalid("details", "be true or false")
	}
	if q.WithTemporary = p.Get("temporary") == "true"; p.Has("temporary") && !q.WithTemporary && p.Get("temporary") != "false" {
		return nil, apierror.Invalid("temporary", "be true or false")
	}
	if p.Has("tag") {
		name, value, _ := strings.Cut(p.Get("tag"), "=")
		if !isTagName(name) || !isTagValue(value) {
			return nil, apierror.Invalid("tag", "be a tag such as team=payments, or only its name")
		}
		q.Tag = &fsmpb.Tag{Name: name, Value: value}
	}
	return q, nil
}

// UpdateQueue changes only the settings in the request.
func (h *Handlers) UpdateQueue(ctx context.Context, r *api.Request) (any, error) {
	var in Change
	if err := r.Decode(in.Object().Target()); err != nil {
		return nil, err
	}
	update, err := in.update()
	if err != nil {
		return nil, err
	}
	if err := api.CheckQueueInPath(r); err != nil {
		return nil, err
	}
	update.Name = r.Queue
	allowed, err := in.deleteUpTo.Between("delete_up_to", 0, 1e12, 0)
	if err != nil {
		return nil, err
	}
	if err := h.checkUpdate(ctx, r, update, allowed); err != nil {
		return nil, err
	}
	var oldLimiter string
	if in.limitedBy != nil {
		oldLimiter = readQueue(ctx, r, r.Queue).GetSettings().GetLimitedBy()
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
	if err == nil && oldLimiter != "" && oldLimiter != *in.limitedBy {
		warnOfLeaving(ctx, r, oldLimiter)
	}
	q := result.GetQueue()
	warnOfSettings(r, q)
	view := viewOf(q)
	if update.IfVersion != "" { // other responses have only the fields of the original API
		view.Version = versions.OfQueue(q.GetSettings(), q.GetTopics())
	}
	return view, err
}

// DeleteQueue answers DELETE /v1/queues/{name}.
func (h *Handlers) DeleteQueue(ctx context.Context, r *api.Request) (any, error) {
	return nil, h.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.Queue})
}

// DeleteEmptyQueue answers DELETE /v1/queues/{name}/if-empty.
func (h *Handlers) DeleteEmptyQueue(ctx context.Context, r *api.Request) (any, error) {
	return nil, h.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.Queue, IfEmpty: true})
}

// DeleteUnusedQueue answers DELETE /v1/queues/{name}/if-unused.
func (h *Handlers) DeleteUnusedQueue(ctx context.Context, r *api.Request) (any, error) {
	return nil, h.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.Queue, IfUnused: true})
}

func (h *Handlers) proposeDeletion(ctx context.Context, r *api.Request, c *fsmpb.DeleteQueue) (err error) {
	isOriginalAPI := !c.IfEmpty && !c.IfUnused
	if c.CheckedMs, err = h.checkPurge(ctx, r, isOriginalAPI); err != nil {
		return err
	}
	_, err = r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: c}})
	return err
}

// PurgeQueue answers POST /v1/queues/{name}/purge.
func (h *Handlers) PurgeQueue(ctx context.Context, r *api.Request) (any, error) {
	checkedMS, err := h.checkPurge(ctx, r, false)
	if err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: r.Queue, CheckedMs: checkedMS}},
	})
	if err != nil {
		return nil, err
	}
	return viewOf(result.GetQueue()), nil
}
