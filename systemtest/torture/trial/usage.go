package trial

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Limits for growth during a round. Caches and pools may fill, but a leak grows with every request.
const (
	extraGoroutines = 100
	extraFiles      = 200
	extraMemory     = 512 << 20 // bytes
)

// usage contains the metrics of one node.
type usage struct {
	goroutines, files, memory float64 // files excludes those of the log and the state, memory is in bytes
	retries, storedResults    float64
	term                      float64
	trimmed                   float64 // finished jobs, in all queues
}

// measure reads the metrics of all nodes.
func measure(c *nodes.Cluster) ([]usage, error) {
	var all []usage
	for _, n := range c.Nodes {
		u, err := measureNode(n)
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
	return all, nil
}

func measureNode(n *nodes.Node) (u usage, err error) {
	status, page, err := n.Get("/metrics")
	if err != nil || status != http.StatusOK {
		return u, fmt.Errorf("read metrics of %s: %d %s, %w", n.Name, status, page, err)
	}
	wanted := map[string]*float64{
		"go_goroutines": &u.goroutines, "process_open_fds": &u.files, "process_resident_memory_bytes": &u.memory,
		"fastqueue_raft_term": &u.term, "fastqueue_command_retries_total": &u.retries, "fastqueue_command_retries_already_applied_total": &u.storedResults,
	}
	found := 0
	for line := range strings.Lines(page) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.HasPrefix(name, "fastqueue_queue_trimmed_jobs_total{") {
			jobs, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return u, fmt.Errorf("read metrics of %s: %w", n.Name, err)
			}
			u.trimmed += jobs
		}
		if value := wanted[name]; value != nil {
			if *value, err = strconv.ParseFloat(text, 64); err != nil {
				return u, fmt.Errorf("read metrics of %s: %w", n.Name, err)
			}
			found++
		}
	}
	if found != len(wanted) {
		return u, fmt.Errorf("read metrics of %s: found %d of %d", n.Name, found, len(wanted))
	}
	for _, pattern := range []string{"log/*.wal", "state/*/*.sst"} { // these files can stay open while they exist
		stored, err := filepath.Glob(filepath.Join(n.DataDir, pattern))
		if err != nil {
			return u, err
		}
		u.files -= float64(len(stored))
	}
	return u, nil
}

// leaks describes growth since before that is above the limits, or returns "".
func (u usage) leaks(before usage) string {
	if u.goroutines <= before.goroutines+extraGoroutines && u.files <= before.files+extraFiles && u.memory <= before.memory+extraMemory {
		return ""
	}
	return fmt.Sprintf("has %.0f goroutines, %.0f files and %.0f MiB, before %.0f, %.0f and %.0f MiB",
		u.goroutines, u.files, u.memory/(1<<20), before.goroutines, before.files, before.memory/(1<<20))
}

// checkLeaks waits until no node uses much more than before the load (I10).
func (r *round) checkLeaks(ctx context.Context) {
	r.cluster.CloseClients()
	err := nodes.Until(ctx, 2*nodes.Timeout, "resource usage is back to normal", func() error {
		after, err := measure(r.cluster)
		if err != nil {
			return err
		}
		for i, u := range after {
			if i >= len(r.before) {
				break
			}
			if more := u.leaks(r.before[i]); more != "" {
				return fmt.Errorf("%s %s", r.cluster.Nodes[i].Name, more)
			}
		}
		return nil
	})
	if err != nil {
		r.result.violation("I10 leak: %v", err)
	}
}

// readMetrics stores the latest metrics of each process and returns the highest Raft term. It runs
// before and after each fault, because a fault can reset the counters.
func (r *round) readMetrics() (term float64) {
	began, trimmed, responses := time.Now(), 0.0, 0
	var mu sync.Mutex
	var reads sync.WaitGroup // a node that hangs responds only with a timeout
	for _, n := range r.cluster.Nodes {
		if !n.Running() {
			continue
		}
		reads.Go(func() {
			u, err := measureNode(n)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.logf("%v", err)
				return
			}
			r.lastUsage[n.Process()] = u
			term, trimmed, responses = max(term, u.term), max(trimmed, u.trimmed), responses+1
		})
	}
	reads.Wait()
	if trimmed > r.trimmed {
		r.load.History().AddTrim(history.Span{Start: r.trimmedAt, End: time.Now()})
		r.logf("%.0f finished jobs were trimmed", trimmed-r.trimmed)
		r.trimmed = trimmed
	}
	if responses == len(r.cluster.Nodes) { // otherwise the missing node may have trimmed more
		r.trimmedAt = began
	}
	return term
}

// startQuiet marks the end of a fault.
func (r *round) startQuiet() { r.quietSince, r.term = time.Now(), r.readMetrics() }

// endQuiet runs before the next fault. An election since startQuiet means that the machine was too
// busy, and the checks treat this like a fault.
func (r *round) endQuiet() {
	if term := r.readMetrics(); term > r.term {
		r.load.History().AddFault(history.Span{Start: r.quietSince, End: time.Now()})
		r.logf("unexpected election within %s", time.Since(r.quietSince).Round(time.Millisecond))
	}
}

// countRetries sums up the metrics of all processes.
func (r *round) countRetries() (retries, storedResults int) {
	for _, u := range r.lastUsage {
		retries += int(u.retries)
		storedResults += int(u.storedResults)
	}
	return retries, storedResults
}
