package client_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestEnsureQueueFailsIfMessagesWouldBeLost(t *testing.T) {
	ctx, c, done := connect("ensured.a", client.QueueSettings{Topic: true})
	defer done()
	checked(c.EnsureQueue(ctx, "ensured.b", client.QueueSettings{Topic: true}))
	for range 2 {
		if q := checked(c.EnsureQueue(ctx, "ensured", client.QueueSettings{Topics: []string{"ensured.a"}})); q.Warning != "" {
			t.Errorf("warning %q", q.Warning)
		}
	}
	for want, settings := range map[string]client.QueueSettings{
		"cannot become a topic":     {Topic: true},
		`["ensured.a" "ensured.b"]`: {Topics: []string{"ensured.b"}},
	} {
		_, err := c.EnsureQueue(ctx, "ensured", settings)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeQueueExists || !strings.Contains(e.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}
