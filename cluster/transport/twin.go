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

// FindTwin describes another process with this node's key at an address, or returns "".
func (p *Port) FindTwin(address string) string {
	return p.twinAt(address, p.opts.ID, p.certificate.Certificate[0])
}

func (p *Port) twinAt(address, id string, certificate []byte) (finding string) {
	ctx, cancel := context.WithTimeout(p.ctx, twinTimeout)
	defer cancel()
	_ = p.probe(ctx, address, func(conn *tls.Conn) error { // after an error, nobody listens there
		state := conn.ConnectionState()
		if provesID(state, id) == nil && !bytes.Equal(state.PeerCertificates[0].Raw, certificate) {
			finding = "another process with this node's key runs at " + address
		}
		return nil
	})
	return finding
}

// rejectCopy rejects a new process of a member while another one listens at the member's address.
func (p *Port) rejectCopy(conn *tls.Conn, id string) *rejection {
	certificate := conn.ConnectionState().PeerCertificates[0].Raw
	if accepted, _ := p.processes.Load(id); accepted == string(certificate) || p.opts.Addresses == nil {
		return nil
	}
	if address, ok := p.opts.Addresses(id); ok {
		if finding := p.twinAt(address, id, certificate); finding != "" {
			return &rejection{answerCopy, finding}
		}
	}
	p.processes.Store(id, string(certificate))
	return nil
}
