//go:build system

package contract

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"time"
)

// limitedAPI serves some requests, answers 429 for a while, and then serves all requests.
type limitedAPI struct {
	url     string
	seconds int

	mu      sync.Mutex
	allowed int
	refused int
	until   time.Time
}

func (s *scene) limitedAPI(allowed, seconds int) *limitedAPI {
	api := &limitedAPI{allowed: allowed, seconds: seconds}
	server := httptest.NewServer(api)
	s.Cleanup(server.Close)
	api.url = server.URL
	return api
}

func (a *limitedAPI) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if a.allowed == 0 {
		a.until = now.Add(time.Duration(a.seconds) * time.Second)
	}
	a.allowed--
	if now.Before(a.until) {
		a.refused++
		w.Header().Set("Retry-After", strconv.Itoa(a.seconds))
		w.WriteHeader(http.StatusTooManyRequests)
	}
}

// ask returns the action that calls the API.
func (a *limitedAPI) ask(scope, how string) string {
	return fmt.Sprintf("ask %s %s %s", a.url, scope, how)
}

func (a *limitedAPI) reopen() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.until = time.Time{}
}

// wasRefused checks that the API has answered 429, but at most so often. It returns how often.
func (s *scene) wasRefused(a *limitedAPI, most int) int64 {
	s.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refused < 1 || a.refused > most {
		s.Errorf("%s: %s has got %d times 429, want 1 to %d", s.variant, s.queue, a.refused, most)
	}
	return int64(a.refused)
}
