package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"time"
)

// A copy of a data directory has the key of the original node, and looks like that node after a
// move. Only one thing tells them apart: the original still runs. Each process creates its own
// certificate with a random serial number, so a handshake shows which process has the key.

// twinTimeout is how long a node that has moved waits for its old address.
const twinTimeout = time.Second

// IsCopy reports whether another process with this node's key listens at an address.
func (p *Port) IsCopy(address string) bool {
	return p.hasTwinAt(address, p.opts.ID, p.certificate.Certificate[0])
}

func (p *Port) hasTwinAt(address, id string, certificate []byte) (found bool) {
	ctx, cancel := context.WithTimeout(p.ctx, twinTimeout)
	defer cancel()
	_ = p.probe(ctx, address, func(conn *tls.Conn) error { // after an error, nobody listens there
		state := conn.ConnectionState()
		found = provesID(state, id) == nil && !bytes.Equal(state.PeerCertificates[0].Raw, certificate)
		return nil
	})
	return found
}

// rejectCopy rejects a new process of a member while another one listens at the member's address.
func (p *Port) rejectCopy(conn *tls.Conn, id string) *rejection {
	certificate := conn.ConnectionState().PeerCertificates[0].Raw
	if accepted, _ := p.processes.Load(id); accepted == string(certificate) || p.opts.Addresses == nil {
		return nil
	}
	if address, ok := p.opts.Addresses(id); ok && p.hasTwinAt(address, id, certificate) {
		return &rejection{answerCopy, "the original of this node runs at " + address}
	}
	p.processes.Store(id, string(certificate))
	return nil
}
