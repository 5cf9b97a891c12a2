package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"time"
)

// DismissInterval is how often a node that has moved calls Dismiss. A call lasts longer, so one is always waiting when
// a frozen process wakes up.
const DismissInterval = twinTimeout / 2

// Dismiss tells a process with this node's key at an address that this node has taken its place. After the preamble,
// it sends the number of the node's moves in four bytes. Usually nobody listens there, so there is no result.
func (p *Port) Dismiss(ctx context.Context, address string, moves int) {
	ctx, cancel := context.WithTimeout(ctx, twinTimeout)
	defer cancel()
	_ = p.probe(ctx, address, func(conn *tls.Conn) error {
		err := provesID(conn.ConnectionState(), p.opts.ID)
		if err == nil {
			err = sendPreamble(conn, preamble{service: serviceDismiss})
		}
		if err == nil {
			err = binary.Write(conn, binary.BigEndian, uint32(moves))
		}
		return err
	})
}

// checkSuccessor accepts only a process that has this node's key.
func (p *Port) checkSuccessor(conn *tls.Conn) *rejection {
	if err := provesID(conn.ConnectionState(), p.opts.ID); err != nil {
		return reject("%v", err)
	}
	if p.cluster.Load().(string) == "" || p.opts.OnDismiss == nil {
		return reject("this node belongs to no cluster yet")
	}
	return nil
}

func (p *Port) serveDismiss(c *memberConn) {
	defer closeQuietly(c)
	var moves uint32
	if c.SetDeadline(time.Now().Add(openTimeout)) == nil && binary.Read(c, binary.BigEndian, &moves) == nil {
		p.opts.OnDismiss(int(moves), "the node has moved, and has connected from "+c.RemoteAddr().String())
	}
}
