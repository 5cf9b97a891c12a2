package httpd

import (
	"os"
	"regexp"
	"strconv"
	"testing"
)

// deployedNumber returns the number that a pattern captures in a file of deploy.
func deployedNumber(t *testing.T, file, pattern string) int64 {
	t.Helper()
	text, err := os.ReadFile("../deploy/" + file)
	noError(t, err)
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s lacks %s", file, pattern)
	}
	n, err := strconv.ParseInt(string(found[1]), 10, 64)
	noError(t, err)
	return n
}

func TestProxyAllowsMoreThanOneCallerCanHold(t *testing.T) {
	const nodes, proxyOwnFiles = 3, 1_000
	s := newAPI(t).server
	connections := deployedNumber(t, "haproxy.cfg", `(?m)^ +maxconn (\d+)`)
	if held := nodes * s.polls.Connections.MaxPerUser(); connections <= held {
		t.Errorf("HAProxy allows %d connections, and one caller can hold %d", connections, held)
	}
	streams := deployedNumber(t, "haproxy.cfg", `be_conn gt (\d+)`)
	if held := nodes * s.streams.Places.MaxPerUser(); streams <= held || streams >= connections {
		t.Errorf("HAProxy allows %d streams of %d connections, and one caller can hold %d", streams, connections, held)
	}
	files := deployedNumber(t, "compose.yaml", `(?s)\n  haproxy:.*?nofile: (\d+)`)
	if files < 2*connections+proxyOwnFiles {
		t.Errorf("HAProxy can open %d files for %d connections", files, connections)
	}
}
