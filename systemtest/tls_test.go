package systemtest

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

func TestCommandsUseHTTPS(t *testing.T) {
	authority, withKey := fixture.Certificate(t)
	c := startCluster(t, 1, "--tls-cert", withKey, "--tls-key", withKey)
	s := newShell(t, c.nodes[0])
	address := "https://" + c.nodes[0].HTTP
	s.env = append(s.env, "FASTQUEUE_URL="+address, "FASTQUEUE_TOKEN="+c.Token())
	s.refused(exitUnavailable, "--ca-file", "queue", "list")
	s.refused(exitUnavailable, "Use one of its names", "queue", "list", "--ca-file", authority, "--url", strings.Replace(address, "127.0.0.1", "localhost", 1))
	s.refused(exitUsage, "no certificate in PEM format", "queue", "list", "--ca-file", s.file("empty.pem", ""))
	s.env = append(s.env, "FASTQUEUE_CA_FILE="+authority)
	s.ok("queue", "create", "jobs")
	s.ok("send", "jobs", "hello")
	if got := s.ok("cluster", "status"); !strings.Contains(got, address) || !strings.Contains(got, "Without HTTPS (--plain-http): n0.") {
		t.Errorf("cluster status says nothing of HTTPS:\n%s", got)
	}
	for _, mode := range [][]string{{"--http"}, {}} {
		args := append([]string{"bench", "--duration", "100ms", "--callers", "2", "--url", address, "--url", address}, mode...)
		if got := s.ok(args...); !strings.Contains(got, "failed operations 0") {
			t.Errorf("%v:\n%s", args, got)
		}
	}
}
