package queue

import (
	"context"
	"fmt"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// readQueue returns nil if the read fails, such as for a queue that the caller may not see.
func readQueue(ctx context.Context, r *api.Request, name string) *fsmpb.QueueInfo {
	result, _ := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
	return result.GetQueue()
}

// warnOfLeaving adds a warning after a queue has left a limiter, if that splits a limit or drops a
// pause. A caller who may not see the limiter always gets the same warning, which reveals nothing.
func warnOfLeaving(ctx context.Context, r *api.Request, name string) {
	limiter := readQueue(ctx, r, name)
	var facts []string
	if limiter.GetSettings().GetPaused() != 0 || limiter.GetPause() != nil {
		facts = append(facts, "is paused")
	}
	if n := limiter.GetNeededBy().GetMembers(); n > 0 {
		facts = append(facts, fmt.Sprintf("still has other members (%d)", n))
	}
	switch left := " The queue has left the limiter " + name; {
	case limiter == nil:
		r.Warning += left + ", whose limits and pauses no longer apply to it."
	case len(facts) > 0:
		r.Warning += left + ", which " + strings.Join(facts, " and ") + ". Its limits and pauses no longer apply to this queue. " +
			"To rename a limiter, move all its members, and pause the new one if the old one is paused."
	}
}

// LimiterView is the JSON of the state of a limiter, in its own details and in those of its members.
type LimiterView struct {
	Leased        uint64              `json:"leased"`
	Ready         uint64              `json:"ready"`
	Limit         string              `json:"limit,omitempty"`
	Until         *wire.Timestamp     `json:"until,omitempty"`
	WaitingGroups uint64              `json:"waiting_groups,omitzero"`
	Members       []LimiterMemberView `json:"members,omitempty"`
}

// LimiterMemberView is the JSON of a queue in the state of its limiter.
type LimiterMemberView struct {
	Queue         string `json:"queue"`
	Leased        uint64 `json:"leased"`
	Ready         uint64 `json:"ready"`
	Limit         string `json:"limit,omitempty"`
	WaitingGroups uint64 `json:"waiting_groups,omitzero"`
}

func viewOfLimiter(l *fsmpb.LimiterInfo) LimiterView {
	view := LimiterView{
		Leased: l.Leased, Ready: l.Ready, WaitingGroups: l.WaitingGroups,
		Limit: l.Limit, Until: wire.TimestampOrNull(l.UntilMs),
	}
	for _, m := range l.Members {
		view.Members = append(view.Members, LimiterMemberView{m.Queue, m.Leased, m.Ready, m.Limit, m.WaitingGroups})
	}
	return view
}
