package port

import (
	"bufio"
	"container/list"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// readBuffer is large enough to read most requests with one system call.
const readBuffer = 2 << 10

// After the server has closed its side, it waits for the client's side within these limits.
const (
	lingerTime  = 500 * time.Millisecond
	lingerBytes = 256 << 10
)

// conn is a connection as net/http sees it. net/http can close it from any goroutine. It calls Read
// once at a time, but the Read that detects a disconnect overlaps with the handler and StateClosed.
type conn struct {
	net.Conn  // the socket
	server    *Server
	encrypted atomic.Pointer[tls.Conn] // nil without a complete handshake
	tls       *tls.ConnectionState     // of encrypted
	used      atomic.Bool              // it has had a request
	upgraded  atomic.Bool              // a handler has taken it from net/http, and must close it
	closed    atomic.Bool              // after an upgrade

	reader   *bufio.Reader // nil before the first Read
	header   header        // of the current request
	bodyLeft int64         // bytes of a body with a Content-Length that were not read yet

	pool    *pool         // which counts this connection
	waiting *list.Element // of pool.waiting; nil from a complete request to its response. Server.mu guards it
}

// enter follows the state that the connection has in net/http.
func (c *conn) enter(state http.ConnState) {
	switch state {
	case http.StateActive:
		c.used.Store(true)
		c.header.complete = true
	case http.StateIdle:
		c.resetHeader()
		c.server.wait(c)
	case http.StateHijacked:
		c.releaseHeader()
		c.upgraded.Store(true)
		c.server.keep(c)
	case http.StateClosed:
		c.releaseHeader()
		c.server.remove(c)
	}
}

// handle calls the handler. r is a copy, because net/http needs its own body afterwards.
func (c *conn) handle(w http.ResponseWriter, r http.Request) {
	unchecked := c.header.lines == 0 // net/http reads past a malformed trailer, and has found the header there
	if unchecked || !c.server.received(c, r.ContentLength == 0) {
		c.abort()
		return
	}
	if c.header.lines+len(r.Trailer) > 1+maxHeaderLines { // each announced name takes as much memory as a line
		_ = c.reject(http.StatusRequestHeaderFieldsTooLarge)
		c.abort() // net/http holds the names until the connection has closed
		return
	}
	if r.ContentLength > 0 {
		c.bodyLeft = r.ContentLength
	}
	if r.ContentLength != 0 {
		r.Body = &body{ReadCloser: r.Body, conn: c}
	}
	r.TLS = c.tls
	isSpare := c.pool == &c.server.spare
	if isSpare || c.header.isAmbiguous(&r) {
		w.Header().Set("Connection", "close")
	}
	switch {
	case r.Method == http.MethodOptions && r.RequestURI == "*": // a ping that needs no handler
	case isSpare:
		c.server.WhenFull.ServeHTTP(w, &r)
	default:
		c.server.Handler.ServeHTTP(w, &r)
	}
}

// Read implements net.Conn. It stops at the end of each header and body. Otherwise net/http could
// buffer the header of the next request, which would then escape the limits.
func (c *conn) Read(p []byte) (int, error) {
	if c.reader == nil {
		plain, err := c.negotiate()
		if err != nil {
			c.abort()
			return 0, err
		}
		c.reader = bufio.NewReaderSize(plain, readBuffer)
	}
	if c.upgraded.Load() {
		return c.reader.Read(p)
	}
	if c.bodyLeft == 0 {
		return c.readLines(p)
	}
	n, err := c.reader.Read(p[:min(int64(len(p)), c.bodyLeft)])
	c.bodyLeft -= int64(n)
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if !c.upgraded.Load() {
		c.server.wait(c)
	}
	return c.stream().Write(p)
}

// CloseWrite lets net/http end a response while the client is still sending.
func (c *conn) CloseWrite() error {
	if half, ok := c.stream().(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close implements net.Conn.
func (c *conn) Close() error {
	if c.upgraded.Load() && !c.closed.Swap(true) {
		c.server.remove(c)
	}
	if c.server.closing.Load() || c.upgraded.Load() { // the last TLS alert can wait five seconds for each slow client
		return c.Conn.Close()
	}
	c.linger()
	return c.stream().Close()
}

// linger ends the responses, and discards what the client still sends (RFC 9112, section 9.6). A
// socket that closes with unread bytes resets the connection, which drops responses on their way.
func (c *conn) linger() {
	c.server.offer(c)
	c.endResponses()
	if c.SetReadDeadline(time.Now().Add(lingerTime)) == nil {
		_, _ = io.CopyN(io.Discard, c.Conn, lingerBytes)
	}
}

// endResponses closes the sending side, or else the whole socket. Each further write fails.
func (c *conn) endResponses() {
	half, ok := c.Conn.(interface{ CloseWrite() error })
	if encrypted := c.encrypted.Load(); encrypted != nil {
		_ = encrypted.CloseWrite() // only an alert
	}
	if !ok || half.CloseWrite() != nil {
		c.abort()
	}
}

// abort closes the socket without blocking. The next read or write fails.
func (c *conn) abort() { _ = c.Conn.Close() }

// stream returns the encrypted connection, or the socket if there is none.
func (c *conn) stream() net.Conn {
	if encrypted := c.encrypted.Load(); encrypted != nil {
		return encrypted
	}
	return c.Conn
}

// body tells the pool when the client has sent its whole request.
type body struct {
	io.ReadCloser
	conn  *conn
	ended bool
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF && !b.ended {
		if !b.conn.server.received(b.conn, true) {
			return n, net.ErrClosed
		}
		b.ended = true
	}
	return n, err
}
