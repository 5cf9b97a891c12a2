package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// groupView is the JSON of a group of messages.
type groupView struct {
	Name   string `json:"name"` // empty: the messages without a group
	Ready  uint64 `json:"ready"`
	Leased uint64 `json:"leased"`
	Oldest int64  `json:"oldest_message_age"` // seconds; 0 if no message is ready

	LimitedUntil *wire.Timestamp `json:"limited_until,omitempty"` // when its rate allows another delivery
	Pause        *wire.JobPause  `json:"pause,omitempty"`
}

// groupList is the response to GET /v1/queues/{name}/groups.
type groupList struct {
	Groups []groupView `json:"groups"`
}

func (s *Server) listGroups(ctx context.Context, r *request) (any, error) {
	if err := checkQueueInPath(r); err != nil {
		return nil, err
	}
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	groups, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.GroupInfo, bool, error) {
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListGroups{ListGroups: &fsmpb.ListGroups{Queue: r.queue, After: after, Limit: limit}}})
		return result.GetGroups().GetGroups(), result.GetGroups().GetMore(), err
	}, (*fsmpb.GroupInfo).GetName)
	if err != nil {
		return nil, err
	}
	out := groupList{Groups: make([]groupView, len(groups))}
	for i, g := range groups {
		out.Groups[i] = groupView{Name: g.GetName(), Ready: g.GetReady(), Leased: g.GetLeased(), LimitedUntil: wire.TimestampOrNull(g.GetLimitedUntilMs())}
		out.Groups[i].Pause = wire.JobPauseOf(g.GetPause())
		if g.GetOldestMs() > 0 {
			out.Groups[i].Oldest = s.ageOf(g.GetOldestMs())
		}
	}
	return pageOf(r, p, out, next), nil
}
