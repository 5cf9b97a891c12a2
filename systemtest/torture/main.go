// Command torture tests FastQueue with injected faults. It runs clusters of real processes under
// load and checks what the clients saw against the guarantees in docs/reliability.md.
//
// Package trial runs a round: nodes starts a cluster, load runs clients, fault injects faults, and
// history checks the guarantees. Faults use clock, damage, faultfs, netns and proxy. Package seeded
// builds the binary with known bugs.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
)

func main() {
	slog.SetLogLoggerLevel(slog.LevelError) // the load provokes the client's warnings on purpose
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := newRootCommand().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "torture:", err)
		os.Exit(1)
	}
}

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "torture",
		Short:         "Test FastQueue with injected faults",
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.AddCommand(newRunCommand(), newShortCommand(), newSeededBugsCommand(), newReportCommand(), newListCommand())
	return root
}

// errFailed ends a command that has already printed what is wrong.
var errFailed = errors.New("the checks failed")

func newListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the faults and what this machine lacks to inject them",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			table := tabwriter.NewWriter(c.OutOrStdout(), 0, 0, 2, ' ', 0)
			for _, f := range fault.All() {
				about := f.Description()
				if missing := f.Needs().Missing(); missing != "" {
					about += " (unavailable: needs " + missing + ")"
				}
				fmt.Fprintf(table, "%s\t%s\n", f.Name(), about)
			}
			return table.Flush()
		},
	}
}
