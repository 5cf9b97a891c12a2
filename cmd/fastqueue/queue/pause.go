package queue

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func hasJobPause(q *client.QueueDetails) bool { return q.Pause != nil || q.PausedGroups > 0 }

// resume ends all pauses of a queue.
func resume(ctx context.Context, api *client.Client, name string) error {
	_, err := api.UpdateQueue(ctx, name, client.QueueUpdate{Paused: new(false), LiftPauses: new(true)})
	return err
}

func shownPause(p *client.JobPause) string {
	if p == nil {
		return "-"
	}
	return "until " + cli.ShownTime(&p.Until) + " by job " + p.Job
}
