package client

import (
	"context"
	"iter"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Group has the numbers of the messages in a queue that have the same Message.Group.
type Group struct {
	Name             string `json:"name"` // empty: the messages without a group
	Ready            int64  `json:"ready"`
	Leased           int64  `json:"leased"`
	OldestMessageAge int64  `json:"oldest_message_age"` // seconds since the oldest ready message was first ready, or 0

	// LimitedUntil is when MaxPerPeriodPerGroup allows the next delivery. nil means that the rate allows one now.
	LimitedUntil *time.Time `json:"limited_until,omitempty"`
	// Pause is nil unless a job has paused the group.
	Pause *JobPause `json:"pause,omitzero"`
}

// JobPause is a pause that a job has asked for. QueueUpdate.LiftPauses ends it early.
type JobPause struct {
	Until time.Time `json:"until"`
	Job   string    `json:"job"` // the ID of the job, which may have finished since
}

// Groups returns the groups of a queue that have ready or leased messages. It ends after an error.
func (c *Client) Groups(ctx context.Context, queue string) iter.Seq2[Group, error] {
	return apicall.Pages(ctx, sender{c}, queuePath(queue)+"/groups", nil, func(p *struct {
		Groups []Group `json:"groups"`
	}) []Group {
		return p.Groups
	}, func(g Group) string { return g.Name })
}
