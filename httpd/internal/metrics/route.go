package metrics

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Route has the counters of a route. It stores each series after the first use, because a
// lookup by label is slow.
type Route struct {
	row     callMetrics
	actions map[string]*callMetrics // by name, for the route that takes an Action
}

// callMetrics has the counters for one value of the label route.
type callMetrics struct {
	route    string
	seconds  prometheus.Observer
	requests *prometheus.CounterVec

	mu    sync.Mutex                    // held while adding to known
	known atomic.Pointer[[]callCounter] // few; copied when one is added
}

// callCounter counts the responses with one method and status.
type callCounter struct {
	method string
	status int
	count  prometheus.Counter
}

// OfRoute creates the counters of a route. Each Action has its own, because receives take much
// longer than sends.
func (m *Metrics) OfRoute(path string, actions []string) *Route {
	path = cmp.Or(path, "none")
	rm := &Route{actions: map[string]*callMetrics{}}
	m.ofCall(&rm.row, PatternOf(path))
	for _, action := range actions {
		c := &callMetrics{}
		m.ofCall(c, PatternOf(path)+" "+action)
		rm.actions[action] = c
	}
	return rm
}

func (m *Metrics) ofCall(c *callMetrics, route string) {
	c.route, c.requests, c.seconds = route, m.requests, m.seconds.WithLabelValues(route)
	c.known.Store(&[]callCounter{})
}

// PatternOf returns a path with {name} instead of :name, as in the API document.
func PatternOf(path string) string {
	parts := strings.Split(path, "/")
	for i, p := range parts {
		if name, ok := strings.CutPrefix(p, ":"); ok {
			parts[i] = "{" + name + "}"
		}
	}
	return strings.Join(parts, "/")
}

// Observe counts a response. action is empty if it is unknown.
func (rm *Route) Observe(method, action string, status int, took time.Duration) {
	c := &rm.row
	if of := rm.actions[action]; of != nil {
		c = of
	}
	c.counter(methodLabel(method), status).Inc()
	c.seconds.Observe(took.Seconds())
}

func (c *callMetrics) counter(method string, status int) prometheus.Counter {
	if known := find(*c.known.Load(), method, status); known != nil {
		return known
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	all := *c.known.Load()
	if known := find(all, method, status); known != nil {
		return known
	}
	added := callCounter{method, status, c.requests.WithLabelValues(c.route, method, strconv.Itoa(status))}
	all = append(all[:len(all):len(all)], added)
	c.known.Store(&all)
	return added.count
}

func find(all []callCounter, method string, status int) prometheus.Counter {
	for i := range all {
		if all[i].status == status && all[i].method == method {
			return all[i].count
		}
	}
	return nil
}

// methodLabel limits the values of the label, because clients can send any method.
func methodLabel(m string) string {
	switch m {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions:
		return m
	}
	return "other"
}
