package clienttest

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/dryrun"
)

// Attempt is how one run of a job has ended.
type Attempt struct {
	Err        error             // nil: the job is done. A panic is a *client.PanicError
	Dead       bool              // the job has given up, or has failed in its last attempt
	RetryAfter *time.Duration    // the wait that the job has chosen with client.RetryAfter; nil: none
	Result     string            // only if the job is done
	Progress   []string          // all that it has reported
	FollowUps  []client.FollowUp // only if the job is done
}

// Run runs a job once, without a node. Usually d needs only a Body, but LastAttempt, Failures and SystemAttributes
// have their effect. The job counts as kept, so it has a result.
//
// Run does not know your queues. Use Start to see whether the cluster accepts the follow-up jobs.
func Run(ctx context.Context, d client.Delivery, job func(context.Context, client.Delivery) error) Attempt {
	system := map[string]string{"ApproximateReceiveCount": "1", "KeepSeconds": "3600"}
	maps.Copy(system, d.SystemAttributes)
	d.SystemAttributes, d.MessageID = system, cmp.Or(d.MessageID, "00000000-0000-0000-0000-000000000001")
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o := dryrun.Run(ctx, d, job)
	returned, _ := o.Return.(client.ReturnOptions)
	followUps, _ := o.FollowUps.([]client.FollowUp)
	return Attempt{
		Err: o.Err, Dead: returned.Dead || d.LastAttempt && returned.Error != "", RetryAfter: returned.Delay,
		Result: o.Result, Progress: o.Progress, FollowUps: followUps,
	}
}
