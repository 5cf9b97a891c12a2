package dev

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// The data of version 0.6 has level 5 for its first hour, so the demo starts in edition 1.
func TestDemoUsesEdition2OnceTheLevelHasRisen(t *testing.T) {
	var level atomic.Int64
	var editions sync.Map
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct {
			Name    string `json:"name"`
			Edition int    `json:"edition"`
		}
		_ = json.NewDecoder(r.Body).Decode(&in) // A GET has no body.
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodPatch {
			editions.Store(path.Base(r.URL.Path), in.Edition)
		} else if r.URL.Path == "/v1/queues" {
			if _, exists := editions.LoadOrStore(in.Name, max(in.Edition, 1)); exists {
				w.WriteHeader(http.StatusConflict)
				fmt.Fprintf(w, `{"code":%q,"outcome":"not_applied"}`, client.CodeQueueExists)
				return
			}
		}
		fmt.Fprintf(w, `{"level":%d}`, level.Load())
	}))
	defer node.Close()
	api, err := client.New(client.Config{URLs: []string{node.URL}, APIKey: "key"})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	for _, start := range []struct{ level, edition int }{{5, 1}, {5, 1}, {6, 2}} {
		level.Store(int64(start.level))
		if err := (&demoShop{api: api}).create(t.Context()); err != nil {
			t.Fatalf("level %d: %v", start.level, err)
		}
		for _, q := range demoQueues {
			if got, _ := editions.Load(q.name); got != start.edition {
				t.Errorf("level %d: %s has edition %v, want %d", start.level, q.name, got, start.edition)
			}
		}
	}
}
