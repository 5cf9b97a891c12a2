package client_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestLogHandlerNamesTheJob(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		log := slog.New(client.LogHandler(slog.NewTextHandler(s.logLines, nil))).With("own", 1)
		s.id = checked(s.c.Send(s.Context(), s.queue, client.Message{Body: "1", Group: "ada"})).MessageID
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if d.ReceiveCount() == 1 {
				return errOutage
			}
			return d.Do(ctx, "x", func(ctx context.Context) error {
				log.InfoContext(ctx, "inside")
				return nil
			}, client.Timeout(time.Minute))
		})
		s.ends(client.Done, "")
		log.Info("outside")
		wantEqual(s, "inside", s.logged("own=1 job_id="+s.id+" job_queue="+s.queue+" job_attempt=2 job_group=ada"), 1)
		wantEqual(s, "outside", s.logged("msg=outside own=1\n"), 1)
	})
}

func TestMiddlewareThatSwallowsARetry(t *testing.T) {
	limited := client.PauseQueue(time.Hour, errOutage)
	swallow := func(ctx context.Context, _ string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		_ = next(ctx, d)
		return nil
	}
	inStep := func(ctx context.Context, d client.Delivery) error {
		return d.Do(ctx, "ask", func(context.Context) error { return limited })
	}
	for name, c := range map[string]struct {
		job      handler
		attempts int
		state    client.State
	}{
		"last attempt": {failsWith(limited), 1, client.Done},
		"give up":      {failsWith(client.GiveUp(limited)), 2, client.Done},
		"step":         {inStep, 2, client.Delayed},
	} {
		t.Run(name, func(t *testing.T) {
			onBothProtocols(t, client.QueueSettings{MaxAttempts: int64(c.attempts)}, func(s *stepScene) {
				stop := s.work(s.queue, client.WorkerOptions{Middleware: swallow}, c.job)
				s.reaches(c.state)
				stop()
				wantEqual(s, "blames the middleware", strings.Contains(fmt.Sprint(s.job().Failures), "swallowed_retry"), false)
				wantEqual(s, "paused", s.isPaused(), true)
			})
		})
	}
}
