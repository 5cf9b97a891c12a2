//go:build system

package producers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// forwarder returns a server that passes requests and streams to the node. It is not started.
func (s *scene) forwarder() *httptest.Server {
	node := &url.URL{Scheme: "http", Host: s.proxy.node}
	server := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(node))
	s.Cleanup(server.Close)
	return server
}

// deadMachinesAreSkipped gives the driver two dead machines and a closed port before the node.
func deadMachinesAreSkipped(scheme string) func(*scene) {
	return func(s *scene) {
		node := s.forwarder()
		var env []string
		if scheme == "https" {
			authority, _ := fixture.Certificate(s.T)
			env = []string{"FASTQUEUE_CA_FILE=" + authority, "SSL_CERT_FILE=" + authority}
			node.StartTLS()
		} else {
			node.Start()
		}
		closed, err := nodes.FreeAddress()
		must(s.T, err)
		first, second := fixture.DeadMachine(s.T).Addr(), fixture.DeadMachine(s.T).Addr()
		urls := fmt.Sprintf("%[1]s://%[2]s,%[1]s://%[3]s,%[1]s://%[4]s,%[5]s", scheme, first, closed, second, node.URL)

		began := time.Now()
		s.driver = startDriver(s.T, s.library, urls, s.key.Key, 0, env...)
		s.expect("first send", s.send("send"), success)
		if took := time.Since(began); took >= 2*client.DefaultTimeout {
			s.Errorf("the send took %s, so it has waited for the timeout of each dead machine", took)
		}
		s.hasMessages(1)
	}
}

// slowAddressGetsItsTurn lets the first address connect only after the second one has failed the request.
func slowAddressGetsItsTurn(s *scene) {
	slow := s.forwarder()
	slow.Listener.Close()
	slow.Listener = fixture.DeadMachine(s.T)
	asked := make(chan struct{}, 1)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		select {
		case asked <- struct{}{}:
		default:
		}
		http.Error(w, `{"code": "no_leader", "outcome": "not_applied"}`, http.StatusServiceUnavailable)
	}))
	defer failing.Close()
	urls := "http://" + slow.Listener.Addr().String() + "," + failing.URL

	s.driver = startDriver(s.T, s.library, urls, s.key.Key, 0)
	pending := s.send("send")
	until(s.T, "a request at the second address", func() bool { return len(asked) > 0 })
	slow.Start()
	s.expect("send without retries", pending, success)
	s.hasMessages(1)
}
