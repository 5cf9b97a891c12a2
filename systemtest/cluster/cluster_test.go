//go:build long || system

package cluster

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestConfirmedMessagesSurviveAKillOfAllNodes(t *testing.T) {
	t.Parallel()
	surviveKillOfAll(t, harness.StartCluster(t, 3))
}

func surviveKillOfAll(t *testing.T, c *harness.Cluster) {
	l := harness.StartLoad(c)
	l.MustWaitAcknowledged(500, 50)
	for _, n := range c.Members {
		n.MustKill()
	}
	for _, n := range c.Members {
		n.MustStart()
	}
	for _, n := range c.Members {
		n.MustWaitReady()
	}
	l.MustWaitWriteAfter(time.Now())
	l.MustFinish()
}

func TestServeRejectsWrongAddresses(t *testing.T) {
	t.Parallel()
	binary := harness.Program(t)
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
			defaults := []string{"serve", "--data-dir", t.TempDir(), "--http-addr", fixture.FreeAddress(t), "--cluster-addr", fixture.FreeAddress(t)}
			env := fixture.HomeEnv(t.TempDir(), harness.Environment()...)
			harness.Refusal(t, harness.StartProcess(t, "serve", binary, env, append(defaults, test.flags...)), test.want)
		})
	}
}
