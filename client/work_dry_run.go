package client

import (
	"context"
	"fmt"

	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

func init() {
	dryrun.Run = func(ctx context.Context, delivery, job any) dryrun.Outcome {
		return dryRun(ctx, delivery.(Delivery), job.(func(context.Context, Delivery) error))
	}
}

// dryRun runs a job without a worker.
func dryRun(ctx context.Context, d Delivery, run func(context.Context, Delivery) error) dryrun.Outcome {
	j, progress := &job{}, new([]string)
	j.Delivery, j.made.history = d, progress
	j.output = &j.made
	err := withoutPanic(run)(ctx, j.Delivery)
	followUps, result, unfit := j.final()
	if err == nil {
		err = unfit
	}
	if err == nil {
		err = checkFollowUps(followUps)
	}
	j.made.mu.Lock()
	defer j.made.mu.Unlock()
	if err != nil {
		return dryrun.Outcome{Err: err, Return: returnAfter(err), Progress: *progress}
	}
	return dryrun.Outcome{Result: result, Progress: *progress, FollowUps: followUps}
}

// checkFollowUps finds some of the follow-up messages that every cluster rejects.
func checkFollowUps(followUps []FollowUp) error {
	if len(followUps) > MaxFanOut {
		return GiveUp(fmt.Errorf("too many follow-up messages: the job has %d, and the limit is %d", len(followUps), MaxFanOut))
	}
	if _, err := (entry{}).withFollowUps(followUps); err != nil {
		return GiveUp(fmt.Errorf("follow-up message to %s rejected: %w", targets(followUps), err))
	}
	return nil
}
