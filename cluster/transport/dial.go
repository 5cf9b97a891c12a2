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
	raw, err := p.dialAddress(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", id, err)
	}
	p.identify(raw, remote{id: id})
	conn := tls.Client(raw, p.clientConfig(id))
	pre := preamble{service: s, cluster: cluster, sender: p.opts.ID, receiver: id}
	err = p.handshake(ctx, conn, pre)
	if err == nil && p.addressOf(id) != address { // a frozen process has woken up: see rejectCopy
		err = errors.New("the member has moved")
	}
	if err != nil {
		closeQuietly(raw)
		p.forget(raw)
		if r, ok := errors.AsType[*rejection](err); ok && r.code == answerCopy {
			p.opts.OnTwin(Twin{Finding: r.text, Standing: r.standing})
		}
		return nil, fmt.Errorf("dial %s at %s: %w", id, raw.RemoteAddr(), err)
	}
	p.opts.OnMember(id, address)
	return p.newMemberConn(conn, id), nil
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
