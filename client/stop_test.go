package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestStopsCarryTheirOptions(t *testing.T) {
	var requests []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests = append(requests, string(body))
		says(200, `{"MessageId":"7","TaskId":"41"}`)(w, r)
	}))
	defer node.Close()
	c, stop := newTestClient(t, node.URL), StopOptions{Reason: "fraud", BeforeCommit: true}
	_, ofOne := c.StopWith(t.Context(), "q", ByID("7"), stop)
	_, ofAll := c.StopAll(t.Context(), "q", Filter{}, stop, TaskOptions{PerSecond: 8})
	want := []string{
		`{"Action":"StopMessage","MessageId":"7","Reason":"fraud","BeforeCommit":true}`,
		`{"Action":"StopMessage","Filter":{"State":"any"},"PerSecond":8,"Reason":"fraud","BeforeCommit":true}`,
	}
	if err := errors.Join(ofOne, ofAll); err != nil || !slices.Equal(requests, want) {
		t.Errorf("requests %q, want %q; error %v", requests, want, err)
	}
}
