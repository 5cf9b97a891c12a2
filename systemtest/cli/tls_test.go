//go:build long || system

package cli

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestCommandsUseHTTPS(t *testing.T) {
	t.Parallel()
	authority, withKey := fixture.Certificate(t)
	c := harness.StartCluster(t, 1, "--tls-cert", withKey, "--tls-key", withKey)
	s := harness.NewShell(t, c.Members[0])
	address := "https://" + c.Members[0].HTTP
	s.Env = append(s.Env, "FASTQUEUE_URL="+address, "FASTQUEUE_TOKEN="+c.Token())
	s.Refused(harness.ExitUnavailable, "--ca-file", "queue", "list")
	s.Refused(harness.ExitUnavailable, "Use one of its names", "queue", "list", "--ca-file", authority, "--url", strings.Replace(address, "127.0.0.1", "localhost", 1))
	s.Refused(harness.ExitUsage, "no certificate in PEM format", "queue", "list", "--ca-file", s.File("empty.pem", ""))
	s.Env = append(s.Env, "FASTQUEUE_CA_FILE="+authority)
	s.OK("queue", "create", "jobs")
	s.OK("send", "jobs", "hello")
	if got := s.OK("cluster", "status"); !strings.Contains(got, address) || !strings.Contains(got, "Without HTTPS (--plain-http): n0.") {
		t.Errorf("cluster status says nothing of HTTPS:\n%s", got)
	}
	for _, mode := range [][]string{{"--http"}, {}} {
		args := append([]string{"bench", "--duration", "100ms", "--callers", "2", "--url", address, "--url", address}, mode...)
		if got := s.OK(args...); !strings.Contains(got, "failed operations 0") {
			t.Errorf("%v:\n%s", args, got)
		}
	}
}
