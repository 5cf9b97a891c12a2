//go:build system

package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	jobsPerLeader = 300
	maxAttempts   = 3
	tick          = "tick" // the body of the scheduled jobs
)

// TestSystemArm64 runs n3 as an arm64 binary under an emulator. That shows differences in
// arithmetic and in formats, but not the weaker memory ordering of real hardware.
func TestSystemArm64(t *testing.T) {
	t.Parallel()
	if runtime.GOARCH != "amd64" {
		t.Skip("the other two nodes need an amd64 machine")
	}
	if !sandbox.Enter(t, append([]string{"qemu-aarch64"}, programs...)...) {
		return
	}
	emulated := buildForArm64(t)
	const slow = "FASTQUEUE_HEARTBEAT=2s" // for the emulator
	c := startCluster(t, map[string][]string{
		"n1": {slow}, "n2": {slow}, "n3": {slow, "PATH=" + filepath.Dir(emulated) + ":" + os.Getenv("PATH")},
	})
	running, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", c.running["n3"].PID()))
	if err != nil || !strings.Contains(running, "qemu-aarch64") {
		t.Fatalf("n3 runs %s (%v)", running, err)
	}
	// The odd numbers make the divisions of the rate limits inexact.
	c.admin(`fastqueue queue create limiter --limiter --max-per-period 211 --rate-period 3
		fastqueue queue create dead
		fastqueue queue create limited --limited-by limiter --max-per-second 61 --max-per-period-per-group 29 --rate-period 3 \
			--max-attempts ` + strconv.Itoa(maxAttempts) + ` --retry-delay 1 --max-retry-delay 3 --dead-letter-queue dead --keep-finished 1h
		fastqueue schedule create ticks --cron '* * * * *' --time-zone Australia/Lord_Howe --queue limited --body ` + tick)

	for _, leader := range []string{"n1", "n3"} {
		c.lead(leader)
		runLimitedJobs(t, c.config(leader))
		c.await(leader+" still leads", func(s admin.Cluster) bool { return s.Leader == leader }, leader)
		c.compareHashes()

		c.admin(fmt.Sprintf("fastqueue backup %s.fqb --url https://%[1]s:9080", leader))
		check := " restore " + leader + ".fqb --check 2>&1"
		onAmd64, onArm64 := c.shell.Run("fastqueue"+check), c.shell.Run(emulated+check)
		if onAmd64 != onArm64 || !strings.Contains(harness.Line(onAmd64, "problems"), "none") {
			t.Errorf("in the backup of %s, amd64 finds\n%s\nand arm64\n%s", leader, onAmd64, onArm64)
		}
	}
}

// buildForArm64 returns a script "fastqueue" that runs the working tree's program under the emulator.
func buildForArm64(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	binary, script := filepath.Join(dir, "fastqueue-arm64"), filepath.Join(dir, "fastqueue")
	build := exec.Command("../../scripts/go.sh", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "../../cmd/fastqueue")
	build.Env = append(os.Environ(), "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build for arm64: %v\n%s", err, out)
	}
	must(t, os.WriteFile(script, []byte("#!/bin/sh\nexec qemu-aarch64 "+binary+" \"$@\"\n"), 0o755))
	return script
}

// runLimitedJobs returns when its jobs and a scheduled one have run. Every third job fails until it is dead.
func runLimitedJobs(t *testing.T, config client.Config) {
	t.Helper()
	library, err := client.New(config)
	must(t, err)
	defer library.Close()
	start := time.Now()
	var mu sync.Mutex
	runs := map[string]int{}
	ctx, cancel := context.WithCancel(t.Context())
	var worker sync.WaitGroup
	defer worker.Wait()
	defer cancel()
	worker.Go(func() {
		err := library.Work(ctx, "limited", client.WorkerOptions{Concurrency: 8}, func(_ context.Context, d client.Delivery) error {
			mu.Lock()
			defer mu.Unlock()
			if d.Body != tick || d.Sent().After(start) { // An earlier tick is from the previous leader.
				runs[d.Body]++
			}
			if strings.HasPrefix(d.Body, "fail") {
				return errors.New("the job asks for a backoff")
			}
			return nil
		})
		if ctx.Err() == nil {
			t.Errorf("the worker has stopped: %v", err)
		}
	})

	wanted := map[string]int{tick: 1}
	for i := range jobsPerLeader {
		body, attempts := fmt.Sprint("succeed-", i), 1
		if i%3 == 0 {
			body, attempts = fmt.Sprint("fail-", i), maxAttempts
		}
		wanted[body] = attempts
		_, err := library.Send(ctx, "limited", client.Message{
			Body: body, Group: fmt.Sprint("group-", i%7), Priority: i % 4, Delay: time.Duration(i%2) * time.Second,
		})
		must(t, err)
	}
	harness.EventuallyWithin(t, 2*nodes.CatchUpTimeout, "all jobs run", func() error {
		mu.Lock()
		defer mu.Unlock()
		for body, attempts := range wanted {
			if runs[body] < attempts {
				return fmt.Errorf("%s has run %d times, want %d", body, runs[body], attempts)
			}
		}
		return nil
	})
}

// compareHashes waits until all nodes have applied the same log entries. Their hashes cover the
// results of all those entries, and must be equal.
func (c *cluster) compareHashes() {
	c.t.Helper()
	harness.EventuallyWithin(c.t, nodes.CatchUpTimeout, "the nodes have equal state hashes", func() error {
		var latest []admin.StateHash
		for _, name := range names {
			status, err := c.status(name)
			if err != nil || len(status.StateHashes) == 0 {
				return fmt.Errorf("%s has no state hash (%v)", name, err)
			}
			latest = append(latest, slices.MaxFunc(status.StateHashes, func(a, b admin.StateHash) int { return cmp.Compare(a.Index, b.Index) }))
		}
		for _, other := range latest[1:] {
			if other.Index != latest[0].Index {
				return fmt.Errorf("they are at different log entries: %v", latest)
			}
			if other.Hash != latest[0].Hash {
				return nodes.Permanent(fmt.Errorf("they differ: %v", latest))
			}
		}
		c.t.Logf("all nodes have the hash %s at log entry %d", latest[0].Hash, latest[0].Index)
		return nil
	})
}
