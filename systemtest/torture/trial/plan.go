package trial

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Plan describes one round.
type Plan struct {
	RoundTrip time.Duration // see fault.Scene

	Binary   string
	Next     string // binary to which nodes upgrade; empty: the same one
	Dir      string // for data and logs; must be empty or missing
	Seed     uint64
	LogStore string // "bolt" or "wal"
	Nodes    int
	Flags    []string // extra flags of all nodes
	// Injections is the number of faults. Their order depends on the seed, and each kind comes once
	// before any comes again. InOrder keeps the order of Faults instead.
	Faults     []fault.Fault
	Injections int
	InOrder    bool
	Short      bool // keep each fault as short as possible
	Load       load.Options
	// Sends and Deletes are how many acknowledged requests make the round conclusive.
	Sends, Deletes int
	Log            io.Writer
}

// MinAcknowledged is how many sends, and how many deletes, make a normal round conclusive.
const MinAcknowledged = 10_000

// schedule returns the faults in the order in which the round injects them.
func (p *Plan) schedule(random *rand.Rand) []fault.Fault {
	var order []fault.Fault
	for len(order) < p.Injections && len(p.Faults) > 0 {
		next := append([]fault.Fault{}, p.Faults...)
		if !p.InOrder {
			random.Shuffle(len(next), func(i, j int) { next[i], next[j] = next[j], next[i] })
		}
		order = append(order, next...)
	}
	return order[:min(len(order), p.Injections)]
}

// Result is the outcome of a round. The file of --record has one on each line.
type Result struct {
	Started       time.Time    `json:"started"`
	Seed          uint64       `json:"seed"`
	LogStore      string       `json:"log_store"`
	Seconds       float64      `json:"seconds"` // from the start of the first node to the last check
	Injections    []Injection  `json:"injections"`
	Sends         int          `json:"sends"`   // acknowledged
	Deletes       int          `json:"deletes"` // acknowledged
	Unknown       int          `json:"unknown_sends"`
	Retries       int          `json:"retries"`        // attempts after one that may have been applied
	StoredResults int          `json:"stored_results"` // retries that returned the result of an earlier attempt
	Streams       load.Traffic `json:"streams"`
	Violations    []string     `json:"violations,omitempty"`
	Inconclusive  []string     `json:"inconclusive,omitempty"`  // why the round proves nothing
	Cleanup       string       `json:"cleanup_error,omitempty"` // from stopping the nodes and removing disks and networks; no part of the verdict
}

// Injection is one injected fault.
type Injection struct {
	Fault     string  `json:"fault"`
	Effective bool    `json:"effective"`
	Details   string  `json:"details"`
	InFlight  int64   `json:"in_flight"`
	Outage    float64 `json:"outage_seconds"` // seconds until writes succeeded again
}

// Err returns nil if the round found no violation and was conclusive.
func (r *Result) Err() error {
	switch {
	case len(r.Violations) > 0:
		return fmt.Errorf("%d violations", len(r.Violations))
	case len(r.Inconclusive) > 0:
		return fmt.Errorf("inconclusive: %s", strings.Join(r.Inconclusive, "; "))
	}
	return nil
}

func (r *Result) violation(format string, args ...any) {
	r.Violations = append(r.Violations, fmt.Sprintf(format, args...))
}

func (r *Result) inconclusive(format string, args ...any) {
	r.Inconclusive = append(r.Inconclusive, fmt.Sprintf(format, args...))
}

// Run runs a round. Violations are part of the result. An error means that the round itself could
// not run.
func Run(ctx context.Context, p Plan) (*Result, error) {
	r := &round{Plan: p, lastUsage: map[*nodes.Process]usage{}, result: &Result{Started: time.Now(), Seed: p.Seed, LogStore: p.LogStore}}
	err := r.run(ctx)
	r.result.Seconds = time.Since(r.result.Started).Seconds()
	return r.result, err
}

// ShortFaults are the faults of the short round. They leave commands with an unknown outcome, break
// streams and resume paused leaders. They also send snapshots to nodes with old state and with no state, and
// let those nodes lead.
func ShortFaults() []string {
	return []string{"kill-leader", "cut-responses", "forgotten-responses", "cut-streams", "late-frames", "lag-leads", "kill-leader", "wipe-leads", "pause-leader", "kill-leader"}
}

// Short plans the short round, which takes less than a minute and compacts the log all the time.
// Empty arguments select its default faults, load and log store. By default, odd seeds use wal and
// even seeds bolt.
func Short(binary, dir string, seed uint64, names []string, loadName, store string) (Plan, error) {
	if len(names) == 0 {
		names = ShortFaults()
	}
	faults, err := fault.Named(names)
	if err != nil {
		return Plan{}, err
	}
	options, err := load.Named(loadName)
	if err != nil {
		return Plan{}, err
	}
	if options.Short = true; store == "" {
		store = []string{"bolt", "wal"}[seed%2]
	}
	return Plan{
		Binary: binary, Dir: dir, Seed: seed, LogStore: store, Nodes: 3, Flags: compactionFlags(50, 20), Faults: faults, Injections: len(faults),
		InOrder: true, Short: true, Load: options, Sends: MinAcknowledged, Deletes: MinAcknowledged,
	}, nil
}

// SmallLogs returns flags that compact the log early. The seed chooses how early.
func SmallLogs(seed uint64) []string {
	random := rand.New(rand.NewPCG(seed, 1<<62))
	choose := func(of ...int) int { return of[random.IntN(len(of))] }
	return compactionFlags(choose(100, 500, 2_000), choose(50, 500, 5_000))
}

// SlowLoadLogs returns the flags for a slow load, which replace SmallLogs. Without them, faults that wait for a snapshot have no effect.
// It returns nil if there is no such fault.
func SlowLoadLogs(faults []string) []string {
	if slices.Contains(faults, "lag-leads") || slices.Contains(faults, "wipe-leads") || slices.Contains(faults, "forgotten-responses") {
		return compactionFlags(50, 20)
	}
	return nil
}

// compactionFlags compacts the log after some entries and keeps the newest of them.
func compactionFlags(after, keep int) []string {
	return []string{fmt.Sprintf("--snapshot-entries=%d", after), fmt.Sprintf("--trailing-logs=%d", keep), "--segment-bytes=64KiB"}
}
