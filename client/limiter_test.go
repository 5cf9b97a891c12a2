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
	if q := checked(c.EnsureQueue(ctx, plain, client.QueueSettings{LimitedBy: limiter})); !strings.Contains(q.Warning, "limited_by") {
		t.Errorf("a queue without its limiter has the warning %q", q.Warning)
	}
	_, err := c.EnsureQueue(ctx, plain, client.QueueSettings{Limiter: true})
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeQueueExists || !strings.Contains(e.Error(), "limiter: false") {
		t.Errorf("a plain queue as a limiter gives %v", err)
	}
}
