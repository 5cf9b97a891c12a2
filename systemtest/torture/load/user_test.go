package load

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestClientsOfAUserRenewAnExpiredTokenOnce(t *testing.T) {
	var generation, renewals atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := fmt.Sprint("token-", generation.Load())
		switch {
		case strings.HasPrefix(r.URL.Path, "/v1/auth/"):
			renewals.Add(1)
			fmt.Fprintf(w, `{"access_token": %q, "refresh_token": "refresh"}`, token)
		case r.Header.Get("Authorization") != "Bearer "+token:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"status": 401, "code": "token_expired", "detail": "Expired.", "outcome": "not_applied"}`)
		default:
			fmt.Fprint(w, `{"name": "load"}`)
		}
	}))
	defer node.Close()
	all := []*nodes.Node{{HTTP: node.Listener.Addr().String()}}
	l := &Load{cluster: &nodes.Cluster{Nodes: all}, nodes: all, base: newRecorder(history.New())}
	if err := l.makeUsers(t.Context()); err != nil {
		t.Fatal(err)
	}
	var clients []*client.Client
	for range 3 { // each time with the older clients and with new ones
		for i := range 10 {
			api, err := l.client(i, client.OnlyHTTP)
			if err != nil {
				t.Fatal(err)
			}
			clients = append(clients, api)
		}
		generation.Add(1)
		var requests sync.WaitGroup
		for _, api := range clients {
			requests.Go(func() {
				if _, err := api.Queue(t.Context(), mainQueue); err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
		if n := renewals.Swap(0); n != 1 {
			t.Errorf("%d clients needed %d logins or refreshes, want 1", len(clients), n)
		}
	}
}
