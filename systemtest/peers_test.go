package systemtest

import (
	"syscall"
	"testing"
)

// Three nodes that have each run alone would otherwise look like one cluster behind a load balancer.
func TestNodeThatRanAloneWarnsAboutPeers(t *testing.T) {
	t.Parallel()
	own := freeAddress(t)
	args := []string{"serve", "--data-dir", t.TempDir(), "--http-addr", freeAddress(t), "--cluster-addr", own}
	alone := startProcess(t, "alone", plainBinary(t), nil, args)
	alone.says("FastQueue is running")
	alone.signal(syscall.SIGTERM)
	alone.wait()
	startProcess(t, "with peers", plainBinary(t), nil, append(args, "--peers", own+","+freeAddress(t))).says("only member of its cluster")
}
