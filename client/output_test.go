package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestOutputIsFollowedWhileTheJobRuns(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 2}, func(s *stepScene) {
		wasRead := make(chan struct{})
		s.work(s.queue, client.WorkerOptions{VisibilityTimeout: time.Hour}, func(ctx context.Context, d client.Delivery) error {
			if d.LastAttempt {
				fmt.Fprint(d.Output(), "green")
				return nil
			}
			fmt.Fprint(d.Output(), "live")
			select {
			case <-wasRead:
			case <-ctx.Done():
			}
			fmt.Fprint(d.Output(), "red")
			return errors.New("red")
		})
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		var first client.OutputChunk
		for chunk, err := range s.c.Output(ctx, s.queue, client.ByID(s.id), 0) {
			first = checked(chunk, err)
			break
		}
		wantEqual(s, "the first chunk", first.Text, "live")
		close(wasRead)
		rest := ""
		for chunk, err := range s.c.Output(ctx, s.queue, client.ByID(s.id), first.End) {
			rest += fmt.Sprintf("%d:%s ", checked(chunk, err).Attempt, chunk.Text)
		}
		wantEqual(s, "the other chunks", rest, "1:red 2:green ")
	})
}

func TestOutputEndsWithAnError(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		errorOf := func(ctx context.Context, m client.Ref) (last error) {
			for _, err := range s.c.Output(ctx, s.queue, m, 0) {
				last = err
			}
			return last
		}
		ctx, cancel := context.WithTimeout(s.Context(), 100*time.Millisecond)
		defer cancel()
		wantEqual(s, "the error of a job that never runs", errorOf(ctx, client.ByID(s.id)), context.DeadlineExceeded)
		if e, ok := errors.AsType[*client.Error](errorOf(s.Context(), client.ByKey("unknown"))); !ok || e.Code != client.CodeMessageNotFound {
			s.Errorf("an unknown job has the error %v", e)
		}
	})
}
