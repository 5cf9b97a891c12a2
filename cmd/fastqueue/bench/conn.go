package bench

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httputil"
	"net/url"
	"strconv"
	"time"
)

// responseTimeout limits one request. A node responds within 5 s.
const responseTimeout = 15 * time.Second

// maxResponseBytes limits a response. It fits ten of the largest messages with escapes.
const maxResponseBytes = 4 << 20

// Conn is one keep-alive HTTP/1.1 connection with one request at a time. The nodes may run on
// the same machine, and the client of net/http needs more CPU time than the handlers of the nodes.
type Conn struct {
	nodes []*url.URL
	tls   *tls.Config // for nodes with https URLs
	next  int         // index into nodes of the node to dial
	conn  net.Conn
	br    *bufio.Reader
	out   []byte // the request under construction, reused
	body  []byte // the last response's body, reused
}

// NewConn returns a connection to the node with the index first. It connects with its first request.
func NewConn(urls []string, config *tls.Config, first int) (*Conn, error) {
	c := &Conn{tls: config, next: first % len(urls)}
	for _, u := range urls {
		parsed, err := url.Parse(u)
		if err != nil || parsed.Port() == "" {
			return nil, fmt.Errorf("--url %q: add the port of the node", u)
		}
		c.nodes = append(c.nodes, parsed)
	}
	return c, nil
}

// Post sends one request and returns the status and the response's body, which is valid until the
// next call. After an error the next call connects to the next node.
func (c *Conn) Post(ctx context.Context, path, token string, body []byte) (status int, response []byte, err error) {
	if c.conn == nil {
		if err := c.Dial(ctx); err != nil {
			return 0, nil, err
		}
	}
	keep := false
	defer func() {
		if err != nil {
			c.next = (c.next + 1) % len(c.nodes)
		}
		if !keep {
			c.Close()
		}
	}()
	if err := c.conn.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return 0, nil, err
	}
	if _, err := c.conn.Write(c.request(path, token, body)); err != nil {
		return 0, nil, err
	}
	status, keep, err = c.readResponse()
	return status, c.body, err
}

// Dial connects before the first request.
func (c *Conn) Dial(ctx context.Context) error {
	node := c.nodes[c.next]
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	var conn net.Conn
	var err error
	if node.Scheme == "https" {
		conn, err = (&tls.Dialer{Config: c.tls}).DialContext(ctx, "tcp", node.Host)
	} else {
		conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", node.Host)
	}
	if err != nil {
		c.next = (c.next + 1) % len(c.nodes)
		return err
	}
	c.conn, c.br = conn, bufio.NewReader(conn)
	return nil
}

// Close closes the connection. The next request opens another one.
func (c *Conn) Close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// request puts head and body into one buffer, so that they are sent in one packet.
func (c *Conn) request(path, token string, body []byte) []byte {
	b := append(c.out[:0], "POST "...)
	b = append(b, path...)
	b = append(b, " HTTP/1.1\r\nHost: "...)
	b = append(b, c.nodes[c.next].Host...)
	b = append(b, "\r\nAuthorization: Bearer "...)
	b = append(b, token...)
	b = append(b, "\r\nContent-Type: application/json\r\nContent-Length: "...)
	b = strconv.AppendInt(b, int64(len(body)), 10)
	b = append(b, "\r\n\r\n"...)
	c.out = append(b, body...)
	return c.out
}

// head holds the header fields that the bench needs.
type head struct {
	length  int // -1: unknown
	chunked bool
	keep    bool // the connection stays open
}

// readResponse reads one response into c.body.
func (c *Conn) readResponse() (status int, keep bool, err error) {
	line, err := c.br.ReadSlice('\n')
	if err != nil {
		return 0, false, err
	}
	if len(line) < 12 || !bytes.HasPrefix(line, []byte("HTTP/1.1 ")) {
		return 0, false, fmt.Errorf("no HTTP/1.1 response: %q", line)
	}
	if status, err = strconv.Atoi(string(line[9:12])); err != nil {
		return 0, false, fmt.Errorf("status line: %w", err)
	}
	h, err := c.readHead()
	if err != nil {
		return 0, false, err
	}
	return status, h.keep, c.readBody(h)
}

func (c *Conn) readHead() (head, error) {
	h := head{length: -1, keep: true}
	for {
		line, err := c.br.ReadSlice('\n')
		if err != nil {
			return h, err
		}
		line = bytes.TrimRight(line, "\r\n")
		if len(line) == 0 {
			return h, nil
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimSpace(value)
		switch {
		case bytes.EqualFold(name, []byte("Content-Length")):
			if h.length, err = strconv.Atoi(string(value)); err != nil {
				return h, fmt.Errorf("Content-Length: %w", err)
			}
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			h.chunked = bytes.EqualFold(value, []byte("chunked"))
		case bytes.EqualFold(name, []byte("Connection")):
			h.keep = !bytes.EqualFold(value, []byte("close"))
		}
	}
}

func (c *Conn) readBody(h head) (err error) {
	switch {
	case h.chunked:
		c.body, err = io.ReadAll(io.LimitReader(httputil.NewChunkedReader(c.br), maxResponseBytes))
		if err == nil {
			// The chunked reader leaves the line after the last chunk.
			_, err = c.br.ReadSlice('\n')
		}
		return err
	case h.length < 0 || h.length > maxResponseBytes:
		return errors.New("response has no usable length")
	}
	if cap(c.body) < h.length {
		c.body = make([]byte, h.length)
	}
	c.body = c.body[:h.length]
	_, err = io.ReadFull(c.br, c.body)
	return err
}
