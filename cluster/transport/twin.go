package transport

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// A copy of a data directory has the key of the original node, and looks like that node after a
// move. Only one thing tells them apart: the original still runs. Each process creates its own
// certificate with a random serial number, so a handshake shows which process has the key.

// twinTimeout is how long a node that has moved waits for its old address.
const twinTimeout = time.Second

// processOf returns what tells the process on the other side from others with its key.
func processOf(conn *tls.Conn) string {
	if certificates := conn.ConnectionState().PeerCertificates; len(certificates) > 0 {
		return string(certificates[0].Raw)
	}
	return ""
}

func (p *Port) isOwn(process string) bool { return process == string(p.certificate.Certificate[0]) }

// twinAt returns the process that has the key of the same member at an address, or "". If that is
// another process, it also asks for its standing. It never uses a remembered IP address.
func (p *Port) twinAt(address string, of remote) (process string, standing *Standing) {
	ctx, cancel := context.WithTimeout(p.ctx, twinTimeout)
	defer cancel()
	_ = p.probe(ctx, address, func(conn *tls.Conn) error { // after an error, nobody listens there
		if provesID(conn.ConnectionState(), of.id) == nil {
			process = processOf(conn)
		}
		if process != "" && process != of.process && of.id != p.opts.ID {
			standing = p.askStanding(conn, of.id)
		}
		return nil
	})
	return process, standing
}

func twinFinding(address string) string {
	return "another process with this node's key runs at " + address
}

// FindTwin describes another process with this node's key at an address, or returns "".
func (p *Port) FindTwin(address string) string {
	if found, _ := p.twinAt(address, remote{id: p.opts.ID}); found == "" || p.isOwn(found) {
		return ""
	}
	return twinFinding(address)
}

// rejectCopy rejects a new process of a member while another one runs at the member's address,
// and tells it the standing of that one. Otherwise the new process takes the member's place. A
// former one that was only frozen loses its connections, and is rejected when it dials again.
func (p *Port) rejectCopy(conn *tls.Conn, id string) *rejection {
	caller, address := remote{id, processOf(conn)}, p.addressOf(id)
	if isKnown, _ := p.connsOf(caller); isKnown || address == "" {
		return nil
	}
	found, standing := p.twinAt(address, caller)
	isKnown, others := p.connsOf(caller)
	replaced, _ := p.replaced.Load(id)
	switch {
	case isKnown: // another of its connections was accepted during the probe
	case found != "" && found != caller.process, len(others) > 0 && replaced == caller.process:
		return &rejection{code: answerCopy, text: twinFinding(address), standing: standing}
	case found == "" && len(others) > 0 && p.opts.Responds != nil && p.opts.Responds(id):
		return reject("another process with this node's key has just responded")
	}
	if found == caller.process {
		p.opts.OnMember(id, address)
	}
	for c, process := range others {
		p.replaced.Store(id, process)
		closeQuietly(c)
		p.forget(c) // its owner may notice much later, for example in Raft's pool
	}
	return nil
}

// hasSuccessor reports whether this node talks to another process of the member, and not to this one.
func (p *Port) hasSuccessor(process remote) bool {
	isConnected, others := p.connsOf(process)
	return !isConnected && len(others) > 0
}

// connsOf reports whether a process has a connection. It also returns the connections of other
// processes with the same key.
func (p *Port) connsOf(process remote) (isConnected bool, others map[net.Conn]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	others = map[net.Conn]string{}
	for c, other := range p.conns {
		if other == process {
			isConnected = true
		} else if other.id == process.id && other.process != "" {
			others[c] = other.process
		}
	}
	return isConnected, others
}
