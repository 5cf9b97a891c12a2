package node

import (
	"log"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// The standard streams of a node.
var (
	stdout, stderr = &output{to: os.Stdout}, &output{to: os.Stderr}
	isNode         atomic.Bool
)

// protectStreams keeps a closed or blocked stream from ending or stopping the process.
func protectStreams() {
	isNode.Store(true)
	signal.Ignore(syscall.SIGPIPE)
	log.SetOutput(stderr) // some libraries use the standard logger
}

func droppedLines() prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "fastqueue_log_lines_dropped_total",
		Help: "Log lines that were lost, because standard error was blocked or closed.",
	}, func() float64 { return float64(stderr.dropped.Load()) })
}

// BeginExit writes the last log lines of a node. From then on, the process exits with the code
// within two seconds, even if it hangs while it prints its error. Other commands are not affected.
func BeginExit(code int) {
	if isNode.Load() {
		stderr.flush(exitPatience)
		time.AfterFunc(exitPatience, func() { cli.Exit(code) })
	}
}
