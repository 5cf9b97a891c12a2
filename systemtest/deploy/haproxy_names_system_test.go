//go:build system

package deploy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// nameServer responds to every name with one IPv4 address, or with NXDOMAIN while it has none.
type nameServer struct {
	net.PacketConn
	address atomic.Pointer[netip.Addr]
	answers atomic.Int64 // with an address
}

func startNameServer(t *testing.T) *nameServer {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	s := &nameServer{PacketConn: conn}
	go func() {
		for packet := make([]byte, 4096); ; {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			var query dnsmessage.Message
			if query.Unpack(packet[:n]) == nil && len(query.Questions) == 1 {
				if response, err := s.respond(query).Pack(); err == nil {
					_, _ = conn.WriteTo(response, from) // HAProxy asks again
				}
			}
		}
	}()
	return s
}

func (s *nameServer) respond(query dnsmessage.Message) *dnsmessage.Message {
	m := &dnsmessage.Message{Header: dnsmessage.Header{ID: query.ID, Response: true}, Questions: query.Questions}
	if address, q := s.address.Load(), query.Questions[0]; address == nil {
		m.RCode = dnsmessage.RCodeNameError
	} else if q.Type == dnsmessage.TypeA {
		s.answers.Add(1)
		m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: address.As4()}}}
	}
	return m
}

// startEcho starts a server that responds with its IP address and the header X-Forwarded-Proto.
func startEcho(t *testing.T, ip, port string) {
	l, err := net.Listen("tcp", net.JoinHostPort(ip, port))
	must(t, err)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, ip, r.Header.Get("X-Forwarded-Proto"))
	})}}
	s.Config.SetKeepAlivesEnabled(false) // HAProxy would go on using an open connection to an old address
	s.Start()
	t.Cleanup(s.Close)
}

// startProxyByName starts HAProxy in front of a name that the C library knows as 127.0.0.1. It returns the port behind that name.
func startProxyByName(t *testing.T, names *nameServer, changes ...string) (p *harness.Proxy, port string) {
	_, port, err := net.SplitHostPort(fixture.FreeAddress(t))
	must(t, err)
	startEcho(t, "127.0.0.1", port)
	node := "localhost:" + port
	changes = append(changes, "parse-resolv-conf", "nameserver test "+names.LocalAddr().String(),
		"init-addr", "resolve-opts allow-dup-ip init-addr") // all three nodes have this name
	return harness.StartProxy(t, [3]string{node, node, node}, changes...), port
}

func reaches(p *harness.Proxy, ip string) error {
	if status, body, err := p.Get("/"); body != ip {
		return fmt.Errorf("%d %q, %v", status, body, err)
	}
	return nil
}

func TestSystemProxyFollowsANewAddress(t *testing.T) {
	t.Parallel()
	names := startNameServer(t)
	names.address.Store(new(netip.MustParseAddr("127.0.0.1")))
	p, port := startProxyByName(t, names)
	harness.Eventually(t, "HAProxy has looked up the name", func() error {
		if n := names.answers.Load(); n < 2 {
			return fmt.Errorf("%d answers", n)
		}
		return reaches(p, "127.0.0.1")
	})
	startEcho(t, "127.0.0.2", port)
	names.address.Store(new(netip.MustParseAddr("127.0.0.2")))
	harness.Eventually(t, "HAProxy uses the new address", func() error { return reaches(p, "127.0.0.2") })
}

// HAProxy asks only the name server, which does not know the names in /etc/hosts. One second stands for the longest hold time.
func TestSystemProxyKeepsNamesOfTheHostsFile(t *testing.T) {
	t.Parallel()
	p, _ := startProxyByName(t, startNameServer(t), " 24h", " 1s")
	harness.Eventually(t, "HAProxy uses the node", func() error { return reaches(p, "127.0.0.1") })
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		must(t, reaches(p, "127.0.0.1"))
	}
}

func TestSystemProxyTellsNodesOfHTTPS(t *testing.T) {
	t.Parallel()
	authority, withKey := fixture.Certificate(t)
	secure := fixture.FreeAddress(t)
	p, _ := startProxyByName(t, startNameServer(t), "# With TLS: bind :9443 ssl crt /etc/haproxy/fastqueue.pem", "bind "+secure+" ssl crt "+withKey)
	harness.Eventually(t, "a request without TLS has no header", func() error { return reaches(p, "127.0.0.1") })
	if out, err := exec.Command("curl", "--silent", "--cacert", authority, "https://"+secure).Output(); string(out) != "127.0.0.1https" {
		t.Errorf("the node saw %q, %v; want the scheme https", out, err)
	}
}
