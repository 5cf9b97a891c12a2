//go:build system

package libraries

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// apiCall is one request of a worker. The order of a batch is its texts, with commas between them.
type apiCall struct{ action, key, order string }

// trouble decides what happens to a call. It can block until ctx ends with the worker's connection.
type trouble func(ctx context.Context, c apiCall) reaction

type reaction int

const (
	works   reaction = iota
	down             // the call fails without an effect
	mute             // the call has its effect, but the response is lost
	refused          // the program gives up
)

// scriptedServices keep the ledgers of services, but fail only as a scene says.
type scriptedServices struct {
	bank *services

	mu        sync.Mutex
	trouble   trouble
	calls     []apiCall      // in the order of their beginning
	delivered map[string]int // how often each mail was sent and each text embedded
}

func newScriptedServices() *scriptedServices {
	return &scriptedServices{
		bank:      &services{ledgers: map[string]*ledger{}},
		delivered: map[string]int{},
	}
}

// set replaces the trouble for later calls. With nil, all of them work.
func (s *scriptedServices) set(t trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trouble = t
}

// always returns the trouble in which all calls of some actions have the same reaction.
func always(r reaction, actions ...string) trouble {
	return func(_ context.Context, c apiCall) reaction {
		if slices.Contains(actions, c.action) {
			return r
		}
		return works
	}
}

// ServeHTTP handles /ACTION/KEY/ORDER.
func (s *scriptedServices) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	parts := strings.Split(r.URL.Path, "/")
	c := apiCall{parts[1], parts[2], parts[3]}
	s.mu.Lock()
	s.calls = append(s.calls, c)
	decide := s.trouble
	s.mu.Unlock()

	outcome := works
	if decide != nil {
		outcome = decide(r.Context(), c)
	}
	switch outcome {
	case works:
		w.WriteHeader(s.act(c))
	case refused:
		w.WriteHeader(refusal)
	case mute:
		s.act(c)
		w.WriteHeader(http.StatusGatewayTimeout)
	case down:
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (s *scriptedServices) act(c apiCall) (status int) {
	if c.action != "mail" && c.action != "embed" {
		s.bank.mu.Lock()
		defer s.bank.mu.Unlock()
		return s.bank.act(c.action, c.key, c.order)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range strings.SplitSeq(c.order, ",") {
		s.delivered[name]++
	}
	return http.StatusOK
}

// callsOf returns the calls of an action so far.
func (s *scriptedServices) callsOf(action string) []apiCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.calls), func(c apiCall) bool { return c.action != action })
}

// begins counts the calls of an action for each order or text.
func (s *scriptedServices) begins(action string) map[string]int {
	counts := map[string]int{}
	for _, c := range s.callsOf(action) {
		for name := range strings.SplitSeq(c.order, ",") {
			counts[name]++
		}
	}
	return counts
}

func (s *scriptedServices) deliveries(name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delivered[name]
}

// forgetKeys lets the idempotency keys expire, as those of a payment API do after a day.
func (s *scriptedServices) forgetKeys() {
	s.bank.mu.Lock()
	defer s.bank.mu.Unlock()
	expired := map[string]*ledger{}
	for key, l := range s.bank.ledgers {
		expired["expired/"+key] = l
	}
	s.bank.ledgers = expired
}
