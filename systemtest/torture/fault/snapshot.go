package fault

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// snapshotInstalled is the log message after a node has installed a snapshot from the leader.
const snapshotInstalled = "Installed remote snapshot"

// countInstalls returns how many snapshots a node has installed.
func countInstalls(n *nodes.Node) (int, error) {
	text, err := os.ReadFile(n.LogPath)
	return strings.Count(string(text), snapshotInstalled), err
}

// lagLeads pauses a node until it needs a snapshot, which must replace its older state. Then the
// node becomes the leader.
type lagLeads struct{ kind }

func newLagLeads() Fault {
	return lagLeads{kind{name: "lag-leads", description: "a node is paused until it needs a snapshot, and then becomes the leader", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f lagLeads) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	before, err := countInstalls(n)
	if err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, n.Pause)
	if err != nil {
		return e, err
	}
	outage := s.outage(ctx, &e, f.maxOutage)
	behind := s.waitCompacted(ctx, n)
	if err := n.Resume(); err != nil {
		return e, err
	}
	if outage != nil {
		return e, outage
	}
	if behind != nil {
		e.Details = fmt.Sprintf("paused %s: %v", n.Name, behind)
		e.Effective = false
		return e, nil
	}
	return e, s.transferAfterSnapshot(ctx, n, before, &e)
}

// transferAfterSnapshot waits until a node has installed a snapshot and makes it the leader.
func (s *Scene) transferAfterSnapshot(ctx context.Context, n *nodes.Node, before int, e *Evidence) error {
	err := nodes.Until(ctx, nodes.Timeout, n.Name+" has installed a snapshot", func() error {
		now, err := countInstalls(n)
		if err == nil && now == before {
			err = fmt.Errorf("%s received only log entries", n.Name)
		}
		return err
	})
	if err != nil {
		e.Details, e.Effective = err.Error(), false
		return nil
	}
	if err := n.WaitReady(ctx); err != nil {
		return err
	}
	if err := s.lead(ctx, n); err != nil {
		return err
	}
	e.Details = fmt.Sprintf("%s received a snapshot with %d requests in flight and became the leader", n.Name, e.InFlight)
	return s.Load.WaitWriteWithin(ctx, defaultMaxOutage, time.Now())
}

// compactionLine matches the log message after a compaction. The group is the last deleted entry.
func compactionLine() *regexp.Regexp { return regexp.MustCompile(`compacting logs: .*\bto=(\d+)`) }

// entriesPerRequest is the maximum number of entries in one AppendEntries request. The leader
// repeats the latest request to a paused node.
const entriesPerRequest = 64

// waitCompacted waits until the leader has deleted log entries that a stopped node still needs.
func (s *Scene) waitCompacted(ctx context.Context, gone *nodes.Node) error {
	_, view, err := s.leader(ctx)
	if err != nil {
		return err
	}
	reach := appliedIndex(view) + entriesPerRequest
	cuts := compactionLine()
	return nodes.Until(ctx, 2*nodes.Timeout, "the leader has deleted log entries that are needed by "+gone.Name, func() error {
		leader, err := s.Cluster.WaitLeader(ctx)
		if err != nil {
			return err
		}
		found := cuts.FindAllStringSubmatch(leader.Process().Output(), -1)
		if len(found) == 0 {
			return fmt.Errorf("%s has not compacted its log", leader.Name)
		}
		to, err := strconv.ParseUint(found[len(found)-1][1], 10, 64)
		if err == nil && to <= reach {
			err = fmt.Errorf("%s has compacted its log up to entry %d, want more than %d", leader.Name, to, reach)
		}
		return err
	})
}

// appliedIndex returns the last entry that the responding node has applied.
func appliedIndex(v admin.Cluster) uint64 {
	for _, m := range v.Members {
		if m.Name == v.Node {
			return m.AppliedIndex
		}
	}
	return 0
}

// wipeLeads kills a node and deletes its data. The node joins again under the same name and becomes
// the leader.
type wipeLeads struct{ kind }

func newWipeLeads() Fault {
	return wipeLeads{kind{name: "wipe-leads", description: "a node loses all its data, joins again, and becomes the leader", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f wipeLeads) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return Evidence{}, err
	}
	before, err := countInstalls(n)
	if err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, n.Kill)
	if err != nil {
		return e, err
	}
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	if err := s.rejoin(ctx, n); err != nil {
		return e, err
	}
	return e, s.transferAfterSnapshot(ctx, n, before, &e)
}

// rejoin deletes the data of a stopped node, lets it join again, and waits until it has replaced
// its predecessor.
func (s *Scene) rejoin(ctx context.Context, n *nodes.Node) error {
	if err := n.Wipe(); err != nil {
		return err
	}
	n.Command = s.Cluster.JoinCommand(n)
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.Process().WaitOutput(ctx, "joined"); err != nil {
		return err
	}
	return s.Cluster.WaitVoters(ctx, len(s.Cluster.Nodes))
}
