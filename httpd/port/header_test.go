package port

import (
	"bufio"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// The header arrives in one piece, in several pieces, or after another request.
func TestHeaderLinesAreLimited(t *testing.T) {
	_, address := newServer(t, echo, nil)
	lines := func(n int, value string) string { return strings.Repeat("X: "+value+"\r\n", n-1) } // get has Host
	many := post + "Content-Length: 2000\r\n\r\n" + strings.Repeat("\n", 2000)
	for name, c := range map[string]struct {
		raw  string
		want int // responses before 431
	}{
		"short":                   {get + lines(101, "y") + "\r\n", 0},
		"long":                    {get + lines(101, strings.Repeat("y", 100)) + "\r\n", 0},
		"after a body with lines": {many + get + lines(101, "y") + "\r\n", 1},
		"without an end":          {get + lines(3000, ""), 0},
	} {
		got := responsesTo(t, address, c.raw)
		if len(got) != c.want+1 || got[c.want] != "431 Request Header Fields Too Large" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// net/http keeps a map entry for each name in the line Trailer, so each one counts as a line.
func TestTrailerNamesAreLimited(t *testing.T) {
	_, address := newServer(t, echo, nil)
	for names, want := range map[int]string{3: "200 OK", maxHeaderLines: "431 "} {
		trailer := "Trailer: X"
		for i := 1; i < names; i++ {
			trailer += ",X" + strconv.Itoa(i)
		}
		got := responsesTo(t, address, post+"Transfer-Encoding: chunked\r\n"+trailer+"\r\n\r\n0\r\n\r\n")
		if len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%d names: %q, want %s", names, got, want)
		}
	}
}

// net/http gives this request an unknown length and no body, and reads on while the handler runs.
func TestPrefaceOfHTTP2(t *testing.T) {
	_, address := newServer(t, echo, nil)
	if got := responsesTo(t, address, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"); len(got) != 1 {
		t.Errorf("%q, want one response", got)
	}
}

// The server does not wait for the end of a header that already has too many lines.
func TestIncompleteHeadersAreLimited(t *testing.T) {
	_, address := newServer(t, echo, nil)
	c := dial(t, address)
	if a, _ := exchange(t, c, bufio.NewReader(c), get+strings.Repeat("X:\r\n", 101)); a.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("status %s", a.Status)
	}
}

// Incomplete requests can fill the memory for large headers, but small headers always work.
func TestLargeHeadersAreLimited(t *testing.T) {
	s, address := newServer(t, echo, nil)
	large := get + "X: " + strings.Repeat("x", 2*smallHeader) + "\r\n\r\n"
	s.largeHeaders.Store(maxLargeHeaders)
	for _, c := range []struct{ raw, want string }{{large, "503 Service Unavailable"}, {get + "\r\n", "200 OK"}} {
		if got := responsesTo(t, address, c.raw); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("%d bytes: %q, want %s", len(c.raw), got, c.want)
		}
	}
	s.largeHeaders.Store(maxLargeHeaders - 1)
	if got := responsesTo(t, address, large+large); len(got) != 2 || !strings.HasPrefix(got[1], "200 OK") {
		t.Errorf("two large headers, one after the other: %q", got)
	}
}

// A proxy that finds a different end of the body would take the rest for the next request.
func TestAmbiguousBodiesEndTheConnection(t *testing.T) {
	_, address := newServer(t, echo, nil)
	const chunked, length, body = "Transfer-Encoding: chunked\r\n", "content-length: 4\r\n", "\r\n0\r\n\r\n"
	long := "X: " + strings.Repeat("x", 5<<10) + "\r\n"
	for name, c := range map[string]struct {
		raw   string
		close bool
	}{
		"a length and chunks":                  {post + length + chunked + body, true},
		"chunks and a length":                  {post + strings.ToUpper(chunked) + length + body, true},
		"a length and chunks in a long header": {post + length + long + chunked + body, true},
		"OPTIONS *":                            {"OPTIONS * HTTP/1.1\r\nHost: x\r\n" + length + chunked + body, true},
		"a trailer without CR":                 {post + chunked + "\r\n0\r\nX: y\n\n", true},
		"chunks":                               {post + chunked + body, false},
		"a length":                             {post + length + "\r\n0000", false},
		"a length in a long header":            {post + length + long + "\r\n0000", false},
		"chunks in HTTP/1.0":                   {"POST / HTTP/1.0\r\nConnection: keep-alive\r\n" + chunked + "\r\n", true},
		"HTTP/1.0":                             {"POST / HTTP/1.0\r\nConnection: keep-alive\r\n" + length + "\r\n0000", false},
	} {
		want := 2
		if c.close {
			want = 1
		}
		if got := responsesTo(t, address, c.raw+get+"\r\n"); len(got) != want || !strings.HasPrefix(got[0], "200 OK") {
			t.Errorf("%s: %q, want %d responses", name, got, want)
		}
	}
}

// A request that follows another one in the same packet has the same limits.
func TestPipelinedHeadersAreLimited(t *testing.T) {
	_, address := newServer(t, echo, nil)
	for _, first := range []string{get + "\r\n", post + "Content-Length: 1\r\n\r\nx", post + "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n"} {
		c := dial(t, address)
		r := bufio.NewReader(c)
		exchange(t, c, r, first+get+strings.Repeat("X:\r\n", 101))
		if a, _ := readResponse(t, r); a.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("after %q: status %s", first, a.Status)
		}
	}
}

func TestHeadersCanArriveInPieces(t *testing.T) {
	const text = post + "content-length: 4\r\nTransfer-Encoding: chunked\r\n\r\n"
	for split := range len(text) {
		var h header
		n := h.scan([]byte(text[:split])) + h.scan([]byte(text[split:]+"body\r\n"))
		if n != len(text) || h.lines != 4 || !h.hasLength || !h.hasEncoding {
			t.Errorf("split at %d: %d bytes, %+v", split, n, h)
		}
	}
}
