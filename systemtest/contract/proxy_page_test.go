//go:build system

package contract

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// page is a response of a proxy itself.
type page struct{ name, head, body string }

var pages = []page{
	{"302", "HTTP/1.1 302 Found\r\nLocation: /login", ""},
	{"400 as text", "HTTP/1.1 400 Bad Request", "No such route"},
	{"401 as JSON", "HTTP/1.1 401 Unauthorized\r\nContent-Type: application/json", `{"code":"unauthorized","message":"Log in"}`},
	{"403 as HTML", "HTTP/1.1 403 Forbidden\r\nContent-Type: text/html", "<h1>Forbidden</h1>"},
	{"404 as JSON", "HTTP/1.1 404 Not Found\r\nContent-Type: application/json", `{"code":404,"detail":"Not Found"}`},
	{"403 with HTTP 1.0", "HTTP/1.0 403 Forbidden\r\nContent-Type: text/html", "<h1>Forbidden</h1>"},
}

// Rule 8. A job ends during each outage, and its message is deleted afterwards.
func TestSystemWorkerOutlivesPagesOfProxy(t *testing.T) {
	t.Parallel()
	var checks []check
	for _, p := range pages {
		checks = append(checks, check{name: p.name, run: func(s *scene) {
			s.create(client.QueueSettings{})
			s.send(s.waiting("long"))
			w := s.start(options{slots: 2, visibility: 300})
			s.begins("long")
			s.proxy.stop()
			served, stop := p.serve(s)
			s.release()
			within(s.T, nodes.Timeout, "the worker tries again", func() bool { return served.Load() >= 6 || w.Exited() })
			if stop(); w.Exited() {
				s.Fatalf("the worker has ended with %s", w.Result())
			}
			s.proxy.start()
			s.send("next ok")
			s.leaves(0)
			s.ranOnce("long")
			within(s.T, nodes.Timeout, "the worker uses the stream again", func() bool { return s.proxy.usedStreams.Load() > 1 })

			must(s.T, admin.New(s.admin).DeleteAPIKey(s.Context(), s.key.ID))
			s.send("late ok")
			s.endsWith(w, "401 ")
		}})
	}
	runChecks(t, checks...)
}

// serve responds to all requests at the address of the proxy.
func (p page) serve(s *scene) (served *atomic.Int64, stop func()) {
	l := s.proxy.listen()
	served, stop = new(atomic.Int64), func() { l.Close() }
	s.Cleanup(stop)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				if request, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
					_, _ = io.Copy(io.Discard, request.Body)
					fmt.Fprintf(c, "%s\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", p.head, len(p.body), p.body)
					served.Add(1)
				}
			}()
		}
	}()
	return served, stop
}
