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
		"topic: false":                {Topic: true},
		fmt.Sprintf("[%q, %q]", a, b): {Topics: []string{b}},
	} {
		_, err := c.EnsureQueue(ctx, queue, settings)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeQueueExists || !strings.Contains(e.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}

func TestNewQueuesHaveTheDefaultsOfLibraries(t *testing.T) {
	name := rand.Text()
	ctx, c, done := connect(name, client.QueueSettings{})
	defer done()
	checked(c.EnsureQueue(ctx, name+".ensured", client.QueueSettings{}))
	checked(c.CreateQueue(ctx, name+".endless", client.QueueSettings{MaxAttempts: -1}))
	checked(c.EnsureQueue(ctx, name+".temporary", client.QueueSettings{DeleteWhenIdle: 60}))
	for suffix, want := range map[string]string{
		"": "20 3600 1000000 0", ".ensured": "20 3600 1000000 0", ".endless": "0 3600 1000000 0", ".temporary": "0 300 10000 0",
	} {
		q := checked(c.Queue(ctx, name+suffix))
		if got := fmt.Sprint(q.MaxAttempts, q.MaxRetryDelay, q.MaxLength, q.KeepFinished); got != want {
			t.Errorf("%q: got %s, want %s", suffix, got, want)
		}
	}
}
