package client

import (
	"errors"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/internal/since"
)

// ignores responds like an older node that does not know a field.
func ignores(field, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Ignored-Fields", `["`+field+`"]`)
		_, _ = io.WriteString(w, body) // the test fails if the client does not get it
	}
}

func TestIgnoredFieldsOfResultsAndSetsAreErrors(t *testing.T) {
	send := func(m Message) func(*Client) error {
		return func(c *Client) error { _, err := c.Send(t.Context(), "q", m, IdempotencyKey("k")); return err }
	}
	for field, call := range map[string]func(*Client) error{
		"KeepSeconds": send(Message{Body: "x", Keep: time.Hour}),
		"Set":         send(Message{Body: "x", Set: "s"}),
		"keep_finished": func(c *Client) error {
			_, err := c.CreateQueue(t.Context(), "q", QueueSettings{KeepFinished: 60})
			return err
		},
		"max_finished": func(c *Client) error {
			_, err := c.CreateQueue(t.Context(), "q", QueueSettings{MaxFinished: 60})
			return err
		},
	} {
		node := newFakeNode(t, ignores(field, sentAnswer))
		err := call(newTestClient(t, node.URL, node.URL))
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != CodeUpgradeUnfinished || e.Outcome != Unknown || node.requests.Load() != 1 {
			t.Errorf("%s: got %v after %d requests", field, err, node.requests.Load())
		} else if text := err.Error(); !strings.Contains(text, "has applied the request without "+field) || strings.Contains(text, "outcome unknown") {
			t.Errorf("%s: the text is %q", field, text)
		}
	}
	if err := send(Message{Body: "x", Priority: 1})(newTestClient(t, newFakeNode(t, ignores("Priority", sentAnswer)).URL)); err != nil {
		t.Errorf("another ignored field: %v", err)
	}
}

// Older nodes reject unknown fields only in a batch.
func TestOlderNodesStoreNoJobWithoutItsKeepOrSet(t *testing.T) {
	node := newFakeNode(t, says(400, `{"code":"invalid","outcome":"not_applied"}`))
	c := newTestClient(t, node.URL)
	for _, m := range []Message{{Keep: time.Hour}, {Set: "s"}, {Keep: time.Hour, Set: "s", ReadyAt: christmas}} {
		if _, err := c.Send(t.Context(), "q", m); !isInvalid(err) || node.last.Load().Action != "SendMessageBatch" {
			t.Errorf("%+v: got %v for %s", m, err, node.last.Load().Action)
		}
	}
}

// Each option that is newer than Keep and Set needs a batch even with the caller's own key, and even beside these two.
func TestOlderNodesGetNewOptionsInABatch(t *testing.T) {
	seen := map[string]bool{}
	for field := range reflect.TypeFor[Message]().Fields() {
		var alone Message
		switch value := reflect.ValueOf(&alone).Elem().FieldByIndex(field.Index); {
		case value.CanInt():
			value.SetInt(1)
		case value.Kind() == reflect.String:
			value.SetString("a")
		case value.Kind() == reflect.Bool:
			value.SetBool(true)
		}
		beside := alone
		beside.Keep, beside.Set = time.Hour, "s"
		e, err := newSendEntry(alone)
		withOthers, otherErr := newSendEntry(beside)
		if err = errors.Join(err, otherErr); err != nil {
			t.Fatal(err)
		}
		for name, level := range since.Message {
			if strings.Contains(string(e), `"`+name+`":`) {
				if seen[name] = true; !e.needsBatch("") || withOthers.needsBatch("key") != (level > 2) {
					t.Errorf("%s is not at its place in %s or %s", name, e, withOthers)
				}
			}
		}
	}
	if len(seen) != len(since.Message) {
		t.Errorf("this test has values for %v, and needs them for %v", seen, since.Message)
	}
}
