package port

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

const testDeadline = 30 * time.Second

// newServer starts a server on a free port.
func newServer(t testing.TB, handler http.HandlerFunc, change func(*Config)) (*Server, string) {
	t.Helper()
	s := unstarted(handler, change)
	return s, serving(t, s.Serve, s.Shutdown)
}

func unstarted(handler http.HandlerFunc, change func(*Config)) *Server {
	s := &Config{
		Handler: handler, Logger: hclog.NewNullLogger(), Opened: func(int) {},
		ReadHeader: testDeadline, Read: testDeadline, Write: testDeadline, Idle: testDeadline, HeaderBytes: 12 << 10, Connections: 100,
	}
	s.WhenFull = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	if change != nil {
		change(s)
	}
	return New(*s)
}

// serving serves on a free port until the test ends.
func serving(t testing.TB, serve func(net.Listener) error, shutdown func(context.Context) error) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
		defer cancel()
		if err := shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "Server closed") {
			t.Errorf("Serve ended with %v", err)
		}
	})
	return l.Addr().String()
}

func dial(t testing.TB, address string) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(testDeadline)); err != nil {
		t.Fatal(err)
	}
	return c.(*net.TCPConn)
}

// echo describes the request in a header of the response, which HEAD returns, too.
func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var names []string
	for name, values := range r.Header {
		names = append(names, fmt.Sprintf("%s=%q", name, values))
	}
	slices.Sort(names)
	w.Header().Set("Seen", fmt.Sprintf("%s %q host %q %s length %d read %d %08x error %t close %t %s", r.Method, r.RequestURI, r.Host, r.Proto,
		r.ContentLength, len(body), crc32.ChecksumIEEE(body), err != nil, r.Close, strings.Join(names, " ")))
	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("Content-Length", "0")
	w.WriteHeader(http.StatusOK)
}

// responsesTo is responsesOn for a new connection.
func responsesTo(t testing.TB, address, raw string) (lines []string) {
	t.Helper()
	return responsesOn(dial(t, address), raw)
}

// halfCloser is a connection whose sending side can close first.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

// responsesOn sends bytes, closes the sending side, and returns one line for each response.
func responsesOn(c halfCloser, raw string) (lines []string) {
	go func() { // a server may close before it has read everything
		_, _ = io.WriteString(c, raw)
		_ = c.CloseWrite()
	}()
	r := bufio.NewReader(c)
	for {
		a, err := http.ReadResponse(r, nil)
		if err != nil {
			break
		}
		line := a.Status
		if a.StatusCode == http.StatusOK {
			line += fmt.Sprintf(" %s close %t", a.Header.Get("Seen"), a.Close)
		}
		lines = append(lines, line)
		if _, err := io.Copy(io.Discard, a.Body); err != nil {
			break
		}
	}
	return lines
}

// compared starts this server and one of net/http, with the same limits and handler.
func compared(t testing.TB) (ours, theirs string) {
	t.Helper()
	_, ours = newServer(t, echo, nil)
	reference := &http.Server{Handler: http.HandlerFunc(echo), MaxHeaderBytes: 8 << 10} // net/http allows 4 KiB more
	return ours, serving(t, func(l net.Listener) error { return reference.Serve(drainingListener{l}) }, reference.Shutdown)
}

// drainingListener keeps net/http from closing a socket with unread bytes, which would lose a random number of responses.
type drainingListener struct{ net.Listener }

func (l drainingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return drainingConn{c.(*net.TCPConn)}, nil
}

type drainingConn struct{ *net.TCPConn }

func (c drainingConn) Close() error {
	_ = c.CloseWrite()
	_ = c.SetReadDeadline(time.Now().Add(testDeadline))
	_, _ = io.Copy(io.Discard, c.TCPConn)
	return c.TCPConn.Close()
}

const get, post = "GET /a?b=c HTTP/1.1\r\nHost: x\r\n", "POST /a HTTP/1.1\r\nHost: x\r\n"

// wire has requests that are valid, incomplete, old, wrong or malicious.
var wire = map[string]string{
	"a request":                       get + "\r\n",
	"two requests":                    get + "\r\n" + get + "X: y\r\n\r\n",
	"a body and a request":            post + "Content-Length: 3\r\n\r\nabc" + get + "\r\n",
	"line breaks after a body":        post + "Content-Length: 3\r\n\r\nabc\r\n" + get + "\r\n",
	"chunks and a request":            post + "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n" + get + "\r\n",
	"chunks with a trailer":           post + "Trailer: X\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nX: y\r\n\r\n" + get + "\r\n",
	"a chunk that is no number":       post + "Transfer-Encoding: chunked\r\n\r\nz\r\nabc\r\n0\r\n\r\n" + get + "\r\n",
	"a long body":                     post + "Content-Length: 100000\r\n\r\n" + strings.Repeat("x", 100_000) + get + "\r\n",
	"a body that is cut off":          post + "Content-Length: 10\r\n\r\nabc",
	"a header that is cut off":        "GET / HTTP/1.1\r\nHost: x\r\nX:",
	"nothing":                         "",
	"close":                           get + "Connection: close\r\n\r\n" + get + "\r\n",
	"close among others":              get + "Connection: x, close\r\n\r\n" + get + "\r\n",
	"HTTP/1.0":                        "GET / HTTP/1.0\r\n\r\n" + get + "\r\n",
	"HTTP/1.0 that keeps":             "GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" + get + "\r\n",
	"HEAD":                            "HEAD / HTTP/1.1\r\nHost: x\r\n\r\n" + get + "\r\n",
	"OPTIONS of a path":               "OPTIONS /a HTTP/1.1\r\nHost: x\r\n\r\n",
	"a whole URI":                     "GET http://elsewhere/a HTTP/1.1\r\nHost: x\r\n\r\n",
	"a proxy's request":               "CONNECT elsewhere:443 HTTP/1.1\r\nHost: elsewhere:443\r\n\r\n",
	"a method of its own":             "BREW /a HTTP/1.1\r\nHost: x\r\n\r\n",
	"no method":                       " /a HTTP/1.1\r\nHost: x\r\n\r\n",
	"no host":                         "GET / HTTP/1.1\r\n\r\n",
	"two hosts":                       get + "Host: y\r\n\r\n",
	"a wrong host":                    "GET / HTTP/1.1\r\nHost: x y\r\n\r\n",
	"a space before the colon":        get + "X : y\r\n\r\n",
	"a NUL in a value":                get + "X: a\x00b\r\n\r\n",
	"a NUL in the path":               "GET /\x00 HTTP/1.1\r\nHost: x\r\n\r\n",
	"a folded line":                   get + "X: a\r\n b\r\n\r\n",
	"line feeds only":                 strings.ReplaceAll(get+"\r\n"+get+"\r\n", "\r", ""),
	"two lengths":                     post + "Content-Length: 3\r\nContent-Length: 4\r\n\r\nabcd" + get + "\r\n",
	"one length twice":                post + "Content-Length: 3\r\nContent-Length: 3\r\n\r\nabc" + get + "\r\n",
	"a negative length":               post + "Content-Length: -3\r\n\r\nabc" + get + "\r\n",
	"a length with a sign":            post + "Content-Length: +3\r\n\r\nabc" + get + "\r\n",
	"an unknown encoding":             post + "Transfer-Encoding: gzip\r\n\r\nabc",
	"two encodings":                   post + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
	"an unknown expectation":          post + "Expect: tea\r\nContent-Length: 3\r\n\r\nabc",
	"a header as large as may be":     get + "X: " + strings.Repeat("x", 8<<10) + "\r\n\r\n" + get + "\r\n",
	"a header that is too large":      get + "X: " + strings.Repeat("x", 32<<10) + "\r\n\r\n" + get + "\r\n",
	"many small headers":              get + strings.Repeat("X: y\r\n", 4_000) + "\r\n",
	"the second header is too large":  get + "\r\n" + get + "X: " + strings.Repeat("x", 32<<10) + "\r\n\r\n",
	"HTTP/0.9":                        "GET /\r\n\r\n",
	"HTTP/9.9":                        "GET / HTTP/9.9\r\nHost: x\r\n\r\n",
	"TLS":                             "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + strings.Repeat("\x00", 500),
	"words":                           "hello there\r\n\r\n",
	"a request after a wrong one":     "GET / HTTP/1.1\r\nHost: x\r\nX\r\n\r\n" + get + "\r\n",
	"an upgrade":                      get + "Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
	"a path with a space":             "GET /a b HTTP/1.1\r\nHost: x\r\n\r\n",
	"a small chunk at a time":         post + "Transfer-Encoding: chunked\r\n\r\n" + strings.Repeat("1\r\nx\r\n", 5_000) + "0\r\n\r\n" + get + "\r\n",
	"a chunk with a long extension":   post + "Transfer-Encoding: chunked\r\n\r\n1;" + strings.Repeat("x", 5_000) + "\r\nx\r\n0\r\n\r\n",
	"a hundred requests in one piece": strings.Repeat(get+"\r\n", 100),
	"a wrong request among a hundred": strings.Repeat(get+"\r\n", 49) + get + "X\r\n\r\n" + strings.Repeat(get+"\r\n", 50),
	"a body of many lines":            post + "Content-Length: 3000\r\n\r\n" + strings.Repeat("\n", 3000) + get + "\r\n",
	"100 header lines":                get + strings.Repeat("X: y\r\n", 99) + "\r\n" + get + "\r\n",
	"100 long header lines":           get + strings.Repeat("X: "+strings.Repeat("y", 100)+"\r\n", 99) + "\r\n" + get + "\r\n",
}

// Both servers must find the same requests and bodies, reject the same ones, and close the
// connection after the same ones.
func TestSameRequestsAsNetHTTP(t *testing.T) {
	ours, theirs := compared(t)
	for name, raw := range wire {
		got, want := responsesTo(t, ours, raw), responsesTo(t, theirs, raw)
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n got %s\nwant %s", name, strings.Join(got, "\n     "), strings.Join(want, "\n     "))
		}
	}
}

func FuzzSameRequestsAsNetHTTP(f *testing.F) {
	for _, raw := range wire {
		f.Add(raw)
	}
	ours, theirs := compared(f)
	f.Fuzz(func(t *testing.T, raw string) {
		if len(raw) > 64<<10 {
			return
		}
		if strings.Contains(strings.ToLower(raw), "transfer-encoding") && // TestAmbiguousBodiesEndTheConnection
			(strings.Contains(strings.ToLower(raw), "content-length") || strings.Contains(raw, "HTTP/1.0")) {
			return
		}
		got, want := responsesTo(t, ours, raw), responsesTo(t, theirs, raw)
		if n := len(got) - 1; n >= 0 && n < len(want) && strings.HasPrefix(got[n], "431") {
			got, want = got[:n], want[:n] // net/http accepts more than 100 lines
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q:\n got %q\nwant %q", raw, got, want)
		}
	})
}
