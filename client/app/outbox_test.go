package app_test

import (
	"context"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

type sendTracer struct{ client.Tracer }

func (sendTracer) StartSend(context.Context, string, int) (map[string]string, func(string, error)) {
	return map[string]string{"traceparent": "t"}, func(string, error) {}
}

func TestOutboxChecksAndTraces(t *testing.T) {
	var inserts [][]any
	tx := app.Outbox(func(_ context.Context, query string, args ...any) (int, error) {
		inserts = append(inserts, append(args, query))
		return 0, nil
	}, `Billing.a"b`)
	a := app.New("box")
	job := app.Define[doc, doc](a, "job", options{Group: customer})
	says(t, job.SendToOutbox(t.Context(), tx, doc{}), "empty string")
	says(t, job.SendToOutbox(t.Context(), tx, doc{"1", "ada"}, app.SendOptions{Set: "s"}), "cannot join a set")
	equal(t, len(inserts), 0)

	c := must(client.New(client.Config{URLs: []string{"http://unused.invalid"}, APIKey: "k", Tracer: sendTracer{}}))
	defer c.Close()
	a.Use(c)
	equal(t, job.SendToOutbox(t.Context(), tx, doc{"1", "ada"}), nil)
	says(t, inserts, `INTO "Billing"."a""b" (`, `{"fastqueue.options":{},"traceparent":"t"}`)
}
