package httpd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// readQueue returns nil if the read fails, such as for a queue that the caller may not see.
func (r *request) readQueue(ctx context.Context, name string) *fsmpb.QueueInfo {
	result, _ := r.caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: name}}})
	return result.GetQueue()
}

// warnOfLeaving adds a warning after a queue has left a limiter, if that splits a limit or drops a
// pause. A caller who may not see the limiter always gets the same warning, which reveals nothing.
func (r *request) warnOfLeaving(ctx context.Context, name string) {
	limiter := r.readQueue(ctx, name)
	var facts []string
	if limiter.GetSettings().GetPaused() != 0 || limiter.GetPause() != nil {
		facts = append(facts, "is paused")
	}
	if n := limiter.GetNeededBy().GetMembers(); n > 0 {
		facts = append(facts, fmt.Sprintf("still has other members (%d)", n))
	}
	switch left := " The queue has left the limiter " + name; {
	case limiter == nil:
		r.warning += left + ", whose limits and pauses no longer apply to it."
	case len(facts) > 0:
		r.warning += left + ", which " + strings.Join(facts, " and ") + ". Its limits and pauses no longer apply to this queue. " +
			"To rename a limiter, move all its members, and pause the new one if the old one is paused."
	}
}

// limiterView is the JSON of the state of a limiter, in its own details and in those of its members.
type limiterView struct {
	Leased        uint64              `json:"leased"`
	Ready         uint64              `json:"ready"`
	Limit         string              `json:"limit,omitempty"`
	Until         *wire.Timestamp     `json:"until,omitempty"`
	WaitingGroups uint64              `json:"waiting_groups,omitzero"`
	Members       []limiterMemberView `json:"members,omitempty"`
}

type limiterMemberView struct {
	Queue         string `json:"queue"`
	Leased        uint64 `json:"leased"`
	Ready         uint64 `json:"ready"`
	Limit         string `json:"limit,omitempty"`
	WaitingGroups uint64 `json:"waiting_groups,omitzero"`
}

func viewOfLimiter(l *fsmpb.LimiterInfo) limiterView {
	view := limiterView{
		Leased: l.Leased, Ready: l.Ready, WaitingGroups: l.WaitingGroups,
		Limit: l.Limit, Until: wire.TimestampOrNull(l.UntilMs),
	}
	for _, m := range l.Members {
		view.Members = append(view.Members, limiterMemberView{m.Queue, m.Leased, m.Ready, m.Limit, m.WaitingGroups})
	}
	return view
}

// aboutLimiter returns the sentence for a job that waits for the limiter of its queue. It has no
// values of the limits, because the caller may lack the permission to see the limiter.
func aboutLimiter(r *fsmpb.WaitReason, group string, left time.Duration) string {
	limiter := "limiter " + r.Queue.GetSettings().GetLimitedBy()
	switch r.Limit {
	case fsm.BlockedByQueuePause:
		return fmt.Sprintf("The %s is paused until somebody resumes it.", limiter)
	case fsm.BlockedByJobPause:
		return fmt.Sprintf("A job has paused the %s for another %s.", limiter, left)
	case fsm.BlockedByLeases:
		return fmt.Sprintf("The queues of the %s have together reached its max_leased.", limiter)
	case fsm.BlockedByRate:
		return fmt.Sprintf("The %s has used up its rate, and continues in %s.", limiter, left)
	case fsm.BlockedByGroupPause:
		return fmt.Sprintf("A job has paused the group %q in the %s for another %s.", group, limiter, left)
	case fsm.BlockedByGroupLeases:
		return fmt.Sprintf("Its group %q has reached max_leased_per_group of the %s.", group, limiter)
	case fsm.BlockedByGroupRate:
		return fmt.Sprintf("Its group %q has used up its rate in the %s, and continues in %s.", group, limiter, left)
	case fsm.BlockedByTurn:
		return fmt.Sprintf("The queues of the %s take turns, and another queue comes first.", limiter)
	}
	return fmt.Sprintf("It waits for the %s.", limiter)
}
