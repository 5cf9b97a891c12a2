package client_test

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestEnsureQueueFailsIfALimitWouldBeIgnored(t *testing.T) {
	member, limiter, plain := rand.Text(), rand.Text(), rand.Text()
	ctx, c, done := connect(limiter, client.QueueSettings{Limiter: true, MaxLeased: 1})
	defer done()
	checked(c.EnsureQueue(ctx, plain, client.QueueSettings{}))
	for range 2 {
		if q := checked(c.EnsureQueue(ctx, member, client.QueueSettings{LimitedBy: limiter})); q.Warning != "" {
			t.Errorf("warning %q", q.Warning)
		}
	}
	for want, settings := range map[string]client.QueueSettings{
		"cannot become a limiter":      {Limiter: true},
		"is not limited by " + limiter: {LimitedBy: limiter},
	} {
		_, err := c.EnsureQueue(ctx, plain, settings)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeQueueExists || !strings.Contains(e.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}
