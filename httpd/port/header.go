package port

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

const (
	// maxHeaderLines limits the memory for a header. Even a line of three bytes takes more than a
	// hundred.
	maxHeaderLines = 100
	// maxLargeHeaders is how many requests can have a header of more than smallHeader bytes at the
	// same time.
	maxLargeHeaders = 1_000
	smallHeader     = 4 << 10

	contentLength    = "Content-Length:"
	transferEncoding = "Transfer-Encoding:"
)

// header describes the part of a header that net/http has read.
type header struct {
	bytes, lines int
	complete     bool
	large        bool // counted in Server.largeHeaders

	hasLength, hasEncoding bool // net/http removes these lines if they conflict

	line      [len(transferEncoding)]byte // the beginning of the current line
	lineBytes int
}

// scan returns the length of p up to the first empty line, which ends a header or a chunked body.
func (h *header) scan(p []byte) (n int) {
	for part := range bytes.Lines(p) {
		n += len(part)
		h.lineBytes += copy(h.line[h.lineBytes:], part)
		if part[len(part)-1] != '\n' {
			break
		}
		line := h.line[:h.lineBytes]
		h.lineBytes = 0
		if string(line) == "\r\n" || string(line) == "\n" {
			break
		}
		if !h.complete {
			h.lines++
			h.hasLength = h.hasLength || hasName(line, contentLength)
			h.hasEncoding = h.hasEncoding || hasName(line, transferEncoding)
		}
	}
	return n
}

func hasName(line []byte, name string) bool {
	return len(line) >= len(name) && bytes.EqualFold(line[:len(name)], []byte(name))
}

// isAmbiguous reports whether a proxy may disagree about the end of the body (RFC 9112, section 6.1).
func (h *header) isAmbiguous(r *http.Request) bool {
	return h.hasEncoding && (h.hasLength || r.ProtoMinor == 0)
}

// readLines reads up to the next empty line, and rejects a header that exceeds a limit.
func (c *conn) readLines(p []byte) (int, error) {
	if _, err := c.reader.Peek(1); err != nil {
		return 0, err
	}
	next, err := c.reader.Peek(min(len(p), c.reader.Buffered()))
	if err != nil {
		return 0, err
	}
	n := c.header.scan(next)
	if !c.header.complete {
		if status := c.growHeader(n); status != 0 {
			c.resetHeader() // net/http drops it after the error
			return 0, c.reject(status)
		}
	}
	return c.reader.Read(p[:n])
}

// growHeader counts n more bytes. It returns the status that rejects the header, or 0.
func (c *conn) growHeader(n int) int {
	h := &c.header
	h.bytes += n
	if h.bytes > c.server.HeaderBytes || h.lines > 1+maxHeaderLines {
		return http.StatusRequestHeaderFieldsTooLarge
	}
	if !h.large && h.bytes > smallHeader {
		h.large = true
		if int(c.server.largeHeaders.Add(1)) > c.server.Memory.Share(maxLargeHeaders) {
			return http.StatusServiceUnavailable
		}
	}
	return 0
}

// releaseHeader must be called once, when the memory of the header is free again.
func (c *conn) releaseHeader() {
	if c.header.large {
		c.server.largeHeaders.Add(-1)
	}
}

// resetHeader prepares for the next header. No Read may be in progress in another goroutine.
func (c *conn) resetHeader() {
	c.releaseHeader()
	c.header = header{}
}

// reject sends a status as the last response. It returns the error for net/http, which then closes
// the connection.
func (c *conn) reject(status int) error {
	defer c.endResponses()
	c.reader.Reset(http.NoBody) // net/http can read again after an error, and must get no more of the request
	if err := c.SetWriteDeadline(time.Now().Add(c.server.ReadHeader)); err != nil {
		return err
	}
	_, err := fmt.Fprintf(c, "HTTP/1.1 %d %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", status, http.StatusText(status))
	return errors.Join(net.ErrClosed, err)
}
