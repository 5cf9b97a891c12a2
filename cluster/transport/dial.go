package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

// dialMember opens a connection to the service s of a member. It returns when the member has
// accepted it, within timeout.
func (p *Port) dialMember(ctx context.Context, id string, s service, timeout time.Duration) (*memberConn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cluster := p.cluster.Load().(string)
	if cluster == "" {
		return nil, fmt.Errorf("dial %s: this node belongs to no cluster yet", id)
	}
	address := p.addressOf(id)
	conn, err := p.connect(ctx, id, address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", id, err)
	}
	pre := preamble{service: s, cluster: cluster, sender: p.opts.ID, receiver: id}
	err = p.handshake(ctx, conn, pre)
	if err == nil && p.addressOf(id) != address { // a frozen process has woken up: see rejectCopy
		err = errors.New("the member has moved")
	}
	if err != nil {
		p.discard(conn)
		if r, ok := errors.AsType[*rejection](err); ok && r.code == answerCopy {
			p.obeyMember(r)
		}
		return nil, fmt.Errorf("dial %s at %s: %w", id, conn.RemoteAddr(), err)
	}
	p.ips.remember(id, address, conn.RemoteAddr(), true)
	p.opts.OnMember(id, address)
	return p.newMemberConn(conn, id), nil
}

// connect returns a connection on which a member has proved its key.
func (p *Port) connect(ctx context.Context, id, address string) (*tls.Conn, error) {
	byName := func(ctx context.Context) (*tls.Conn, error) { return p.connectAt(ctx, id, address) }
	ip := p.ips.lookUp(id, address)
	if ip == "" {
		return byName(ctx)
	}
	byIP := func(ctx context.Context) (*tls.Conn, error) {
		conn, err := p.connectAt(ctx, id, ip)
		if err == nil && p.hasSuccessor(remote{id, processOf(conn)}) { // the name may lead to another machine by now
			p.discard(conn)
			return nil, fmt.Errorf("another process has taken the place of the one at %s", ip)
		}
		return conn, err
	}
	return connectDespiteDNS(ctx, byName, byIP, p.discard)
}

func (p *Port) connectAt(ctx context.Context, id, address string) (*tls.Conn, error) {
	raw, err := p.dialAddress(ctx, address)
	if err != nil {
		return nil, err
	}
	p.identify(raw, remote{id: id})
	conn := tls.Client(raw, p.clientConfig(id))
	if err := withDeadline(ctx, conn, func() error { return conn.HandshakeContext(ctx) }); err != nil {
		p.discard(conn)
		return nil, fmt.Errorf("TLS handshake at %s: %w", raw.RemoteAddr(), err)
	}
	return conn, nil
}

func (p *Port) discard(conn *tls.Conn) {
	closeQuietly(conn.NetConn())
	p.forget(conn.NetConn())
}

// addressOf returns the address of a member, or "".
func (p *Port) addressOf(id string) string {
	if p.opts.Addresses != nil {
		if address, ok := p.opts.Addresses(id); ok {
			return address
		}
	}
	return ""
}

func (p *Port) dialAddress(ctx context.Context, address string) (net.Conn, error) {
	if address == "" {
		return nil, errors.New("its address is not known")
	}
	raw, err := p.opts.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if err := p.track(raw); err != nil {
		closeQuietly(raw)
		return nil, err
	}
	return raw, nil
}

// handshake performs the TLS handshake and sends the preamble.
func (p *Port) handshake(ctx context.Context, conn *tls.Conn, pre preamble) error {
	return withDeadline(ctx, conn, func() error {
		if err := conn.HandshakeContext(ctx); err != nil {
			return fmt.Errorf("TLS handshake: %w", err)
		}
		return sendPreamble(conn, pre)
	})
}

func sendPreamble(conn net.Conn, pre preamble) error {
	b, err := pre.encode()
	if err != nil {
		return err
	}
	if _, err := conn.Write(b); err != nil {
		return fmt.Errorf("send preamble: %w", err)
	}
	return readAnswer(conn)
}

// withDeadline runs f. When ctx ends, reads and writes of conn fail.
func withDeadline(ctx context.Context, conn net.Conn, f func() error) error {
	interrupted := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { interrupted <- conn.SetDeadline(time.Unix(1, 0)) })
	err := f()
	if stop() {
		return err
	}
	if dead := <-interrupted; dead != nil && err == nil {
		return fmt.Errorf("set deadline: %w", dead)
	}
	// The connection is unusable even if f succeeded.
	return errors.Join(ctx.Err(), err)
}
