package transport

import (
	"context"
	"crypto/tls"
	"net"
	"net/http/httptrace"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// nameServer gives every name one IP address on loopback.
type nameServer struct {
	conn net.PacketConn

	mu       sync.Mutex
	lastByte byte // of the IP address; 0: no such name
	delay    time.Duration
}

const silent = time.Hour

func newNameServer(t *testing.T) *nameServer {
	s := &nameServer{conn: must(net.ListenPacket("udp", "127.0.0.1:0"))(t), lastByte: 1}
	t.Cleanup(func() { closeQuietly(s.conn) })
	go func() {
		for {
			packet := make([]byte, 1500)
			n, from, err := s.conn.ReadFrom(packet)
			if err != nil {
				return
			}
			s.answer(packet[:n], from)
		}
	}()
	return s
}

func (s *nameServer) set(lastByte byte, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastByte, s.delay = lastByte, delay
}

func (s *nameServer) answer(packet []byte, to net.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var m dnsmessage.Message
	if m.Unpack(packet) != nil || s.delay == silent {
		return
	}
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	if q := m.Questions[0]; s.lastByte == 0 {
		m.RCode = dnsmessage.RCodeNameError
	} else if q.Type == dnsmessage.TypeA {
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, s.lastByte}},
		}}
	}
	if response, err := m.Pack(); err == nil {
		time.AfterFunc(s.delay, func() { _, _ = s.conn.WriteTo(response, to) })
	}
}

// dial is a DialFunc that asks only this server.
func (s *nameServer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", s.conn.LocalAddr().String())
	}}
	return (&net.Dialer{Resolver: resolver}).DialContext(ctx, network, address)
}

// namedPair returns two members that know each other by name. Only a asks the name server that is returned.
func namedPair(t *testing.T) (a, b *Port, names *nameServer) {
	d, names := newDirectory(), newNameServer(t)
	a = memberPort(t, d, "a", Options{Dial: names.dial, Handler: handlerFunc(echo)})
	b = memberPort(t, d, "b", Options{Dial: newNameServer(t).dial, Handler: handlerFunc(echo)})
	for _, p := range []*Port{a, b} {
		d.set(p.opts.ID, strings.Replace(p.Addr().String(), "127.0.0.1", p.opts.ID+".test.", 1))
	}
	return a, b, names
}

// listenAs starts another process with the key of b, on the same port of 127.0.0.2.
func listenAs(t *testing.T, b *Port) *Port {
	p, err := Listen(strings.Replace(b.Addr().String(), "127.0.0.1", "127.0.0.2", 1), b.opts)
	if err != nil {
		t.Skipf("this system has only one loopback address: %v", err)
	}
	t.Cleanup(func() { closeQuietly(p) })
	p.SetCluster(testCluster)
	return p
}

// reach dials b, and returns the IP address that has answered.
func reach(t *testing.T, a *Port, timeout time.Duration) (string, error) {
	c, err := a.dialMember(contextFor(t), idOf("b"), serviceRPC, timeout)
	if err != nil {
		return "", err
	}
	defer closeQuietly(c)
	return c.RemoteAddr().(*net.TCPAddr).IP.String(), nil
}

func TestMemberIsReachedWithoutDNS(t *testing.T) {
	t.Parallel()
	for problem, delay := range map[string]time.Duration{"is silent": silent, "knows no such name": 0} {
		a, _, names := namedPair(t)
		names.set(0, delay)
		if _, err := reach(t, a, 2*nameSilence); err == nil {
			t.Fatalf("DNS %s, but the first connection succeeds", problem)
		}
		names.set(1, 0)
		must(reach(t, a, patience))(t)
		names.set(0, delay)
		if _, err := reach(t, a, patience); err != nil {
			t.Errorf("DNS %s: %v", problem, err)
		}
	}
}

func TestNodeWithoutDNSCallsBack(t *testing.T) {
	t.Parallel()
	a, b, names := namedPair(t)
	names.set(0, 0)
	must(b.Call(contextFor(t), idOf("a"), propose("hello")))(t)
	must(reach(t, a, patience))(t)
}

func TestAnswerOfDNSOutranksTheRememberedIP(t *testing.T) {
	t.Parallel()
	a, _, _ := namedPair(t)
	must(reach(t, a, patience))(t)
	a.opts.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if strings.HasPrefix(address, "127.") {
			t.Error("the remembered IP address is dialed, although DNS has answered")
		}
		trace := httptrace.ContextClientTrace(ctx)
		trace.DNSStart(httptrace.DNSStartInfo{})
		trace.DNSDone(httptrace.DNSDoneInfo{})
		<-ctx.Done() // the new machine is down
		return nil, ctx.Err()
	}
	if _, err := reach(t, a, 3*nameSilence); err == nil {
		t.Error("the former machine is reached")
	}
}

func TestDeadIPOfAMissingNameIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		missing := func(context.Context) (*tls.Conn, error) { return nil, &net.DNSError{IsNotFound: true} }
		dead := func(ctx context.Context) (*tls.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		ctx, cancel := context.WithTimeout(t.Context(), openTimeout)
		defer cancel()
		began := time.Now()
		if _, err := connectDespiteDNS(ctx, missing, dead, nil); err == nil || time.Since(began) != ipPatience {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestSlowDNSStillFindsANewIP(t *testing.T) {
	t.Parallel()
	a, b, names := namedPair(t)
	must(reach(t, a, patience))(t)
	listenAs(t, b)
	closeQuietly(b)
	names.set(2, 2*nameSilence)
	if ip := must(reach(t, a, patience))(t); ip != "127.0.0.2" {
		t.Errorf("reached %s", ip)
	}
}

// The name has moved to another machine, and the former process still runs at the remembered IP address.
func TestRememberedProcessNeverEndsItsSuccessor(t *testing.T) {
	t.Parallel()
	a, b, names := namedPair(t)
	must(reach(t, a, patience))(t)
	successor := listenAs(t, b)
	successor.opts.OnTwin = func(twin Twin) bool {
		t.Errorf("the successor is called a copy: %s", twin.Finding)
		return false
	}
	names.set(0, 0)
	must(successor.Call(contextFor(t), idOf("a"), propose("hello")))(t)
	if ip, err := reach(t, a, patience); err == nil {
		t.Errorf("the former process is reached at %s", ip)
	}
}
