package httpd

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// fillByOthers lets as many callers as it takes use up the quotas.
func fillByOthers(quotas ...*quota.Quota) {
	for _, q := range quotas {
		for user := uint64(1000); usedOf(q) < q.Max; user++ {
			q.TryTake(user, min(q.MaxPerUser(), q.Max-usedOf(q)))
		}
	}
}

func TestAdminsAndMetricsHaveABoundedReserve(t *testing.T) {
	for name, fill := range map[string]func(*Server){
		"polls":       func(s *Server) { fillByOthers(s.polls.Quota) },
		"connections": func(s *Server) { fillByOthers(s.polls.Quota, s.polls.Connections) },
		"memory":      func(s *Server) { fillByOthers(s.responses.Small, s.responses.Large) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newStateAPIWith(t, Config{MetricsOpen: true})
				for i := range 20 { // so that the list needs memory
					a.must("POST", "/v1/queues", fmt.Sprintf(`{"name":"q%d"}`, i))
				}
				const list = "/v1/queues?details=true"
				bob, reserve := a.user("bob"), a.server.reserve
				fill(a.server)
				a.must("GET", list, "")
				a.must("GET", api.MetricsPath, "")
				a.as(bob, func() { a.expectError(a.do("GET", list, ""), 503, cluster.CodeOverloaded) })
				if used := usedOf(reserve.reads) + usedOf(reserve.responses); used != 0 {
					t.Errorf("%d of the reserve are still held", used)
				}
				fillByOthers(reserve.reads, reserve.responses)
				a.expectError(a.do("GET", list, ""), 503, cluster.CodeOverloaded)
			})
		})
	}
}

func TestOperatorsNeedNoFreeConnection(t *testing.T) {
	a := listening(t, Limits{Connections: 1})
	entered, end, ended := make(chan struct{}), make(chan struct{}), make(chan string)
	a.node.onReceive = func(context.Context, time.Duration) {
		close(entered)
		<-end
	}
	go func() { ended <- a.overTheWire(`{"Action":"ReceiveMessage"}`) }()
	<-entered
	for _, path := range []string{api.MetricsPath, "/v1/cluster", "/v1/auth/api-keys"} {
		status, text := a.sendAll("GET "+path+" HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer "+a.token, "")
		if status != http.StatusOK {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	close(end)
	<-ended
}

func TestOperatorsLeaveSpareConnections(t *testing.T) {
	var handler http.Handler
	admitted := 0
	nested := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admitted++; admitted <= reservedRequests {
			handler.ServeHTTP(w, r)
		}
	})
	handler = admitOperators(nested, http.NotFoundHandler())
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/v1/auth/login", nil))
	if admitted != reservedRequests*3/4 {
		t.Errorf("%d logins ran at once", admitted)
	}
}

func TestStreamsAndPollsShareConnections(t *testing.T) {
	runOnRealNode(t, []rigTest{{"one leaks polls and another streams", func(r *rig) {
		r.serve(Config{Limits: Limits{Connections: 64}})
		connections := r.server.polls.Connections
		id, _ := r.startJob(r.queue, kept)
		wait := fmt.Sprintf(`{"Action":"PeekMessage","WaitTimeSeconds":20,"MessageId":%q}`, id)
		ctx, cancel := context.WithCancel(r.t.Context())
		defer cancel()
		for range 48 {
			r.begin(ctx, "POST", "/v1/queue/"+r.queue, wait)
		}
		r.until("the long polls", func() bool { return usedOf(connections) == 48 })
		leaking, _ := r.newKey()
		for range 12 {
			r.dialAs(leaking, rand.Text())
		}
		r.expectHandshake(503, "overloaded", "Authorization", "Bearer "+leaking)
		other, _ := r.newKey()
		noError(r.t, r.dialAs(other, rand.Text()).ws.CloseNow())
		cancel()
		r.until("free connections", func() bool { return usedOf(connections) == 12 })
	}}})
}
