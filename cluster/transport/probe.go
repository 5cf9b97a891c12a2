package transport

import (
	"context"
	"crypto/tls"
	"errors"
)

// Identify returns the one of the node IDs whose key the node at addr has, or "" if it has none of
// them. The TLS handshake proves the key, so the call needs no join token.
func (p *Port) Identify(ctx context.Context, addr string, ids []string) (found string, err error) {
	err = p.probe(ctx, addr, func(conn *tls.Conn) error {
		for _, id := range ids {
			if provesID(conn.ConnectionState(), id) == nil {
				found = id
			}
		}
		return nil
	})
	return found, err
}

// LeadsOthers reports whether the node at addr claims to lead a cluster of which this node is no
// member. That node proves nothing, so use the result only for a warning.
func (p *Port) LeadsOthers(ctx context.Context, addr string) bool {
	err := p.probe(ctx, addr, func(conn *tls.Conn) error {
		return sendPreamble(conn, preamble{service: serviceRaft, sender: p.opts.ID})
	})
	return errors.Is(err, ErrRemoved)
}

// probe calls ask with a connection to whichever node listens at addr.
func (p *Port) probe(ctx context.Context, addr string, ask func(*tls.Conn) error) error {
	raw, err := p.opts.Dial(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer closeQuietly(raw)
	conn := tls.Client(raw, p.clientConfig(""))
	return withDeadline(ctx, conn, func() error {
		if err := conn.HandshakeContext(ctx); err != nil {
			return err
		}
		return ask(conn)
	})
}
