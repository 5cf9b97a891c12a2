package httpd

import (
	"context"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// queueView is the JSON of a queue.
type queueView struct {
	Name              string `json:"name"`
	MessageCount      uint64 `json:"message_count"` // in all states
	MaxLength         uint64 `json:"max_length"`
	VisibilityTimeout uint32 `json:"visibility_timeout"` // seconds
}

func viewOf(q *fsmpb.QueueInfo) queueView {
	return queueView{
		Name:              q.GetName(),
		MessageCount:      q.GetReady() + q.GetLeased() + q.GetDelayed() + q.GetDead(),
		MaxLength:         q.GetSettings().GetMaxLength(),
		VisibilityTimeout: q.GetSettings().GetVisibilityTimeoutS(),
	}
}

func (s *Server) createQueue(ctx context.Context, r *request) (any, error) {
	var in newQueue
	if err := r.decode(in.object().target()); err != nil {
		return nil, err
	}
	settings, err := in.settings()
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: in.name, Settings: settings}},
	})
	r.warnOfSettings(result.GetQueue())
	return viewOf(result.GetQueue()), err
}

// queueDetails is the response to GET /v1/queues/{name}.
type queueDetails struct {
	info   *fsmpb.QueueInfo
	oldest int64 // age in seconds; 0 if no message is ready
	demand uint64
}

func (d queueDetails) object() object {
	q := d.info
	o := slices.Concat(object{{"name", q.GetName()}, {"message_count", viewOf(q).MessageCount}}, viewOfSettings(q.GetSettings()), object{
		{"ready", q.GetReady()}, {"leased", q.GetLeased()}, {"delayed", q.GetDelayed()}, {"dead", q.GetDead()}, {"finished", q.GetFinished()},
		{"waiting", q.GetWaiting()}, {"oldest_message_age", d.oldest}, {"created", wire.TimestampOf(q.GetCreatedMs())}, {"modified", wire.TimestampOf(q.GetModifiedMs())},
	})
	o = append(o, member{"bytes", q.GetOpenBytes() + q.GetFinishedBytes()}, member{"finished_bytes", q.GetFinishedBytes()})
	o = append(o, member{"stalled", q.GetStalled()}, member{"held_back", q.GetHeldBack()}, member{"demand", d.demand})
	o = append(o, member{"schedules", q.GetSchedules()})
	if q.GetKeyless() {
		o = append(o, member{"keyless", true})
	}
	if q.GetSelfRegistered() {
		o = append(o, member{"self_registered", true})
	}
	if err := fsm.RefusalToAdopt(q); err != nil {
		_, text := apierror.ExplainRejection(err)
		o = append(o, member{"refusal", text})
	}
	if b := q.GetBlockedBy(); b != nil {
		o = append(o, member{"blocked_by", object{{"queue", b.Queue}, {"limit", b.Limit}, {"quota", b.Quota}}})
	}
	if h := q.GetHung(); h != nil {
		o = append(o, member{"hung", h.Count}, member{"hung_since", wire.TimestampOf(h.SinceMs)})
	}
	if q.GetFailingSinceMs() != 0 {
		o = append(o, member{"failing_since", wire.TimestampOf(q.FailingSinceMs)})
	}
	if q.GetPause() != nil {
		o = append(o, member{"pause", wire.JobPauseOf(q.Pause)})
	}
	if q.GetPausedGroups() > 0 {
		o = append(o, member{"paused_groups", q.PausedGroups})
	}
	if n := q.GetNeededBy(); n != nil {
		o = append(o, member{"needed_by", object{
			{"queues", n.Queues}, {"schedules", n.Schedules}, {"sets", n.Sets}, {"tasks", n.Tasks},
			{"subscribers", n.Subscribers}, {"members", n.Members},
		}})
	}
	if q.GetPendingNotices()+q.GetDroppedNotices() > 0 {
		o = append(o, member{"pending_notices", q.PendingNotices}, member{"dropped_notices", q.DroppedNotices})
	}
	o = append(o, viewOfTopics(q)...)
	if q.GetLimiter() != nil {
		o = append(o, member{"limiter_state", viewOfLimiter(q.Limiter)})
	}
	if q.LongPolls != nil { // only the leader knows it
		o = append(o, member{"long_polls", q.GetLongPolls()})
	}
	return o
}

// MarshalJSONTo implements json.MarshalerTo.
func (d queueDetails) MarshalJSONTo(e *jsontext.Encoder) error { return d.object().MarshalJSONTo(e) }

func (s *Server) detailsOf(q *fsmpb.QueueInfo, clusterPaused bool) queueDetails {
	d := queueDetails{info: q, demand: fsm.Demand(q, clusterPaused)}
	if q.GetOldestMs() > 0 {
		d.oldest = s.ageOf(q.GetOldestMs())
	}
	return d
}

// ageOf returns the seconds since a time of the cluster's clock.
func (s *Server) ageOf(ms int64) int64 {
	return int64(max(0, s.node.Now().Sub(time.UnixMilli(ms)).Seconds()))
}

func (s *Server) getQueue(ctx context.Context, r *request) (any, error) {
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	p, err := r.parameters("consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.reader(p)
	if err != nil {
		return nil, err
	}
	result, err := read(ctx, &fsmpb.Query{
		Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.queue}},
	})
	if err != nil {
		return nil, err
	}
	r.warnOfSettings(result.GetQueue())
	return s.detailsOf(result.GetQueue(), s.node.Cluster().Paused), nil
}

// queueList is the response to GET /v1/queues.
type queueList struct {
	Queues []any `json:"queues"` // queueView, or queueDetails with ?details=true
}

func (s *Server) listQueues(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r, "prefix", "tag", "dead_letter_queue", "details", "temporary")
	if err != nil {
		return nil, err
	}
	filter, err := queueFilter(p)
	if err != nil {
		return nil, err
	}
	queues, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.QueueInfo, bool, error) {
		page := proto.CloneOf(filter)
		page.After, page.Limit = after, limit
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQueues{ListQueues: page}})
		return result.GetQueues().GetQueues(), result.GetQueues().GetMore(), err
	}, (*fsmpb.QueueInfo).GetName)
	if err != nil {
		return nil, err
	}
	out := queueList{Queues: make([]any, len(queues))}
	clusterPaused := filter.Details && s.node.Cluster().Paused
	for i, q := range queues {
		if out.Queues[i] = viewOf(q); filter.Details {
			out.Queues[i] = s.detailsOf(q, clusterPaused)
		}
	}
	return pageOf(r, p, out, next), nil
}

// queueFilter returns the query for the queues that a request selects.
func queueFilter(p parameters) (*fsmpb.ListQueues, error) {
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

// updateQueue changes only the settings in the request.
func (s *Server) updateQueue(ctx context.Context, r *request) (any, error) {
	var in queueChange
	if err := r.decode(in.object().target()); err != nil {
		return nil, err
	}
	update, err := in.update()
	if err != nil {
		return nil, err
	}
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	update.Name = r.queue
	allowed, err := in.deleteUpTo.Between("delete_up_to", 0, 1e12, 0)
	if err != nil {
		return nil, err
	}
	if err := s.checkUpdate(ctx, r, update, allowed); err != nil {
		return nil, err
	}
	var oldLimiter string
	if in.limitedBy != nil {
		oldLimiter = r.readQueue(ctx, r.queue).GetSettings().GetLimitedBy()
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
	if err == nil && oldLimiter != "" && oldLimiter != *in.limitedBy {
		r.warnOfLeaving(ctx, oldLimiter)
	}
	r.warnOfSettings(result.GetQueue())
	return viewOf(result.GetQueue()), err
}

func (s *Server) deleteQueue(ctx context.Context, r *request) (any, error) {
	return nil, s.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.queue})
}

func (s *Server) deleteEmptyQueue(ctx context.Context, r *request) (any, error) {
	return nil, s.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.queue, IfEmpty: true})
}

func (s *Server) deleteUnusedQueue(ctx context.Context, r *request) (any, error) {
	return nil, s.proposeDeletion(ctx, r, &fsmpb.DeleteQueue{Name: r.queue, IfUnused: true})
}

func (s *Server) proposeDeletion(ctx context.Context, r *request, c *fsmpb.DeleteQueue) (err error) {
	isOriginalAPI := !c.IfEmpty && !c.IfUnused
	if c.CheckedMs, err = s.checkPurge(ctx, r, isOriginalAPI); err != nil {
		return err
	}
	_, err = r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteQueue{DeleteQueue: c}})
	return err
}

func (s *Server) purgeQueue(ctx context.Context, r *request) (any, error) {
	checkedMS, err := s.checkPurge(ctx, r, false)
	if err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: r.queue, CheckedMs: checkedMS}},
	})
	if err != nil {
		return nil, err
	}
	return viewOf(result.GetQueue()), nil
}
