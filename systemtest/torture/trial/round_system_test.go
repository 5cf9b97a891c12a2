//go:build system

package trial

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/fault"
	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// lostQuorum stops nodes and never starts them again.
type lostQuorum struct {
	fault.Fault
	lose      func(*nodes.Node) error
	nodes     int
	interrupt func() // nil: the fault reports that the cluster has not recovered
	lost      chan struct{}
}

func (f lostQuorum) Inject(ctx context.Context, s *fault.Scene) (fault.Evidence, error) {
	defer close(f.lost)
	if err := s.Load.WaitInFlight(ctx, 32); err != nil {
		return fault.Evidence{}, err
	}
	for _, n := range s.Cluster.Nodes[:f.nodes] {
		if err := f.lose(n); err != nil {
			return fault.Evidence{}, err
		}
	}
	if f.interrupt == nil {
		return fault.Evidence{}, errors.New("the quorum is lost")
	}
	f.interrupt()
	return fault.Evidence{Effective: true}, nil
}

func TestSystemRoundEndsWithoutQuorum(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "fastqueue")
	if err := nodes.Build(t.Context(), binary); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		lose        func(*nodes.Node) error
		nodes       int
		interrupted bool
	}{
		"two killed":                   {(*nodes.Node).Kill, 2, false},
		"all paused":                   {(*nodes.Node).Pause, 3, false},
		"all killed, then interrupted": {(*nodes.Node).Kill, 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			f := lostQuorum{Fault: fault.All()[0], lose: c.lose, nodes: c.nodes, lost: make(chan struct{})}
			if c.interrupted {
				f.interrupt = interrupt
			}
			var result *Result
			ended := make(chan error, 1)
			go func() {
				var err error
				result, err = Run(ctx, Plan{
					Binary: binary, Dir: t.TempDir(), Seed: 1, LogStore: "wal", Nodes: 3, Faults: []fault.Fault{f}, Injections: 1, Load: load.Everything(), Sends: 2000, Deletes: 200,
				})
				ended <- err
			}()
			select {
			case <-f.lost:
			case err := <-ended:
				t.Fatalf("the round ended before its fault: %v, %v", err, result.Violations)
			}
			select {
			case err := <-ended:
				if c.interrupted != errors.Is(err, context.Canceled) {
					t.Errorf("the round ended with %v", err)
				}
				if !c.interrupted && !strings.Contains(strings.Join(result.Violations, "\n"), "the quorum is lost") {
					t.Errorf("violations: %q", result.Violations)
				}
			case <-time.After(time.Minute):
				t.Fatal("the round still runs a minute after it has lost its quorum")
			}
		})
	}
}
