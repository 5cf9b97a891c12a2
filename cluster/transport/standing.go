package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"strings"
	"time"
)

// DismissInterval is how often a node that has moved calls Dismiss. A call lasts longer, so one is always waiting when
// a frozen process wakes up.
const DismissInterval = twinTimeout / 2

// Standing ranks the processes that have one key. It is the term and the index of a log's last
// entry, and travels as two big-endian numbers of eight bytes.
type Standing struct{ Term, Index uint64 }

// Compare applies Raft's rule for votes: the later term is more up to date, and then the longer log.
func (s Standing) Compare(other Standing) int {
	return cmp.Or(cmp.Compare(s.Term, other.Term), cmp.Compare(s.Index, other.Index))
}

// Twin is another process with this node's key.
type Twin struct {
	Finding  string    // how this node has learned of the process, for operators
	Address  string    // empty if the process is the caller
	Standing *Standing // nil if the process has not told it
	IsCaller bool      // the process has called this node, and not the other way round
}

func readStanding(r io.Reader) *Standing {
	s := &Standing{}
	if binary.Read(r, binary.BigEndian, s) != nil {
		return nil
	}
	return s
}

// tellStanding ignores errors, because the other side then treats the standing as unknown.
func tellStanding(w io.Writer, s Standing) { _ = binary.Write(w, binary.BigEndian, s) }

// dismissalMark begins a dismissal, so that a node of level 7 understands it, too.
const dismissalMark uint32 = 1

// Dismiss exchanges standings with a process that has this node's key at an address, and both call
// Options.OnTwin. Usually nobody listens there, so there is no result.
func (p *Port) Dismiss(ctx context.Context, address string) {
	ctx, cancel := context.WithTimeout(ctx, twinTimeout)
	defer cancel()
	_ = p.probe(ctx, address, func(conn *tls.Conn) error {
		if err := provesID(conn.ConnectionState(), p.opts.ID); err != nil || p.isOwn(processOf(conn)) {
			return err
		}
		if err := sendPreamble(conn, preamble{service: serviceDismiss}); err != nil {
			return err
		}
		if err := binary.Write(conn, binary.BigEndian, dismissalMark); err != nil {
			return err
		}
		tellStanding(conn, p.opts.Standing())
		if other := readStanding(conn); other != nil {
			p.opts.OnTwin(Twin{Finding: twinFinding(address), Address: address, Standing: other})
		}
		return nil
	})
}

// obeyMember follows a rejection by a member that prefers another process. If this process stays
// and has the better log, it calls the other one, which could otherwise vote with the worse log.
func (p *Port) obeyMember(r *rejection) {
	twin := Twin{Finding: r.text, Address: strings.TrimPrefix(r.text, twinFinding("")), Standing: r.standing}
	if !p.opts.OnTwin(twin) && r.standing != nil && p.opts.Standing().Compare(*r.standing) > 0 {
		p.start(func() { p.Dismiss(p.ctx, twin.Address) })
	}
}

// checkSuccessor accepts only a process that has this node's key.
func (p *Port) checkSuccessor(conn *tls.Conn) *rejection {
	if err := provesID(conn.ConnectionState(), p.opts.ID); err != nil {
		return reject("%v", err)
	}
	if p.cluster.Load().(string) == "" {
		return reject("this node belongs to no cluster yet")
	}
	return nil
}

// serveDismiss answers only if this process stays.
func (p *Port) serveDismiss(c *memberConn) {
	defer closeQuietly(c)
	var mark uint32
	if c.SetDeadline(time.Now().Add(openTimeout)) != nil || binary.Read(c, binary.BigEndian, &mark) != nil {
		return
	}
	finding := "the node has moved, and has connected from " + c.RemoteAddr().String()
	if hasYielded := p.opts.OnTwin(Twin{Finding: finding, Standing: readStanding(c), IsCaller: true}); !hasYielded {
		tellStanding(c, p.opts.Standing())
	}
}

// askStanding returns the standing of a member's process on a new connection, or nil.
func (p *Port) askStanding(conn *tls.Conn, id string) *Standing {
	pre := preamble{service: serviceStanding, cluster: p.cluster.Load().(string), sender: p.opts.ID, receiver: id}
	if sendPreamble(conn, pre) != nil {
		return nil
	}
	return readStanding(conn)
}
