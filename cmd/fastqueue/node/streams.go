package node

import (
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// protectStreams keeps a closed or blocked stream from ending or stopping the process.
func protectStreams() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // child processes would inherit signal.Ignore
	log.SetOutput(cli.BufferedStderr())                     // some libraries use the standard logger
}

func droppedLines() prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "fastqueue_log_lines_dropped_total",
		Help: "Log lines that were lost, because standard error was blocked or closed.",
	}, func() float64 { return float64(cli.BufferedStderr().Dropped.Load()) })
}
