package queue

import (
	"context"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func hasJobPause(q *client.QueueDetails) bool { return q.Pause != nil || q.PausedGroups > 0 }

// resume ends all pauses of a queue. It sends LiftPauses only if needed, because of older clusters.
func resume(ctx context.Context, api *client.Client, name string) error {
	q, err := api.Queue(ctx, name)
	if err != nil && cli.ExitCode(err) != cli.ExitDenied { // the update names the missing permission
		return err
	}
	update := client.QueueUpdate{Paused: new(false)}
	if hasJobPause(&q) {
		update.LiftPauses = new(true)
	}
	_, err = api.UpdateQueue(ctx, name, update)
	return err
}

func shownPause(p *client.JobPause) string {
	if p == nil {
		return "-"
	}
	return "until " + cli.ShownTime(&p.Until) + " by job " + p.Job
}
