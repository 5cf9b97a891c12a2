package queue

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// GroupView is the JSON of a group of messages.
type GroupView struct {
	Name   string `json:"name"` // empty: the messages without a group
	Ready  uint64 `json:"ready"`
	Leased uint64 `json:"leased"`
	Oldest int64  `json:"oldest_message_age"` // seconds; 0 if no message is ready

	LimitedUntil *wire.Timestamp `json:"limited_until,omitempty"` // when its rate allows another delivery
	Pause        *wire.JobPause  `json:"pause,omitempty"`
}

// GroupList is the response to GET /v1/queues/{name}/groups.
type GroupList struct {
	Groups []GroupView `json:"groups"`
}

// ListGroups answers GET /v1/queues/{name}/groups.
func (h *Handlers) ListGroups(ctx context.Context, r *api.Request) (any, error) {
	if err := api.CheckQueueInPath(r); err != nil {
		return nil, err
	}
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	groups, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.GroupInfo, bool, error) {
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListGroups{ListGroups: &fsmpb.ListGroups{Queue: r.Queue, After: after, Limit: limit}}})
		return result.GetGroups().GetGroups(), result.GetGroups().GetMore(), err
	}, (*fsmpb.GroupInfo).GetName)
	if err != nil {
		return nil, err
	}
	out := GroupList{Groups: make([]GroupView, len(groups))}
	for i, g := range groups {
		out.Groups[i] = GroupView{Name: g.GetName(), Ready: g.GetReady(), Leased: g.GetLeased(), LimitedUntil: wire.TimestampOrNull(g.GetLimitedUntilMs())}
		out.Groups[i].Pause = wire.JobPauseOf(g.GetPause())
		if g.GetOldestMs() > 0 {
			out.Groups[i].Oldest = h.ageOf(g.GetOldestMs())
		}
	}
	return api.PageOf(r, p, out, next), nil
}
