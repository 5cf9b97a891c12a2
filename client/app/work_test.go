package app_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
)

// testHealth starts a worker before its node can be reached, and stops it during a job.
func testHealth(s scene) {
	var isUp, isRunning atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(s.URL)))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isUp.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	s.Cleanup(node.Close)
	a, logged, finish := app.New("health"), captureLog(s), make(chan int, 1)
	s.connect(a, node.URL, s.APIKey)
	job := app.Define[int, int](a, "job").Handle(func(context.Context, client.Delivery, int) (int, error) {
		isRunning.Store(true)
		return <-finish, nil
	})
	says(s, errorOf(a.Sync(s.ctx)), node.Listener.Addr().String(), "FASTQUEUE_URL", "fastqueue dev")
	says(s, errorOf(job.Send(s.ctx, 1)), "FASTQUEUE_URL")

	taken := must(net.Listen("tcp", ":0"))
	o := app.WorkOptions{HealthPort: taken.Addr().(*net.TCPAddr).Port}
	says(s, a.Work(s.ctx, o), "health port")
	taken.Close()
	statuses := func() (codes [2]int) {
		for i, path := range []string{"health", "ready"} {
			response := must(http.Get(fmt.Sprintf("http://127.0.0.1:%d/%s", o.HealthPort, path)))
			response.Body.Close()
			codes[i] = response.StatusCode
		}
		return codes
	}
	ctx, stop := context.WithCancel(s.ctx)
	defer stop()
	ended := make(chan error)
	go func() { ended <- a.Work(ctx, o) }()
	s.until("the worker warns", func() bool { return strings.Contains(logged.String(), "fastqueue dev") })
	equal(s, statuses(), [2]int{200, 503})
	isUp.Store(true)
	ref := must(job.Send(s.ctx, 1))
	s.until("the job runs", isRunning.Load)
	equal(s, statuses(), [2]int{200, 200})
	stop()
	equal(s, statuses(), [2]int{200, 503})
	finish <- 7
	equal(s, <-ended, nil)
	equal(s, must(ref.Result(s.ctx)), 7)
}
