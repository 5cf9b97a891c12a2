package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestNewStopsNeedANewCluster(t *testing.T) {
	for level, want := range map[int][]string{
		rollbackLevel: nil,
		editionLevel: {
			`{"Action":"StopMessage","MessageId":"7","Reason":"fraud","BeforeCommit":true}`,
			`{"Action":"StopMessage","Filter":{"State":"any"},"PerSecond":8,"Reason":"fraud","BeforeCommit":true}`,
		},
	} {
		var requests []string
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPost {
				requests = append(requests, string(body))
			}
			says(200, fmt.Sprintf(`{"level":%d,"MessageId":"7","TaskId":"41"}`, level))(w, r)
		}))
		defer node.Close()
		c, stop := newTestClient(t, node.URL), StopOptions{Reason: "fraud", BeforeCommit: true}
		_, ofOne := c.StopWith(t.Context(), "q", ByID("7"), stop)
		_, ofAll := c.StopAll(t.Context(), "q", Filter{}, stop, TaskOptions{PerSecond: 8})
		for _, err := range []error{ofOne, ofAll} {
			e, failed := errors.AsType[*Error](err)
			if isTooOld := failed && e.Code == CodeUpgradeUnfinished; isTooOld != (want == nil) {
				t.Errorf("level %d: got %v", level, err)
			}
		}
		if !slices.Equal(requests, want) {
			t.Errorf("level %d: requests %q, want %q", level, requests, want)
		}
	}
}
