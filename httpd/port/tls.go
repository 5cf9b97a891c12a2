package port

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"
)

// handshakeRecord is the first byte of every TLS connection. No HTTP request begins with it.
const handshakeRecord = 0x16

var errLargeHandshake = errors.New("the client sent too much, or too many others do")

// negotiate performs a TLS handshake if the client begins one, and returns the reader of the
// requests. net/http has already set the read deadline.
func (c *conn) negotiate() (io.Reader, error) {
	if c.server.TLS == nil {
		return c.Conn, nil
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(c.Conn, first); err != nil {
		return nil, err
	}
	all := io.MultiReader(bytes.NewReader(first), c.Conn)
	if first[0] != handshakeRecord {
		return all, nil
	}
	if err := c.SetWriteDeadline(time.Now().Add(c.server.ReadHeader)); err != nil {
		return nil, err
	}
	encrypted := tls.Server(&tlsSocket{Conn: c.Conn, conn: c, all: all}, c.server.TLS())
	if err := encrypted.Handshake(); err != nil {
		c.server.Logger.Debug("TLS handshake failed", "from", c.RemoteAddr(), "error", err)
		return nil, err
	}
	c.resetHeader()
	c.tls = new(encrypted.ConnectionState())
	c.encrypted.Store(encrypted)
	return encrypted, nil
}

// tlsSocket is the socket of an encrypted connection. Its handshake has the size limits of a header.
type tlsSocket struct {
	net.Conn
	conn *conn
	all  io.Reader // includes the first byte
}

// Read implements net.Conn.
func (s *tlsSocket) Read(p []byte) (int, error) {
	n, err := s.all.Read(p)
	if s.conn.tls == nil && s.conn.growHeader(n) != 0 {
		return 0, errLargeHandshake
	}
	return n, err
}
