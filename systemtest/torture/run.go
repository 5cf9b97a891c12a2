package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

// mixed is the value of --fault that selects all faults that this machine can inject.
const mixed = "mixed"

// runOptions are the flags of "torture run".
type runOptions struct {
	faults, logStores  []string
	seed               uint64
	rounds, injections int
	length             time.Duration
	record, dir        string
	binary, next       string
	nodes              int
	interval           time.Duration
	roundTrip          time.Duration
	given              string // value of --binary
	temporary          bool   // --dir is not set
	flags              []string
	smallLogs, quiet   bool
}

func newRunCommand() *cobra.Command {
	var o runOptions
	c := &cobra.Command{
		Use:   "run",
		Short: "Inject faults into clusters under load",
		Long: `Inject faults into clusters under load.

Each round starts a new cluster, runs clients and injects faults in an order that depends on the seed. Then it empties all
queues and checks what the clients saw.`,
		Example: `  torture run --fault kill-leader --injections 20
  torture run --fault mixed --for 8h --record night.jsonl
  torture run --fault kill-leader,pause-leader --seed 42 --log-store wal`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), c.OutOrStdout()) },
	}
	f := c.Flags()
	f.StringSliceVar(&o.faults, "fault", []string{mixed}, `faults to inject, or "mixed" for all that this machine supports`)
	f.StringSliceVar(&o.logStores, "log-store", []string{"bolt", "wal"}, "log stores, used in turn")
	f.Uint64Var(&o.seed, "seed", uint64(time.Now().UnixNano())>>10, "seed of the first round; each further round adds one")
	f.IntVar(&o.rounds, "rounds", 1, "number of rounds")
	f.DurationVar(&o.length, "for", 0, "start new rounds for this long and ignore --rounds")
	f.IntVar(&o.injections, "injections", 0, "number of faults in each round (default: two of each kind)")
	f.StringVar(&o.record, "record", "", "append the result of each round to this file as a line of JSON")
	f.StringVar(&o.dir, "dir", "", "directory for data and logs; the command keeps those of failed rounds (default: a temporary directory)")
	f.StringVar(&o.binary, "binary", "", "FastQueue binary to test (default: built from this checkout)")
	f.StringVar(&o.next, "next-binary", "", "FastQueue binary of another version for the faults upgrade and two-versions (default: the same binary)")
	f.DurationVar(&o.roundTrip, "round-trip", 0, "add this time to all round trips between nodes, as across zones; needs a fault between the nodes")
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes")
	f.DurationVar(&o.interval, "interval", 0, "let all clients start their next requests together at this interval, which leaves CPU time for other rounds (default: no pause)")
	f.StringArrayVar(&o.flags, "node-flag", nil, "extra flag for all nodes, for example --drain-time=1s")
	f.BoolVar(&o.smallLogs, "small-logs", true, "compact the Raft log after few entries; the seed chooses how few")
	f.BoolVarP(&o.quiet, "quiet", "q", false, "print only failures")
	return c
}

func (o *runOptions) run(ctx context.Context, out io.Writer) error {
	if err := o.complete(ctx); err != nil {
		return err
	}
	started, passed := time.Now(), 0
	for i := 0; o.continues(i, started) && ctx.Err() == nil; i++ {
		seed, store := o.seed+uint64(i), o.logStores[i%len(o.logStores)]
		ok, err := o.round(ctx, out, seed, store)
		if err != nil {
			return err
		}
		if !ok {
			return errFailed
		}
		passed++
	}
	fmt.Fprintf(out, "%d rounds passed\n", passed)
	if err := ctx.Err(); err != nil || !o.temporary {
		return err
	}
	return os.RemoveAll(o.dir)
}

func (o *runOptions) continues(round int, started time.Time) bool {
	if o.length > 0 {
		return time.Since(started) < o.length
	}
	return round < o.rounds
}

// complete validates the flags, sets their defaults and builds the binary.
func (o *runOptions) complete(ctx context.Context) (err error) {
	if len(o.faults) == 1 && o.faults[0] == mixed {
		o.faults = nil
		for _, f := range fault.Available() {
			o.faults = append(o.faults, f.Name())
		}
	}
	faults, err := fault.Named(o.faults)
	if err != nil {
		return err
	}
	for _, f := range faults {
		if missing := f.Needs().Missing(); missing != "" {
			return fmt.Errorf("this machine cannot inject %s: it needs %s", f.Name(), missing)
		}
	}
	if o.injections == 0 {
		o.injections = 2 * len(faults)
	}
	if o.temporary = o.dir == ""; o.temporary {
		if o.dir, err = os.MkdirTemp("", "torture-"); err != nil {
			return err
		}
	}
	if o.given = o.binary; o.given == "" {
		o.binary = filepath.Join(o.dir, "fastqueue")
		if tags := fault.Tags(faults); len(tags) > 0 {
			return nodes.Build(ctx, o.binary, "-tags", strings.Join(tags, ","))
		}
		return nodes.Build(ctx, o.binary)
	}
	return nil
}

// round runs one round and reports whether it passed.
func (o *runOptions) round(ctx context.Context, out io.Writer, seed uint64, store string) (bool, error) {
	faults, err := fault.Named(o.faults)
	if err != nil {
		return false, err
	}
	dir := filepath.Join(o.dir, fmt.Sprintf("%d-%s", seed, store))
	p := trial.Plan{
		Binary: o.binary, Next: o.next, Dir: dir, Seed: seed, LogStore: store, Nodes: o.nodes, Flags: o.nodeFlags(seed), Faults: faults, Injections: o.injections,
		Load: load.Everything(), Sends: trial.MinAcknowledged, Deletes: trial.MinAcknowledged, RoundTrip: o.roundTrip,
	}
	p.Load.Interval = o.interval
	if !o.quiet {
		fmt.Fprintf(out, "seed %d, log store %s, %s\n", seed, store, dir)
		p.Log = out
	}
	r, err := trial.Run(ctx, p)
	if err != nil {
		return false, err
	}
	return r.Err() == nil, o.conclude(out, r, dir)
}

// conclude prints and records the verdict of a round, and removes the data of one that has passed. A failed cleanup is only a warning.
func (o *runOptions) conclude(out io.Writer, r *trial.Result, dir string) error {
	switch {
	case r.Err() != nil:
		o.printFailure(out, r, dir)
	case !o.quiet:
		fmt.Fprintln(out, summary(r))
	}
	if r.Err() == nil && r.Cleanup == "" {
		if err := os.RemoveAll(dir); err != nil {
			r.Cleanup = err.Error()
		}
	}
	if r.Cleanup != "" {
		fmt.Fprintf(out, "warning: cannot clean up %s: %s\n", dir, r.Cleanup)
	}
	return appendRecord(o.record, r)
}

func (o *runOptions) nodeFlags(seed uint64) []string {
	if !o.smallLogs {
		return o.flags
	}
	if flags := trial.SlowLoadLogs(o.faults); flags != nil && o.interval > 0 {
		return append(flags, o.flags...)
	}
	return append(trial.SmallLogs(seed), o.flags...)
}

// printFailure prints the violations, where the data is, and a command that repeats the round.
func (o *runOptions) printFailure(out io.Writer, r *trial.Result, dir string) {
	printViolations(out, r)
	fmt.Fprintf(out, "data and logs: %s\n", dir)
	fmt.Fprintf(out, "repeat: scripts/go.sh run ./systemtest/torture run --seed %d --log-store %s --fault %s --injections %d --nodes %d", r.Seed, r.LogStore, strings.Join(o.faults, ","), o.injections, o.nodes)
	if !o.smallLogs {
		fmt.Fprint(out, " --small-logs=false")
	}
	if o.given != "" {
		fmt.Fprintf(out, " --binary=%s", o.given)
	}
	if o.next != "" {
		fmt.Fprintf(out, " --next-binary=%s", o.next)
	}
	if o.interval > 0 {
		fmt.Fprintf(out, " --interval=%s", o.interval)
	}
	for _, f := range o.flags {
		fmt.Fprintf(out, " --node-flag=%s", f)
	}
	fmt.Fprintln(out)
}
