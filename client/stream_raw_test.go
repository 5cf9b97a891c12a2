//go:build long

package client_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestLargeBodiesArriveUnchanged(t *testing.T) {
	c := newProxied(t)
	line := "{\"MessageBody\":\"\",\"é\":\"\\\n\x00\"}"
	for _, protocol := range []client.Protocol{client.OnlyStream, client.OnlyHTTP} {
		api, want := c.client(client.Config{Protocol: protocol}), map[string]string{}
		for _, lines := range []int{1, 10, 3_000, (1 << 20) / len(line)} {
			for _, m := range []client.Message{{}, {Keep: time.Minute, Group: `"MessageBody":""`, Priority: 1}} {
				m.Body = strings.Repeat(line, lines)
				sent, err := api.Send(t.Context(), "orders", m)
				if want[sent.MessageID] = m.Body; err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, err := api.Send(t.Context(), "orders", client.Message{Body: strings.Repeat("\xff", 300)}); err == nil {
			t.Error("invalid UTF-8 is accepted")
		}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		err := api.Work(ctx, "orders", client.WorkerOptions{Concurrency: 1}, func(_ context.Context, d client.Delivery) error {
			if d.Body != want[d.MessageID] {
				t.Errorf("a body of %d bytes arrives with %d", len(want[d.MessageID]), len(d.Body))
			}
			if delete(want, d.MessageID); len(want) == 0 {
				stop()
			}
			return nil
		})
		if stop(); len(want) > 0 {
			t.Errorf("%d jobs have not arrived: %v", len(want), err)
		}
	}
}
