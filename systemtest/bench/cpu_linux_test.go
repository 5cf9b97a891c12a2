package bench

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// processCPU returns the CPU seconds of a running process. /proc would round them to 10 ms.
func processCPU(b *testing.B, p *nodes.Process) float64 {
	clock := int32(^p.PID()<<3 | 2) // what clock_getcpuclockid returns
	var used unix.Timespec
	must(b, unix.ClockGettime(clock, &used))
	return time.Duration(used.Nano()).Seconds()
}

// waitUntilIdle waits up to two seconds for the end of background work, such as a compaction, which
// would slow the next measurement.
func waitUntilIdle(b *testing.B, c *nodes.Cluster) {
	cpuSeconds := func() (sum float64) {
		for _, n := range c.Nodes {
			sum += processCPU(b, n.Process())
		}
		return sum
	}
	for range 50 {
		before := cpuSeconds()
		time.Sleep(40 * time.Millisecond)
		if cpuSeconds()-before < 0.015 {
			return
		}
	}
}
