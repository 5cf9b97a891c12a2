//go:build system

package soak

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// sample has values of one process, by their names in tolerances.
type sample map[string]float64

// sum adds the values of the lines with a prefix, in metrics or in a status file of /proc.
func sum(text, prefix string) (total float64) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) {
			value, _ := strconv.ParseFloat(strings.Fields(line)[1], 64)
			total += value
		}
	}
	return total
}

func sampleProcess(t *testing.T, p *nodes.Process) sample {
	if p.Exited() {
		t.Fatalf("%s has ended: %s", p.Name, p.Result())
	}
	status := harness.ReadText(t, fmt.Sprintf("/proc/%d/status", p.PID()))
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID()))
	harness.Must(t, err)
	return sample{
		"memory_MiB": sum(status, "RssAnon:") / 1024,
		"threads":    sum(status, "Threads:"),
		"open_files": float64(len(files)),
	}
}

func sampleWorker(t *testing.T, w *worker) sample {
	s := sampleProcess(t, w.Process.Process)
	w.mu.Lock()
	defer w.mu.Unlock()
	s["p99_ms"] = samplePeriod.Seconds() * 1000 // if no result has come at all
	if len(w.latencies) > 0 {
		s["p99_ms"] = quantile(w.latencies, 0.99)
	}
	w.latencies = nil
	return s
}

func metrics(t *testing.T, n *nodes.Node) (page string) {
	harness.Eventually(t, "the metrics of "+n.Name, func() (err error) {
		_, page, err = n.Get("/metrics")
		return err
	})
	return page
}

func sampleNode(t *testing.T, n *nodes.Node) sample {
	s := sampleProcess(t, n.Process())
	page := metrics(t, n)
	s["goroutines"] = sum(page, "go_goroutines ")
	s["quota_KiB"] = sum(page, "fastqueue_quota_bytes{") / 1024
	harness.Must(t, filepath.Walk(n.DataDir, func(path string, f fs.FileInfo, err error) error {
		if err == nil && !f.IsDir() { // the node deletes files in the meantime
			kind := "state"
			if strings.HasPrefix(path, n.DataDir+"/log/") {
				kind = "log"
			}
			s[kind+"_MiB"] += float64(f.Size()) / (1 << 20)
			s[kind+"_files"]++
		}
		return nil
	}))
	return s
}

func (s sample) print(at time.Duration, owner string) {
	line := fmt.Sprintf("%6s %-10s", at.Round(time.Second), owner)
	for _, name := range slices.Sorted(maps.Keys(s)) {
		line += fmt.Sprintf(" %s=%s", name, strings.TrimSuffix(fmt.Sprintf("%.1f", s[name]), ".0"))
	}
	fmt.Println(line)
}

// history has the samples of each owner, oldest first.
type history map[string][]sample

// take samples all processes. An election moves work between the nodes, so the history has their
// highest and their mean value instead of each node's.
func (h history) take(t *testing.T, at time.Duration, members []*nodes.Node, workers []*worker) {
	fmt.Print("load of the machine: ", harness.ReadText(t, "/proc/loadavg"))
	highest, mean := sample{}, sample{}
	for _, n := range members {
		s := sampleNode(t, n)
		s.print(at, n.Name)
		for name, value := range s {
			highest[name] = max(highest[name], value)
			mean[name] += value / float64(len(members))
		}
	}
	h["nodes, max"] = append(h["nodes, max"], highest)
	h["nodes, mean"] = append(h["nodes, mean"], mean)
	for _, w := range workers {
		s := sampleWorker(t, w)
		s.print(at, w.Name)
		h[w.Name] = append(h[w.Name], s)
	}
}

// report prints the table, and returns what has grown.
func (h history) report(t *testing.T) (grown []string) {
	fmt.Printf("\n%24s %8s %8s %8s %8s\n", "", "early", "late", "limit", "peak")
	for _, owner := range slices.Sorted(maps.Keys(h)) {
		for _, name := range slices.Sorted(maps.Keys(h[owner][0])) {
			var values []float64
			for _, s := range h[owner] {
				values = append(values, s[name])
			}
			v, peak := judge(values, tolerances[name]), slices.Max(values)
			fmt.Printf("%-12s%-12s %8.1f %8.1f %8.1f %8.1f\n",
				owner, name, v.early, v.late, v.limit, peak)
			if peak == 0 {
				t.Errorf("%s of %s was never measured", name, owner)
			}
			if v.grows() {
				grown = append(grown, name+" of "+owner)
			}
		}
	}
	return grown
}
