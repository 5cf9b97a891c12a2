package client_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestEnsureQueueFailsIfMessagesWouldBeLost(t *testing.T) {
	queue := rand.Text()
	a, b := queue+".a", queue+".b"
	ctx, c, done := connect(a, client.QueueSettings{Topic: true})
	defer done()
	checked(c.EnsureQueue(ctx, b, client.QueueSettings{Topic: true}))
	for range 2 {
		if q := checked(c.EnsureQueue(ctx, queue, client.QueueSettings{Topics: []string{a}})); q.Warning != "" {
			t.Errorf("warning %q", q.Warning)
		}
	}
	for want, settings := range map[string]client.QueueSettings{
		"cannot become a topic":      {Topic: true},
		fmt.Sprintf("[%q %q]", a, b): {Topics: []string{b}},
	} {
		_, err := c.EnsureQueue(ctx, queue, settings)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeQueueExists || !strings.Contains(e.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}
