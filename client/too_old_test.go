package client

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A node of version 0.3 ignores unknown fields of SendMessage, DeleteMessage and queues, and rejects them elsewhere.
func TestNewFeaturesHaveNoEffectOnOlderNodes(t *testing.T) {
	ctx, debounced := t.Context(), Message{Body: "x", Key: "k", IfExists: IfExistsReplace}
	for _, tc := range []struct {
		field string
		call  func(*Client) error
	}{
		{"IfExists", func(c *Client) error { _, err := c.Send(ctx, "q", debounced); return err }},
		{"IfExists", func(c *Client) error { _, err := c.Send(ctx, "q", debounced, IdempotencyKey("k")); return err }},
		{"Ended", func(c *Client) error { return c.Cancel(ctx, "q", ByKey("k").OrEnded()) }},
		{"Ended", func(c *Client) error { _, err := c.PeekOne(ctx, "q", ByKey("k").OrEnded()); return err }},
		{"SentAfter", func(c *Client) error {
			for _, err := range c.Peek(ctx, "q", Filter{SentAfter: time.Now()}) {
				return err
			}
			return nil
		}},
		{"max_per_period", func(c *Client) error { _, err := c.CreateQueue(ctx, "q", QueueSettings{MaxPerPeriod: 1}); return err }},
		{"fresh_attempts", func(c *Client) error {
			_, err := c.UpdateQueue(ctx, "q", QueueUpdate{FreshAttempts: new(true)})
			return err
		}},
		{"topic", func(c *Client) error { _, err := c.CreateQueue(ctx, "q", QueueSettings{Topic: true}); return err }},
		{"delete_when_idle", func(c *Client) error {
			_, err := c.EnsureQueue(ctx, "q", QueueSettings{DeleteWhenIdle: 60})
			return err
		}},
		{"topics", func(c *Client) error { _, err := c.UpdateQueue(ctx, "q", QueueUpdate{Topics: []string{}}); return err }},
		{"remove_subscribers", func(c *Client) error {
			_, err := c.UpdateQueue(ctx, "q", QueueUpdate{RemoveSubscribers: []string{"s"}})
			return err
		}},
		{"temporary queues", func(c *Client) error {
			for _, err := range c.EachQueue(ctx, QueueFilter{Temporary: true}) {
				return err
			}
			return nil
		}},
		{"worker processes", func(c *Client) error { _, err := c.WorkerProcesses(ctx); return err }},
		{"find a job", func(c *Client) error {
			for _, err := range c.Find(ctx, ByKey("k")) {
				return err
			}
			return nil
		}},
	} {
		var node *fakeNode
		node = newFakeNode(t, func(w http.ResponseWriter, r *http.Request) {
			switch m := node.last.Load(); {
			case r.URL.Path == "/v1/cluster":
				says(200, `{"level":2}`)(w, r)
			case r.Method == http.MethodGet:
				says(404, `{"code":"not_found","outcome":"not_applied"}`)(w, r)
			case strings.HasSuffix(m.Action, "Batch"), m.Action == peekMessage:
				says(400, `{"code":"invalid","outcome":"not_applied","detail":"X.`+tc.field+` is not a field of this request."}`)(w, r)
			default:
				t.Errorf("%s: the node has applied %s %s %s", tc.field, r.Method, r.URL.Path, m.Action)
			}
		})
		err := tc.call(newTestClient(t, node.URL))
		e, ok := errors.AsType[*Error](err)
		if !ok || e.Code != CodeUpgradeUnfinished || e.Outcome != NotApplied || !strings.Contains(e.Detail, tc.field) {
			t.Errorf("%s: got %v", tc.field, err)
		}
	}
}

func TestANodeThatLagsDoesNotMakeTheClusterTooOld(t *testing.T) {
	node := newFakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("consistency") {
			says(200, `{"level":3}`)(w, r)
		} else {
			says(200, `{"level":2}`)(w, r)
		}
	})
	c := newTestClient(t, node.URL)
	for range 2 {
		if _, err := c.UpdateQueue(t.Context(), "q", QueueUpdate{RatePeriod: new(int64(5))}); err != nil {
			t.Fatal(err)
		}
	}
	if n := node.requests.Load(); n != 4 {
		t.Errorf("%d requests, want two for the level and two updates", n)
	}
}
