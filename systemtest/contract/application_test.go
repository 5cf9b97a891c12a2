//go:build system

package contract

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// application runs the jobs of one worker of "receive --post". Besides the actions in doc.go, it has these:
//
//	status N [WAIT]  respond with this status, and with WAIT as Retry-After
//	hangup           close the connection without a response
//	endless          respond with 200 and a body that never ends
type application struct {
	address string
	output  io.Writer
	worker  *os.Process
	started chan struct{}   // closed when worker is set
	ended   context.Context // with the test
	outage  atomic.Int64    // status of all responses; 0: none
	refused atomic.Int64    // requests during an outage
}

func newApplication(s *scene) *application {
	a := &application{output: s.output, started: make(chan struct{}), ended: s.Context()}
	server := httptest.NewServer(a)
	s.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	a.address = server.Listener.Addr().String()
	return a
}

func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	<-a.started
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if status := a.outage.Load(); status != 0 {
		a.refused.Add(1)
		w.WriteHeader(int(status))
		return
	}
	line, _, _ := strings.Cut(string(body), "\n")
	name, rest, _ := strings.Cut(line, " ")
	action, argument, _ := strings.Cut(rest, " ")
	first, second, _ := strings.Cut(argument, " ")
	n, _ := strconv.Atoi(first)
	end := time.Now().Add(time.Duration(n) * time.Second)
	isOver := func() bool { return time.Now().After(end) }
	fmt.Fprintln(a.output, "begin", name, a.worker.Pid)
	switch action {
	case "ok":
	case "fail":
		http.Error(w, argument, http.StatusInternalServerError)
	case "panic": // as the error page of a framework
		_, file, line, _ := runtime.Caller(0)
		http.Error(w, fmt.Sprintf("panic at %s:%d", file, line), http.StatusInternalServerError)
	case "crash":
		_ = a.worker.Kill()
		<-r.Context().Done()
	case "sleep":
		a.until(r.Context(), name, isOver)
	case "wait":
		a.until(r.Context(), name, func() bool { _, err := os.Stat(argument); return err == nil })
	case "block":
		a.until(a.ended, name, isOver)
	case "result":
		fmt.Fprint(w, argument)
	case "large":
		fmt.Fprint(w, strings.Repeat("x", n))
	case "binary":
		fmt.Fprint(w, "\xff")
	case "status":
		if second != "" {
			w.Header().Set("Retry-After", second)
		}
		w.WriteHeader(n)
	case "hangup":
		panic(http.ErrAbortHandler)
	case "endless":
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	default:
		http.Error(w, "unknown action "+action, http.StatusBadRequest)
	}
}

func (a *application) until(ctx context.Context, name string, isDone func() bool) {
	for !isDone() {
		select {
		case <-ctx.Done():
			fmt.Fprintln(a.output, "told", name)
			panic(http.ErrAbortHandler)
		case <-time.After(50 * time.Millisecond):
		}
	}
}
