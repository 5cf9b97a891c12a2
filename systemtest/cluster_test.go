package systemtest

import (
	"strings"
	"testing"
	"time"
)

func TestConfirmedMessagesSurviveAKillOfAllNodes(t *testing.T) {
	surviveKillOfAll(t, startCluster(t, 3))
}

func surviveKillOfAll(t *testing.T, c *testCluster) {
	l := startLoad(c)
	l.waitAcknowledged(500, 50)
	for _, n := range c.nodes {
		n.kill()
	}
	for _, n := range c.nodes {
		n.start()
	}
	for _, n := range c.nodes {
		n.waitReady()
	}
	l.waitWriteAfter(time.Now())
	l.finish()
}

func TestServeRejectsWrongAddresses(t *testing.T) {
	binary := plainBinary(t)
	tests := []struct {
		name  string
		flags []string
		want  string // in the error message
	}{
		{"wildcard cluster address", []string{"--cluster-addr", "0.0.0.0:0"}, "--advertise-cluster"},
		{"wildcard API address", []string{"--http-addr", "0.0.0.0:0"}, "--advertise-http"},
		{"wildcard in IPv6", []string{"--cluster-addr", "[::]:0"}, "--advertise-cluster"},
		{"unknown log store", []string{"--log-store", "paper"}, "bolt"},
		{"unknown log format", []string{"--log-format", "xml"}, "json"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			defaults := []string{"serve", "--data-dir", t.TempDir(), "--http-addr", freeAddress(t), "--cluster-addr", freeAddress(t)}
			refusal(t, startProcess(t, "serve", binary, testEnv(), append(defaults, test.flags...)), test.want)
		})
	}
}

// refusal waits until a process has failed. The last line of its output must contain a text.
func refusal(t *testing.T, p *process, want string) {
	t.Helper()
	code := p.wait()
	lines := strings.Split(strings.TrimSpace(p.Output()), "\n")
	if code <= 0 || !strings.Contains(lines[len(lines)-1], want) {
		t.Errorf("ended with code %d, want an error; last line %q, want %q in it", code, lines[len(lines)-1], want)
	}
}
