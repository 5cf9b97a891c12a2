//go:build long || system

package cluster

import (
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// Three nodes that have each run alone would otherwise look like one cluster behind a load balancer.
func TestNodeThatRanAloneWarnsAboutPeers(t *testing.T) {
	t.Parallel()
	own := fixture.FreeAddress(t)
	args := []string{"serve", "--data-dir", t.TempDir(), "--http-addr", fixture.FreeAddress(t), "--cluster-addr", own}
	alone := harness.StartProcess(t, "alone", harness.Program(t), fixture.HomeEnv(t.TempDir()), args)
	alone.Says("FastQueue is running")
	alone.MustSignal(syscall.SIGTERM)
	alone.MustWait()
	harness.StartProcess(t, "with peers", harness.Program(t), fixture.HomeEnv(t.TempDir()), append(args, "--peers", own+","+fixture.FreeAddress(t))).Says("only member of its cluster")
}
