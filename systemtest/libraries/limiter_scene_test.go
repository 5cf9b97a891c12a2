//go:build system

package libraries

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// limitedAPI is the service that the jobs call. It records the calls, and enforces no limit.
type limitedAPI struct {
	mu          sync.Mutex
	times       []time.Time
	callsOf     map[string]int // by queue
	running     int
	mostRunning int
	rejectsNext string // the queue whose next call gets a 429
	accounts    map[string]string
}

func (a *limitedAPI) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

func (a *limitedAPI) call(w http.ResponseWriter, r *http.Request) {
	queue := r.PathValue("queue")
	a.locked(func() {
		a.times = append(a.times, time.Now())
		a.callsOf[queue]++
		a.running++
		a.mostRunning = max(a.mostRunning, a.running)
		if a.rejectsNext == queue {
			a.rejectsNext = ""
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	time.Sleep(20 * time.Millisecond)
	a.locked(func() { a.running-- })
}

// readAccount responds late, so that concurrent updates overwrite each other.
func (a *limitedAPI) readAccount(w http.ResponseWriter, r *http.Request) {
	a.locked(func() { fmt.Fprint(w, a.accounts[r.PathValue("name")]) })
	time.Sleep(10 * time.Millisecond)
}

func (a *limitedAPI) writeAccount(_ http.ResponseWriter, r *http.Request) {
	if body, err := io.ReadAll(r.Body); err == nil {
		a.locked(func() { a.accounts[r.PathValue("name")] = string(body) })
	}
}

func (a *limitedAPI) calls(queue string) (n int) {
	a.locked(func() { n = a.callsOf[queue] })
	return n
}

// timesSince returns the times of the calls in their order.
func (a *limitedAPI) timesSince(start time.Time) (times []time.Time) {
	a.locked(func() { times = slices.Clone(a.times) })
	return slices.DeleteFunc(times, func(at time.Time) bool { return at.Before(start) })
}

// The queues of testdata/limiter*.
const (
	sharedLimiter  = "python.api"
	firstMember    = "python.first"
	secondMember   = "python.second"
	nodeMember     = "typescript.third"
	releasedMember = "released.fourth"
)

// limiterScene has three nodes, the API, and the workers of the first three members.
type limiterScene struct {
	*cluster
	t           *testing.T
	api         *limitedAPI
	dir, apiURL string
	nodeWorker  *nodes.Process
}

// newLimiterScene takes the settings of the limiter as JSON.
func newLimiterScene(t *testing.T, limits string) *limiterScene {
	api := &limitedAPI{callsOf: map[string]int{}, accounts: map[string]string{}}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /calls/{queue}", api.call)
	routes.HandleFunc("GET /accounts/{name}", api.readAccount)
	routes.HandleFunc("POST /accounts/{name}", api.writeAccount)
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)

	c := startCluster(t, harness.Program(t), 3, "unused")
	s := &limiterScene{cluster: c, t: t, api: api, dir: t.TempDir(), apiURL: server.URL}
	run(t, "testdata", "cp", "limiter.py", "limiter_handler.py", "limiter_released.py", "limiter.mjs", s.dir)
	must(t, os.Mkdir(s.dir+"/node_modules", 0o755))
	must(t, os.Symlink(repository+"/sdk/typescript", s.dir+"/node_modules/fastqueue"))

	s.useKey(t, "python", "manage python.*")
	s.startPython("limiter", "LIMITS="+limits)
	s.awaitQueue(secondMember)
	s.useKey(t, "typescript", "manage typescript.*", "send "+sharedLimiter)
	s.nodeWorker = s.start(t, s.dir, "env", "API_URL="+s.apiURL, "node", "limiter.mjs")
	s.awaitQueue(nodeMember)
	return s
}

func (s *limiterScene) startPython(module, variable string) {
	python := filepath.Join(repository, "sdk/python/.venv/bin/python")
	s.start(s.t, s.dir, "env", "API_URL="+s.apiURL, variable, python, "-B", "-m", "fastqueue", "work", module+":app")
}

// addReleasedMember starts a worker of the latest release, whose API key has no permission on the limiter.
func (s *limiterScene) addReleasedMember() {
	s.useKey(s.t, "released", "manage released.*")
	s.startPython("limiter_released", "PYTHONPATH="+release.Source(s.t, release.Latest)+"/sdk/python/src")
	s.awaitQueue(releasedMember)
	s.update(releasedMember, client.QueueUpdate{LimitedBy: new(sharedLimiter)})
}

func (s *limiterScene) awaitQueue(name string) {
	harness.Eventually(s.t, "a worker has created "+name, func() error {
		_, err := s.admin.Queue(s.t.Context(), name)
		return err
	})
}

func (s *limiterScene) update(queue string, change client.QueueUpdate) {
	_, err := s.admin.UpdateQueue(s.t.Context(), queue, change)
	must(s.t, err)
}

func (s *limiterScene) send(queue string, messages []client.Message) {
	results, err := s.admin.SendBatch(s.t.Context(), queue, messages)
	must(s.t, err)
	for _, result := range results {
		if result.Err != nil {
			s.t.Fatal(result.Err)
		}
	}
}

// sendCalls sends n jobs to each queue, which call the API once.
func (s *limiterScene) sendCalls(n int, queues ...string) {
	for _, queue := range queues {
		for batch := range slices.Chunk(slices.Repeat([]client.Message{{Body: "0"}}, n), client.MaxBatch) {
			s.send(queue, batch)
		}
	}
}

// awaitCalls waits until each queue has made n more calls.
func (s *limiterScene) awaitCalls(n int, queues ...string) {
	s.t.Helper()
	want := map[string]int{}
	for _, queue := range queues {
		want[queue] = s.api.calls(queue) + n
	}
	harness.EventuallyWithin(s.t, 2*time.Minute, "the members call the API", func() error {
		for _, queue := range queues {
			if got := s.api.calls(queue); got < want[queue] {
				return fmt.Errorf("%s has made %d of %d calls", queue, got, want[queue])
			}
		}
		return nil
	})
}

// awaitAll waits until a condition holds for each queue.
func (s *limiterScene) awaitAll(what string, queues []string, holds func(client.QueueDetails) bool) {
	s.t.Helper()
	harness.EventuallyWithin(s.t, 2*time.Minute, what, func() error {
		for _, queue := range queues {
			if q, err := s.admin.Queue(s.t.Context(), queue); err != nil || !holds(q) {
				return fmt.Errorf("%s has %d ready and %d leased jobs: %v", queue, q.Ready, q.Leased, err)
			}
		}
		return nil
	})
}
