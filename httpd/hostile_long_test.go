//go:build long

package httpd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// The test sends requests that no HTTP library would send. The server must stay healthy and keep no
// memory.
func TestInvalidHTTP(t *testing.T) {
	a := listening(t, Limits{ReadHeader: time.Second, Read: time.Second, Idle: 100 * time.Millisecond})
	good := "\r\nHost: x\r\nAuthorization: Bearer " + a.token
	post := "POST /v1/queue/q HTTP/1.1" + good
	deep := func(open string) string {
		return `{"Action":"SendMessage","MessageBody":"x","x":` + strings.Repeat(open, 100_000)
	}
	body := func(s string) string { return fmt.Sprintf("%s\r\nContent-Length: %d\r\n\r\n%s", post, len(s), s) }
	requests := []struct {
		name, request string
		statuses      string // possible ones, separated by spaces
	}{
		{"100,000 arrays", body(deep("[")), "400"},
		{"100,000 objects", body(deep(`{"a":`)), "400"},
		{"NUL in JSON", body("{\"Action\":\"SendMessage\",\"MessageBody\":\"a\x00b\"}"), "400"},
		{"bad UTF-8", body("{\"Action\":\"SendMessage\",\"MessageBody\":\"\xc3\x28\"}"), "400"},
		{"a name given twice", body(`{"Action":"SendMessage","Action":"ReceiveMessage","MessageBody":"x"}`), "400"},
		{"a huge number", body(`{"Action":"ReceiveMessage","WaitTimeSeconds":1` + strings.Repeat("0", 100_000) + `}`), "400"},
		{"gzip", post + "\r\nContent-Encoding: gzip\r\nContent-Length: 4\r\n\r\n\x1f\x8b\x08\x00", "415"},
		{"two encodings", post + "\r\nContent-Encoding: identity\r\nContent-Encoding: gzip\r\nContent-Length: 2\r\n\r\n{}", "400 415"},
		{"chunked garbage", post + "\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n{}\r\n0\r\n\r\n", "400"},
		{"an endless chunk size", post + "\r\nTransfer-Encoding: chunked\r\n\r\n" + strings.Repeat("f", 100_000), "400"},
		{"an endless chunk extension", post + "\r\nTransfer-Encoding: chunked\r\n\r\n1;" + strings.Repeat("x", 100_000), "400"},
		{"gzip as transfer encoding", post + "\r\nTransfer-Encoding: gzip\r\n\r\n", "501"},
		{"two lengths", post + "\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\n{}", "400"},
		{"a negative length", post + "\r\nContent-Length: -1\r\n\r\n{}", "400"},
		{"a length beyond all numbers", post + "\r\nContent-Length: 99999999999999999999\r\n\r\n", "400"},
		{"a body that does not come", post + "\r\nContent-Length: 1000000\r\n\r\n{", "400"},
		{"no host", "GET /livez HTTP/1.1\r\n\r\n", "400"},
		{"two hosts", "GET /livez HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "400"},
		{"NUL in the path", "GET /v1/queues/a\x00b HTTP/1.1" + good + "\r\n\r\n", "400"},
		{"NUL in a header", "GET /livez HTTP/1.1\r\nHost: x\r\nX: a\x00b\r\n\r\n", "400"},
		{"a space before a colon", "GET /livez HTTP/1.1\r\nHost: x\r\nX : y\r\n\r\n", "400"},
		{"a folded header", "GET /livez HTTP/1.1\r\nHost: x\r\nX: y\r\n z\r\n\r\n", "200 400"},
		{"10,000 headers", "GET /livez HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("A: b\r\n", 10_000) + "\r\n", "431"},
		{"a header of 1 MiB", "GET /livez HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("x", 1<<20) + "\r\n\r\n", "431"},
		{"a path of 1 MiB", "GET /" + strings.Repeat("x", 1<<20) + " HTTP/1.1\r\nHost: x\r\n\r\n", "431"},
		{"a cookie jar", "GET /livez HTTP/1.1\r\nHost: x\r\nCookie: " + strings.Repeat("a=b; ", 5_000) + "\r\n\r\n", "200 431"},
		{"HTTP/1.0", "GET /livez HTTP/1.0\r\n\r\n", "200"},
		{"HTTP/0.9", "GET /livez\r\n\r\n", "400"},
		{"HTTP/2 without asking", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "404 400 505"},
		{"HTTP/9.9", "GET /livez HTTP/9.9\r\nHost: x\r\n\r\n", "505"},
		{"an absolute URI", "GET http://elsewhere/livez HTTP/1.1\r\nHost: x\r\n\r\n", "200"},
		{"a proxy's request", "CONNECT elsewhere:443 HTTP/1.1\r\nHost: elsewhere:443\r\n\r\n", "404 405"},
		{"an upgrade", "GET /livez HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nHTTP2-Settings: AAA\r\n\r\n", "200"},
		{"TLS", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + strings.Repeat("\x00", 500), "400"},
		{"a long method", strings.Repeat("G", 10_000) + " / HTTP/1.1\r\nHost: x\r\n\r\n", "400 404 405"},
		{"line breaks only", strings.Repeat("\r\n", 1_000), "400"},
		{"smuggled", post + "\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /livez HTTP/1.1\r\nHost: x\r\n\r\n", "400"},
	}
	run := func() {
		var ended sync.WaitGroup
		for _, c := range requests {
			conn := a.dial()
			ended.Go(func() {
				// The server may close the connection while it still gets bytes.
				_, _ = io.WriteString(conn, c.request)
				text, _ := io.ReadAll(io.LimitReader(conn, 1<<20))
				if err := conn.Close(); err != nil {
					t.Errorf("%s: %v", c.name, err)
				}
				status := ""
				if fields := strings.Fields(string(text)); len(fields) > 1 {
					status = fields[1]
				}
				lost := len(text) == 0 && c.statuses == "431" // the connection closed before the client could read the response
				if !slices.Contains(strings.Fields(c.statuses), status) && !lost {
					t.Errorf("%s: response %q, want %s", c.name, decode.Clip(string(text)), c.statuses)
				}
			})
		}
		ended.Wait()
	}
	run()
	leavesNothing(t, a, run)
}
