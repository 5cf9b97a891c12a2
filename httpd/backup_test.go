package httpd

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

func TestBackupsAreDownloaded(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	r := a.must("GET", "/v1/backup", "")
	if r.body != "backup of entry 3" || r.header.Get("Content-Length") != "17" || r.header.Get("Content-Type") != "application/octet-stream" {
		t.Errorf("the response is %q with the header %v", r.body, r.header)
	}
	if r := a.must("HEAD", "/v1/backup", ""); r.body != "" || r.header.Get("Content-Length") != "17" {
		t.Errorf("the response to HEAD is %q with the header %v", r.body, r.header)
	}
	bob := a.user("bob")
	a.as(bob, func() { a.expectError(a.do("GET", "/v1/backup", ""), 403, errcode.Forbidden) })
	a.expectError(a.do("GET", "/v1/backup?consistency=old", ""), 400, errcode.Invalid)

	a.node.err = errNoLeader
	a.expectError(a.do("GET", "/v1/backup", ""), 503, cluster.CodeNoLeader)
	a.must("GET", "/v1/backup?consistency=stale", "")
	a.node.err = nil

	if _, err := a.node.Backup(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	a.expectError(a.do("GET", "/v1/backup", ""), 429, auth.CodeBusy)
}

// The client reads only the header until the node has given up.
func TestSlowDownloadsEnd(t *testing.T) {
	a := listening(t, Limits{Download: 50 * time.Millisecond})
	a.node.mu.Lock()
	a.node.backupText = strings.Repeat("x", 64<<20) // more than the buffers of a connection
	a.node.mu.Unlock()
	conn := a.dial()
	if _, err := fmt.Fprintf(conn, "GET /v1/backup HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer %s\r\n\r\n", a.token); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("the response is %v, %v", response, err)
	}
	defer response.Body.Close()
	select {
	case <-a.node.backupEnded:
	case <-time.After(30 * time.Second):
		t.Fatal("the backup has not ended")
	}
	if n, err := io.Copy(io.Discard, response.Body); err == nil {
		t.Errorf("the client got all %d bytes", n)
	}
}
