package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

// shortOptions are the flags of "torture short".
type shortOptions struct {
	seed   uint64
	rounds int
}

func newShortCommand() *cobra.Command {
	var o shortOptions
	c := &cobra.Command{
		Use:   "short",
		Short: "Run the same short round as the system tests",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			dir, err := os.MkdirTemp("", "torture-")
			if err != nil {
				return err
			}
			binary := filepath.Join(dir, "fastqueue")
			if err := nodes.Build(c.Context(), binary); err != nil {
				return err
			}
			for i := range o.rounds {
				r, err := shortRun(c.Context(), c.OutOrStdout(), binary, filepath.Join(dir, fmt.Sprint(i)), o.seed+uint64(i))
				if err != nil {
					return err
				}
				if r.Err() != nil {
					printViolations(c.OutOrStdout(), r)
					fmt.Fprintf(c.OutOrStdout(), "data and logs: %s\nrepeat: scripts/go.sh run ./systemtest/torture short --seed %d\n", dir, r.Seed)
					return errFailed
				}
				fmt.Fprintln(c.OutOrStdout(), summary(r))
			}
			return os.RemoveAll(dir)
		},
	}
	c.Flags().Uint64Var(&o.seed, "seed", 1, "seed of the first round; each further round adds one")
	c.Flags().IntVar(&o.rounds, "rounds", 1, "number of rounds")
	return c
}

// shortRun runs the short round.
func shortRun(ctx context.Context, log io.Writer, binary, dir string, seed uint64) (*trial.Result, error) {
	p, err := trial.Short(binary, dir, seed, nil, "", "")
	if err != nil {
		return nil, err
	}
	p.Log = log
	return trial.Run(ctx, p)
}

// summary returns a one-line description of a round that passed.
func summary(r *trial.Result) string {
	return fmt.Sprintf("seed %d, log store %s, passed in %.0f s: %d faults, %d sends, %d deletes, %d sends with unknown outcome, %d of %d retries returned a stored result, %s",
		r.Seed, r.LogStore, r.Seconds, len(r.Injections), r.Sends, r.Deletes, r.Unknown, r.StoredResults, r.Retries, onStreams(r.Streams))
}

func printViolations(out io.Writer, r *trial.Result) {
	fmt.Fprintf(out, "seed %d: %v\n", r.Seed, r.Err())
	for _, v := range r.Violations {
		fmt.Fprintln(out, "  "+v)
	}
}
