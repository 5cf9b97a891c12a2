package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// nodeWithLevel has one queue, and stores the body of the last write.
func nodeWithLevel(t *testing.T, level int, queue string) (*Client, *atomic.Value) {
	written := new(atomic.Value)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/cluster" {
			says(200, fmt.Sprintf(`{"level":%d}`, level))(w, r)
			return
		}
		if body, _ := io.ReadAll(r.Body); len(body) > 0 {
			written.Store(string(body))
		}
		says(200, queue)(w, r)
	}))
	t.Cleanup(node.Close)
	return newTestClient(t, node.URL), written
}

func TestSettingsCanBeCopiedFromDetails(t *testing.T) {
	for _, tc := range []struct {
		level         int
		queue, ending string
	}{
		{5, `{"name":"q"}`, `"on_dead":""}`}, // A node of version 0.6 reports no edition.
		{5, `{"name":"q","edition":1}`, `"on_dead":""}`},
		{6, `{"name":"q"}`, `"on_dead":"","limited_by":""}`},
		{6, `{"name":"q","edition":1}`, `"edition":1,"limited_by":""}`},
	} {
		ctx := t.Context()
		c, written := nodeWithLevel(t, tc.level, tc.queue)
		details, errOfRead := c.Queue(ctx, "q")
		text, err := json.Marshal(details)
		var s QueueSettings
		var u QueueUpdate
		if err := errors.Join(errOfRead, err, json.Unmarshal(text, &s), json.Unmarshal(text, &u)); err != nil {
			t.Fatal(err)
		}
		_, err = c.CreateQueue(ctx, "copy", s)
		if body := fmt.Sprint(written.Load()); err != nil || tc.level == 5 && strings.Contains(body, "edition") {
			t.Errorf("%v: create: %v, %s", tc, err, body)
		}
		s.Edition = 1
		if q, err := c.EnsureQueue(ctx, "q", s); err != nil || q.Warning != "" {
			t.Errorf("%v: ensure: %v, %q", tc, err, q.Warning)
		}
		_, err = c.UpdateQueue(ctx, "q", u)
		if body := fmt.Sprint(written.Load()); err != nil || !strings.HasSuffix(body, tc.ending) {
			t.Errorf("%v: update: %v, %s", tc, err, body)
		}
	}
}

func TestOtherValuesOfNewSettingsNeedTheirLevel(t *testing.T) {
	c, written := nodeWithLevel(t, 5, `{"name":"q"}`)
	for _, u := range []QueueUpdate{
		{Edition: new(int64(2)), LimitedBy: new("")},
		{Edition: new(int64(1)), LimitedBy: new("api")},
	} {
		if _, err := c.UpdateQueue(t.Context(), "q", u); !hasCode(err, CodeUpgradeUnfinished) {
			t.Errorf("got %v", err)
		}
	}
	if body := written.Load(); body != nil {
		t.Errorf("the node has got %s", body)
	}
}
