package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http/httptrace"
	"sync"
	"time"
)

// Followers connect to each other only for an election, so a failover would depend on the name servers.
// The port therefore remembers the IP address of each member, and also dials that if DNS fails or is silent.
// The handshake checks the member's key, so a reused IP address does no harm.

const (
	// nameSilence is how long a connection waits for DNS alone.
	nameSilence = 200 * time.Millisecond
	// ipPatience is how long the remembered address has after a lookup has failed. The name of a
	// deleted pod soon returns with another IP address, while the old one drops all packets.
	ipPatience = time.Second
)

// ipBook remembers an IP address for each member. The zero value is ready to use.
type ipBook struct {
	mu       sync.Mutex
	byMember map[string]rememberedIP
}

type rememberedIP struct {
	address string // the member's address, with the name
	ip      string // the same port at the IP address
}

// remember stores the IP address of a connection. One that the member has opened can have passed
// a NAT, so it only helps a node that has started without DNS.
func (b *ipBook) remember(id, address string, remote net.Addr, isDialed bool) {
	ip, _, remoteErr := net.SplitHostPort(remote.String())
	_, port, addressErr := net.SplitHostPort(address)
	b.mu.Lock()
	defer b.mu.Unlock()
	if remoteErr != nil || addressErr != nil || !isDialed && b.byMember[id].address == address {
		return
	}
	if b.byMember == nil {
		b.byMember = map[string]rememberedIP{}
	}
	b.byMember[id] = rememberedIP{address, net.JoinHostPort(ip, port)}
}

// lookUp returns the remembered form of a member's address, or "".
func (b *ipBook) lookUp(id, address string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if known := b.byMember[id]; known.address == address {
		return known.ip
	}
	return ""
}

func (b *ipBook) forget(left func(id string) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id := range b.byMember {
		if left(id) {
			delete(b.byMember, id)
		}
	}
}

// connectFunc opens a connection and completes its TLS handshake.
type connectFunc func(ctx context.Context) (*tls.Conn, error)

// connectDespiteDNS returns the first connection that succeeds. It calls byIP only after the lookup
// of byName has failed, or has been silent for nameSilence. discard gets a second connection.
func connectDespiteDNS(ctx context.Context, byName, byIP connectFunc, discard func(*tls.Conn)) (*tls.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.NewTimer(nameSilence)
	silence.Stop()
	defer silence.Stop()
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{ // net.Dialer calls these
		DNSStart: func(httptrace.DNSStartInfo) { silence.Reset(nameSilence) },
		DNSDone:  func(httptrace.DNSDoneInfo) { silence.Stop() },
	})

	type attempt struct {
		conn *tls.Conn
		err  error
	}
	attempts, running := make(chan attempt), 0
	start := func(ctx context.Context, connect connectFunc) {
		running++
		go func() {
			conn, err := connect(ctx)
			attempts <- attempt{conn, err}
		}()
	}
	fallBack := sync.OnceFunc(func() { start(ctx, byIP) })

	var winner *tls.Conn
	var failures error
	for start(traced, byName); running > 0; {
		select {
		case <-silence.C:
			fallBack()
		case a := <-attempts:
			running--
			switch _, isOfDNS := errors.AsType[*net.DNSError](a.err); {
			case a.err == nil && winner == nil:
				winner = a.conn
				cancel()
			case a.err == nil:
				discard(a.conn)
			case isOfDNS:
				fallBack()
				defer time.AfterFunc(ipPatience, cancel).Stop()
			}
			failures = errors.Join(failures, a.err)
		}
	}
	if winner == nil {
		return nil, failures
	}
	return winner, nil
}
