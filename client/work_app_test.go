package client

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

func TestLongRunOfAppWarnsOnce(t *testing.T) {
	for queueOfApp, want := range map[string]int{"q": 1, "other": 0} {
		lines := recordLog(t)
		synctest.Test(t, func(t *testing.T) {
			q := &fakeQueue{}
			q.add("9m")
			q.add("25m")
			job := func(_ context.Context, d Delivery) error {
				duration, err := time.ParseDuration(d.MessageID)
				time.Sleep(duration)
				return err
			}
			ctx := context.WithValue(t.Context(), apphook.Queues{}, []string{queueOfApp})
			if err := fakeClient(t, q).Work(ctx, "q", WorkerOptions{Limit: 2}, job); err != nil {
				t.Error(err)
			}
		})
		if strings.Count(lines.String(), "ten minutes") != want {
			t.Errorf("an App with the queue %s logs %q, want %d warnings", queueOfApp, lines, want)
		}
	}
}
