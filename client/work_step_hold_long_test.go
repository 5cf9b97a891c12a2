//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestEntriesSayWhenTheHandlerAskedForThem(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		others := s.create(client.QueueSettings{})
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			pause := func(context.Context) error { time.Sleep(time.Second); return nil }
			send := func(context.Context) error { d.Send(others, client.Message{Body: "1"}); return nil }
			err := errors.Join(d.Do(ctx, "pause", pause), d.Do(ctx, "send", send), d.Do(ctx, "ship", nothing, client.Commit()))
			if err == nil {
				_, err = client.Call[int](ctx, d, "call", others, client.Message{Body: "1"})
			}
			return err
		})
		until(s.T, "the call", func() bool { return s.job().Waiting != nil })
		var got []string
		for _, e := range s.job().Steps {
			got = append(got, fmt.Sprintf("%s:%s:%t", e.Kind, e.Name, e.ReplayMs >= 1000))
		}
		wantEqual(s, "entries", strings.Join(got, " "), "step:pause:false step:send:true commit:ship:true step:ship:true call:call:true")
	})
}
