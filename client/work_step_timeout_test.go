package client_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestStepTimeoutFailsEachTry(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		s.work(s.queue, client.WorkerOptions{}, func(job context.Context, d client.Delivery) error {
			return d.Do(job, "pay", func(ctx context.Context) error {
				<-ctx.Done()
				wantEqual(s, "cause", context.Cause(ctx), client.ErrStepTimeout)
				wantEqual(s, "context of the job", job.Err(), nil)
				return client.RetryAfter(time.Hour, nil)
			}, client.Timeout(time.Millisecond), client.Attempts(2))
		})
		s.ends(client.Dead, `step "pay" has failed: timeout:`)
		failures := s.job().Failures
		wantEqual(s, "tries", len(failures), 2)
		wantEqual(s, failures[0].Error, strings.HasPrefix(failures[0].Error, "timeout:"), true)
	})
}
