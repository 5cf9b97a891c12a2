package job

import (
	"context"
	"slices"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// NewSet is the JSON of POST /v1/sets.
type NewSet struct {
	Name    string              `json:"name"`
	Queue   string              `json:"queue"`
	Message *wire.MessageFields `json:"message"`
}

// command validates the request.
func (in *NewSet) command() (c *fsmpb.CreateSet, err error) {
	c, m := &fsmpb.CreateSet{Name: in.Name, Queue: in.Queue}, in.Message
	switch {
	case !decode.IsQueueName(in.Name):
		return nil, apierror.Invalid("name", "be %s", decode.QueueNameRule)
	case !decode.IsQueueName(in.Queue):
		return nil, apierror.Invalid("queue", "be the name of a queue, %s. It gets the message of the set, and its right send allows using the set", decode.QueueNameRule)
	case m == nil:
		return c, nil
	case m.Size() > limits.MaxSetBytes:
		return nil, apierror.Invalid("message", "have at most %d bytes of MessageBody and MessageAttributes; this one has %d", limits.MaxSetBytes, m.Size())
	case m.Key != nil:
		return nil, apierror.Invalid("message.MessageDeduplicationId", "not be given, because a set sends its message exactly once")
	case m.IfExists != nil:
		return nil, apierror.Invalid("message.IfExists", "not be given, because a set sends its message exactly once")
	case len(m.Attributes) == limits.MaxAttributes || slices.ContainsFunc(m.Attributes, func(a *fsmpb.Attribute) bool { return a.Name == fsm.SetAttribute }):
		return nil, apierror.Invalid("message.MessageAttributes", "have at most %d attributes and not %s, in which the set sends its counts", limits.MaxAttributes-1, fsm.SetAttribute)
	}
	c.Message, err = m.Encode("message.")
	return c, err
}

// SetView is the JSON of a set.
type SetView struct {
	ID        string          `json:"id"` // differs from that of an earlier set with the same name
	Name      string          `json:"name"`
	Queue     string          `json:"queue"`
	Status    string          `json:"status"` // open, sealed, ended or expired
	Sealed    bool            `json:"sealed"`
	Total     uint64          `json:"total"`
	Open      uint64          `json:"open"`
	Done      uint64          `json:"done"`
	Dead      uint64          `json:"dead"`
	Cancelled uint64          `json:"cancelled"`
	Expired   uint64          `json:"expired"`
	Sends     bool            `json:"has_message"`
	MessageID string          `json:"message_id,omitempty"` // of the message that it has sent
	Error     string          `json:"error,omitempty"`      // why it cannot send its message
	Created   wire.Timestamp  `json:"created"`
	CreatedBy string          `json:"created_by"`
	Ended     *wire.Timestamp `json:"ended"`           // null: it has not ended
	Tasks     []string        `json:"tasks,omitempty"` // that cancel its members
}

func viewOfSet(t *fsmpb.Set) SetView {
	out := SetView{
		Name: t.GetName(), Queue: t.GetQueue(), Status: "open", Sealed: t.GetSealedMs() != 0, Total: t.GetTotal(), Open: query.OpenMembers(t),
		Done: t.GetDone(), Dead: t.GetDead(), Cancelled: t.GetCancelled(), Expired: t.GetExpired(), Sends: t.GetHasMessage(),
		Created: wire.TimestampOf(t.GetCreatedMs()), CreatedBy: t.GetCreatedBy(), Ended: wire.TimestampOrNull(t.GetEndedMs()),
		ID: api.FormatID(t.GetId()),
	}
	switch {
	case out.Ended != nil && out.Sealed:
		out.Status = "ended"
	case out.Ended != nil:
		out.Status = "expired"
	case out.Sealed:
		out.Status = "sealed"
	}
	if t.GetMessage() != 0 {
		out.MessageID = jobid.Format(t.GetMessage())
	}
	for _, id := range t.GetTasks() {
		out.Tasks = append(out.Tasks, api.FormatID(id))
	}
	_, out.Error = apierror.ExplainRejection(errcode.Of(t.GetError()))
	return out
}

// changeSet proposes a command and responds with its set.
func changeSet(ctx context.Context, r *api.Request, c *fsmpb.Command) (any, error) {
	result, err := r.Caller.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return viewOfSet(result.GetSet()), nil
}

// CreateSet answers POST /v1/sets.
func (h *Handlers) CreateSet(ctx context.Context, r *api.Request) (any, error) {
	var in NewSet
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	create, err := in.command()
	if err != nil {
		return nil, err
	}
	return changeSet(ctx, r, &fsmpb.Command{Op: &fsmpb.Command_CreateSet{CreateSet: create}})
}

// setInPath returns the name in the path. An invalid one belongs to no set.
func setInPath(r *api.Request) (string, error) {
	if name := r.Param("name"); decode.IsQueueName(name) {
		return name, nil
	}
	return "", &errcode.Error{Code: errcode.SetNotFound}
}

// SealSet answers POST /v1/sets/{name}/seal.
func (h *Handlers) SealSet(ctx context.Context, r *api.Request) (any, error) {
	name, err := setInPath(r)
	if err != nil {
		return nil, err
	}
	return changeSet(ctx, r, &fsmpb.Command{Op: &fsmpb.Command_SealSet{SealSet: &fsmpb.SealSet{Name: name}}})
}

// DeleteSet answers DELETE /v1/sets/{name}.
func (h *Handlers) DeleteSet(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("cancel")
	if err != nil {
		return nil, err
	}
	cancel := p.Get("cancel") == "true"
	if p.Has("cancel") && !cancel && p.Get("cancel") != "false" {
		return nil, apierror.Invalid("cancel", "be true or false")
	}
	if err := decode.Optional(r.Body, &struct{}{}); err != nil { // cancel in the body must not be lost
		return nil, err
	}
	name, err := setInPath(r)
	if err != nil {
		return nil, err
	}
	return changeSet(ctx, r, &fsmpb.Command{Op: &fsmpb.Command_DeleteSet{DeleteSet: &fsmpb.DeleteSet{Name: name, Cancel: cancel}}})
}

// GetSet answers GET /v1/sets/{name}.
func (h *Handlers) GetSet(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("consistency", "wait")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	query := &fsmpb.Query{}
	if p.Has("wait") {
		seconds, err := strconv.ParseUint(p.Get("wait"), 10, 8)
		if most := uint64(limits.MaxWait.Seconds()); err != nil || seconds > most || p.Get("consistency") == api.Stale {
			return nil, apierror.Invalid("wait", "be a whole number of seconds from 0 to %d, and not be given with consistency=stale", most)
		}
		ctx, query.WaitMs = r.Ctx, int64(seconds)*1000
		read = func(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
			return readWaiting(ctx, &r.Caller, q)
		}
	}
	name, err := setInPath(r)
	if err != nil {
		return nil, err
	}
	query.Op = &fsmpb.Query_GetSet{GetSet: &fsmpb.GetSet{Name: name}}
	result, err := read(ctx, query)
	if err != nil {
		return nil, err
	}
	return viewOfSet(result.GetSet()), nil
}

// SetList is the response to GET /v1/sets.
type SetList struct {
	Sets []SetView `json:"sets"`
}

// ListSets answers GET /v1/sets.
func (h *Handlers) ListSets(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	sets, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.Set, bool, error) {
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListSets{ListSets: &fsmpb.ListSets{After: after, Limit: limit}}})
		return result.GetSets().GetSets(), result.GetSets().GetMore(), err
	}, (*fsmpb.Set).GetName)
	if err != nil {
		return nil, err
	}
	out := SetList{Sets: make([]SetView, len(sets))}
	for i, one := range sets {
		out.Sets[i] = viewOfSet(one)
	}
	return api.PageOf(r, p, out, next), nil
}
