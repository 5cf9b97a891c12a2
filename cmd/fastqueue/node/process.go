package node

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/pprof"
	"strings"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// startCPUProfile writes a CPU profile to a file until stop is called. It does nothing without a
// path.
func startCPUProfile(path string) (stop func() error, err error) {
	if path == "" {
		return func() error { return nil }, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, fmt.Errorf("--cpu-profile: %w", err)
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return nil, fmt.Errorf("--cpu-profile: %w", err)
	}
	return func() error {
		pprof.StopCPUProfile()
		return file.Close()
	}, nil
}

// openFiles returns the largest number of open files. Go has already raised the soft limit to the
// hard limit.
func openFiles() (int, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("limit of open files: %w", err)
	}
	return int(min(limit.Cur, math.MaxInt32)), nil
}

// NewRegistry returns the metrics registry, with the metrics of the process. The node and its API
// add their own.
func NewRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	number, commit, _ := strings.Cut(cli.Version(), " ")
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "fastqueue_build_info", Help: "Always 1. The labels describe this build.",
		ConstLabels: prometheus.Labels{"version": number, "commit": commit, "go": runtime.Version()},
	})
	build.Set(1)
	registry.MustRegister(droppedLines(), memoryLimitGauge(), build, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
}
