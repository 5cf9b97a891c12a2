package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/seeded"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

// minSeededLoad replaces trial.MinAcknowledged, because a bug can show after fewer requests.
const minSeededLoad = 2_000

// seededOptions are the flags of "torture seeded-bugs".
type seededOptions struct {
	seeds     int
	firstSeed uint64
	any       bool
	verbose   bool
	patched   bool // the clients of this process contain the bug
}

func newSeededBugsCommand() *cobra.Command {
	o := seededOptions{}
	c := &cobra.Command{
		Use:   "seeded-bugs [NAME...]",
		Short: "Check that the tests find the bugs in scripts/seeded_bugs",
		Long: `Check that the tests find the bugs in scripts/seeded_bugs.

Each patch adds one bug that breaks a guarantee. The command builds FastQueue with the patch and runs short rounds with several
seeds. Every round must report the broken guarantee. If the patch names a test, the command runs that test instead, and it must
fail. Without a NAME, the command tries all patches.`,
		RunE: func(c *cobra.Command, names []string) error { return o.run(c.Context(), c.OutOrStdout(), names) },
	}
	c.Flags().IntVar(&o.seeds, "seeds", 5, "number of rounds for each bug")
	c.Flags().Uint64Var(&o.firstSeed, "seed", 1, "seed of the first round; each further round adds one")
	c.Flags().BoolVar(&o.any, "any", false, "stop after the first round that finds the bug")
	c.Flags().BoolVarP(&o.verbose, "verbose", "v", false, "print the log of each round")
	c.Flags().BoolVar(&o.patched, "patched", false, "")
	if err := c.Flags().MarkHidden("patched"); err != nil {
		panic(err) // the flag exists
	}
	return c
}

func (o *seededOptions) run(ctx context.Context, out io.Writer, names []string) error {
	bugs, err := bugsNamed(ctx, names)
	if err != nil {
		return err
	}
	missed := 0
	for _, b := range bugs {
		find := o.findByRuns
		switch {
		case b.Test.Name != "":
			find = o.findByTest
		case b.InClient() && !o.patched:
			find = o.findByPatchedLoad
		}
		n, err := find(ctx, out, b)
		if err != nil {
			return fmt.Errorf("%s: %w", b.Name, err)
		}
		missed += n
	}
	if missed > 0 {
		fmt.Fprintf(out, "%d rounds did not find their bug\n", missed)
		return errFailed
	}
	return nil
}

// bugsNamed returns the named bugs, or all bugs if there are no names.
func bugsNamed(ctx context.Context, names []string) ([]*seeded.Bug, error) {
	root, err := nodes.Repository(ctx)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return seeded.List(root)
	}
	var bugs []*seeded.Bug
	for _, name := range names {
		b, err := seeded.Open(root, name)
		if err != nil {
			return nil, err
		}
		bugs = append(bugs, b)
	}
	return bugs, nil
}

// findByTest runs the test of a bug, which must fail.
func (o *seededOptions) findByTest(ctx context.Context, out io.Writer, b *seeded.Bug) (missed int, err error) {
	failure, err := b.RunTest(ctx)
	switch {
	case err != nil:
		return 0, err
	case failure == "":
		fmt.Fprintf(out, "%s: NOT FOUND by %s\n", b.Name, b.Test)
		return 1, nil
	}
	if o.verbose {
		fmt.Fprint(out, failure)
	}
	fmt.Fprintf(out, "%s: found by %s\n", b.Name, b.Test)
	return 0, nil
}

// findByPatchedLoad runs this command with the bug in its own clients.
func (o *seededOptions) findByPatchedLoad(ctx context.Context, out io.Writer, b *seeded.Bug) (missed int, err error) {
	dir, err := os.MkdirTemp("", "torture-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "torture")
	if err := b.Build(ctx, program, "./systemtest/torture"); err != nil {
		return 0, err
	}
	c := exec.CommandContext(ctx, program, "seeded-bugs", b.Name, "--patched", fmt.Sprint("--seeds=", o.seeds),
		fmt.Sprint("--seed=", o.firstSeed), fmt.Sprint("--any=", o.any), fmt.Sprint("--verbose=", o.verbose))
	c.Stdout, c.Stderr = out, out
	err = c.Run()
	if _, failed := errors.AsType[*exec.ExitError](err); failed && ctx.Err() == nil {
		return 1, nil
	}
	return 0, err
}

// findByRuns repeats the short run with several seeds and returns how many runs missed the bug. With --any, one success is
// enough, and earlier misses do not count.
func (o *seededOptions) findByRuns(ctx context.Context, out io.Writer, b *seeded.Bug) (missed int, err error) {
	dir, err := os.MkdirTemp("", "torture-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	binary := filepath.Join(dir, "fastqueue")
	if err := b.Build(ctx, binary, "./cmd/fastqueue"); err != nil {
		return 0, err
	}
	var log io.Writer
	if o.verbose {
		log = out
	}
	for i := range o.seeds {
		seed := o.firstSeed + uint64(i)
		p, err := trial.Short(binary, filepath.Join(dir, fmt.Sprint(i)), seed, b.Faults, b.Load, b.Store)
		if err != nil {
			return missed, err
		}
		p.Log, p.Sends, p.Deletes = log, minSeededLoad, minSeededLoad
		r, err := trial.Run(ctx, p)
		if err != nil {
			return missed, err
		}
		if found := b.Found(r.Violations); found != "" {
			fmt.Fprintf(out, "%s, seed %d: found in %.0f s: %s\n", b.Name, seed, r.Seconds, firstLine(found))
			if o.any {
				return 0, nil
			}
			continue
		}
		missed++
		fmt.Fprintf(out, "%s, seed %d: NOT FOUND in %.0f s\n", b.Name, seed, r.Seconds)
		others := slices.Concat(r.Violations, r.Inconclusive)
		for _, other := range others[:min(len(others), 5)] {
			fmt.Fprintf(out, "  instead: %s\n", firstLine(other))
		}
		if more := len(others) - 5; more > 0 {
			fmt.Fprintf(out, "  and %d more\n", more)
		}
	}
	return missed, nil
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
