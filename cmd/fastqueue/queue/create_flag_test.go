package queue

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// A worker outlasts an outage at its start, and creates its queue again if that is deleted later.
func TestCreateFlagLeavesErrorsToItsCommand(t *testing.T) {
	var isUp atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !isUp.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"name":"jobs"}`)
	}))
	defer node.Close()
	api, err := client.New(client.Config{URLs: []string{node.URL}, Token: "token", RetryTimeout: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	uses := 0
	err = CreateFlag(true).Try(t.Context(), api, "jobs", func() error {
		isUp.Store(true)
		if uses++; uses == 1 {
			return &client.Error{Code: client.CodeQueueNotFound}
		}
		return nil
	})
	if err != nil || uses != 2 {
		t.Errorf("the command ran %d times, and ended with %v", uses, err)
	}
}
