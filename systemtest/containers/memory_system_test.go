//go:build system

package containers

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// floodTime only ends a flood that makes no progress.
const floodTime = 8 * time.Minute

func TestSystemContainersSurviveAFlood(t *testing.T) {
	// Runs alone, because its floods take all CPUs and several gigabytes.
	p := enterPodman(t, "curl")
	if p == nil {
		return
	}
	for _, limitMiB := range []int{256, 512, 2048} {
		for _, count := range []int{1, 3} {
			t.Run(fmt.Sprintf("%dMiB,%dnodes", limitMiB, count), func(t *testing.T) {
				nodes := p.startNodes(t, count, fmt.Sprintf("--memory %dm --memory-swap %[1]dm", limitMiB))
				checkReportsLimit(nodes[0], limitMiB)
				f := newFlood(t, nodes)
				whileAllLive(t, nodes, "over HTTP", func(ctx context.Context) { f.run(ctx, f.overHTTP) })
				if limitMiB <= 512 && f.rejected.Load() == 0 {
					t.Error("no request got status 503, so the flood has not reached a budget")
				}
				whileAllLive(t, nodes, "over streams", func(ctx context.Context) { f.run(ctx, f.overStream) })
				t.Logf("%d jobs were confirmed, and %d calls got status 503", f.jobs.confirmedJobs(), f.rejected.Load())
				if missing := f.jobs.missing(); len(missing) > 0 {
					t.Fatalf("%d confirmed jobs have not arrived", len(missing))
				}

				// After a crash, a node applies the end of its log again, as fast as its disk can read.
				for _, c := range nodes {
					c.Run("podman restart --time 0 " + c.name)
				}
				whileAllLive(t, nodes, "after a crash", func(ctx context.Context) {
					for _, c := range nodes {
						_, err := newAdmin(t, c.url).Send(ctx, floodQueue, client.Message{Body: "last"})
						if err != nil {
							t.Error(err)
						}
						waitReady(t, c.url)
					}
				})
			})
		}
	}
}

func checkReportsLimit(c container, limitMiB int) {
	c.t.Helper()
	if log := c.Run("podman logs " + c.name + " 2>&1"); !strings.Contains(log, fmt.Sprintf(`"limit":"%d MiB"`, limitMiB)) {
		c.t.Errorf("the log does not name the limit:\n%s", log)
	}
	metric := c.Run("curl --fail --silent " + c.url + "/metrics | sed -n 's/^fastqueue_memory_limit_bytes //p'")
	if bytes, err := strconv.ParseFloat(metric, 64); err != nil || int(bytes) != limitMiB<<20 {
		c.t.Errorf("fastqueue_memory_limit_bytes is %q, want %d", metric, limitMiB<<20)
	}
}

var anonymousKiB = regexp.MustCompile(`RssAnon:\s*(\d+) kB`)

// whileAllLive runs a load, and ends it and the test if a node ends. It logs the peaks of their memory.
func whileAllLive(t *testing.T, nodes []container, name string, load func(context.Context)) {
	t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(t.Context(), floodTime, fmt.Errorf("the load has not ended within %s", floodTime))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var watchers sync.WaitGroup
	peaksMiB := make([]int, len(nodes))
	for i, c := range nodes {
		status := "/proc/" + c.inspect("{{.State.Pid}}") + "/status"
		watchers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				text, _ := os.ReadFile(status) // an ended process has none
				match := anonymousKiB.FindSubmatch(text)
				if match == nil {
					stop(fmt.Errorf("%s has ended, and exit code 137 means that the kernel has killed it", c.name))
					return
				}
				kiB, _ := strconv.Atoi(string(match[1])) // these are digits
				peaksMiB[i] = max(peaksMiB[i], kiB>>10)
			}
		})
	}
	load(ctx)
	stop(nil)
	watchers.Wait()
	t.Logf("%s: %.0f s, with peaks of %v MiB", name, time.Since(began).Seconds(), peaksMiB)
	if err := context.Cause(ctx); err != context.Canceled {
		for _, c := range nodes {
			t.Log(c.inspect("{{.Name}} is {{.State.Status}}, with exit code {{.State.ExitCode}}"))
		}
		t.Fatalf("%s: %v", name, err)
	}
}
