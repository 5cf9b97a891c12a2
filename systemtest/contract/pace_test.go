//go:build system

package contract

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"
)

const (
	maxRunnablePerCPU = 3
	pacePause         = 100 * time.Millisecond // lets the previous variant start its worker
	maxPaceWait       = 2 * time.Second        // so that other programs cannot hold the tests up forever
)

var pacing sync.Mutex

// waitForCPU lets variants begin one at a time, while the CPUs have room. A worker needs up to two
// CPU seconds to start, so dozens that start together would use up the deadlines of their cases.
func waitForCPU() {
	pacing.Lock()
	defer pacing.Unlock()
	for end := time.Now().Add(maxPaceWait); time.Now().Before(end); {
		time.Sleep(pacePause)
		if runnableThreads() <= maxRunnablePerCPU*runtime.NumCPU() {
			return
		}
	}
}

// runnableThreads returns how many threads use or wait for a CPU, or 0 if the system does not tell.
func runnableThreads() (n int) {
	text, _ := os.ReadFile("/proc/loadavg")
	var average float64
	_, _ = fmt.Sscanf(string(text), "%f %f %f %d/", &average, &average, &average, &n)
	return n
}
