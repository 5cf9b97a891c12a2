package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/damage"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	unreadBatches = 10
	// flushesForCompaction is more than the four flushes that share a compaction.
	flushesForCompaction = 5
	// damageHandoverLimit allows for one failed transfer, after which a node waits a minute.
	damageHandoverLimit = 90 * time.Second
)

// unreadDamage flips a bit in a cold backlog on the leader, and then has the leader pass on its
// state. The damage must reach neither a backup nor another node, the status must name the node,
// and the repair of "Replace a node" in docs/operations.md must restore all messages.
type unreadDamage struct {
	kind
	// byJoin lets a snapshot for a new node find the damage, instead of a backup. Replacing a
	// follower would end the quorum whenever a compaction makes the damaged node exit.
	byJoin bool
}

func newUnreadDamageBackup() Fault {
	return unreadDamage{kind{
		name: "unread-damage-backup", maxOutage: defaultMaxOutage,
		description: "a bit flips in a cold backlog on the leader, and a backup is requested",
	}, false}
}

func newUnreadDamageJoin() Fault {
	return unreadDamage{kind{
		name: "unread-damage-join", maxOutage: defaultMaxOutage,
		description: "a bit flips in a cold backlog on the leader, and a new node joins",
	}, true}
}

// Inject implements Fault.
func (f unreadDamage) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n, err := s.leaderAtRest(ctx)
	if err != nil {
		return Evidence{}, err
	}
	release := s.Load.Hold() // beside the load, each batch can take a second
	backlog, err := s.fillColdBacklog(ctx, n, unreadBatches)
	release()
	if err != nil {
		return Evidence{}, err
	}
	spot, err := settleBacklog(ctx, n, backlog)
	if err != nil {
		return Evidence{}, err
	}
	if err := s.lead(ctx, n); err != nil {
		return Evidence{}, err
	}
	e, err := s.inject(ctx, spot.FlipBit)
	if errors.Is(err, os.ErrNotExist) { // a compaction has replaced the table
		e.Effective, e.Details = false, err.Error()
		return e, backlog.delete(ctx)
	}
	if err != nil {
		return e, err
	}
	table := filepath.Base(spot.Path)
	e.Details = fmt.Sprintf("flipped a bit at byte %d of %s on %s", spot.Offset, table, n.Name)
	if err := f.expose(ctx, s, n, table, &e); err != nil {
		return e, err
	}
	if err := f.repair(ctx, s, n, &e); err != nil {
		return e, err
	}
	if err := s.lead(ctx, n); err != nil { // so the bodies come from the repaired node
		return e, err
	}
	if err := backlog.receiveAll(ctx); err != nil {
		return e, err
	}
	return e, backlog.delete(ctx)
}

// leaderAtRest restarts a node so that it rarely flushes its state. With the small logs of a round,
// a compaction would read each table within seconds. The node's log no longer begins with the first
// entry, so a new member needs a snapshot.
func (s *Scene) leaderAtRest(ctx context.Context) (*nodes.Node, error) {
	n, err := s.follower(ctx)
	if err != nil {
		return nil, err
	}
	log, err := os.ReadFile(n.LogPath)
	if err != nil {
		return nil, err
	}
	if !compactionLine().Match(log) {
		if err := s.restartWith(ctx, n, smallLogFlags()...); err != nil {
			return nil, err
		}
		if err := n.Process().WaitOutput(ctx, "compacting logs"); err != nil {
			return nil, err
		}
	}
	if err := s.restartWith(ctx, n, "--snapshot-entries=50000", "--flush-after=0"); err != nil {
		return nil, err
	}
	return n, s.lead(ctx, n)
}

// settleBacklog flushes until a compaction has moved the backlog, so that the next compaction is
// several flushes away. It returns the position of a body.
func settleBacklog(ctx context.Context, n *nodes.Node, b *coldBacklog) (damage.Spot, error) {
	var first, spot damage.Spot
	for i := 0; i < flushesForCompaction && spot == first; i++ {
		if err := flushState(ctx, n); err != nil {
			return spot, err
		}
		nodes.Pause(ctx, 200*time.Millisecond) // The flush may have begun a compaction.
		err := nodes.Until(ctx, nodes.Timeout, "a table has the backlog", func() (err error) {
			spot, err = damage.FindInTables(n.DataDir, b.sample)
			return err
		})
		if err != nil {
			return spot, err
		}
		first = cmp.Or(first, spot)
	}
	return spot, nil
}

// expose has the node pass on its state, and checks that the damage does not spread.
func (f unreadDamage) expose(
	ctx context.Context, s *Scene, n *nodes.Node, table string, e *Evidence,
) error {
	if !f.byJoin {
		if _, checkErr := s.checkBackup(ctx, n); checkErr != nil {
			return checkErr
		}
		return s.checkReport(ctx, n, table, e)
	}
	added, err := s.addNode()
	if err != nil {
		return err
	}
	if err := added.Start(); err != nil {
		return err
	}
	if err := errors.Join(s.checkReport(ctx, n, table, e), s.checkNewNode(ctx, added)); err != nil {
		return err
	}
	return s.dropNode(ctx, added)
}

// checkReport waits until another node leads and names the damaged one, whose log must name the
// table. A further backup must not contain the damage either.
func (s *Scene) checkReport(ctx context.Context, n *nodes.Node, table string, e *Evidence) error {
	var summary string
	err := nodes.Until(ctx, damageHandoverLimit, "another leader reports the damage", func() error {
		if !n.Running() {
			last := n.Process().LastOutput()
			return nodes.Permanent(fmt.Errorf("%s has exited:\n%s", n.Name, last))
		}
		leader, view, err := s.leader(ctx)
		summary = view.Summary
		if err == nil && (leader == n || !strings.Contains(summary, "Damaged file on "+n.Name)) {
			err = fmt.Errorf("%s leads, and says %q", leader.Name, summary)
		}
		return err
	})
	if err != nil && hasNeededDamage(n) {
		e.Effective = false
		e.Details += "; the storage engine has read it first"
		return nil
	}
	if err != nil {
		return err
	}
	e.Details += fmt.Sprintf("; the status was %q", summary)
	namesTable := func(line string) bool {
		return strings.Contains(line, "state has a damaged file") && strings.Contains(line, table)
	}
	if !slices.ContainsFunc(strings.Split(n.Process().Output(), "\n"), namesTable) {
		return fmt.Errorf("the log of %s does not name %s as damaged", n.Name, table)
	}
	_, checkErr := s.checkBackup(ctx, n)
	return checkErr
}

// hasNeededDamage reports whether a node has exited because its storage engine needed a damaged
// block, for example in a compaction. That is the only reason for which the damage may end it.
func hasNeededDamage(n *nodes.Node) bool {
	return !n.Running() && strings.Contains(n.Process().Output(), "storage engine: damaged file")
}

// repair stops the node, and lets it join again with an empty data directory.
func (f unreadDamage) repair(ctx context.Context, s *Scene, n *nodes.Node, e *Evidence) error {
	if err := waitAllReady(ctx, s.Cluster.Others(n)); err != nil {
		return err
	}
	if err := n.Terminate(); err != nil {
		return err
	}
	if _, err := n.Process().Wait(ctx); err != nil {
		return err
	}
	if hasNeededDamage(n) {
		s.Expect(n.Process())
	}
	stopped := time.Now()
	if err := s.outageFrom(ctx, e, f.maxOutage, stopped, stopped); err != nil {
		return err
	}
	if err := s.rejoin(ctx, n); err != nil {
		return err
	}
	return nodes.Until(ctx, nodes.Timeout, "the status reports no damage", func() error {
		_, view, err := s.leader(ctx)
		if err == nil && strings.Contains(view.Summary, "Damaged") {
			err = errors.New(view.Summary)
		}
		return err
	})
}

// checkNewNode waits until a node has joined, and verifies its whole state.
func (s *Scene) checkNewNode(ctx context.Context, n *nodes.Node) error {
	if err := n.Process().WaitOutput(ctx, "joined"); err != nil {
		return err
	}
	downloadErr, checkErr := s.checkBackup(ctx, n)
	if err := errors.Join(downloadErr, checkErr); err != nil {
		return fmt.Errorf("the new node %s has no intact state: %w", n.Name, err)
	}
	return nil
}

// checkBackup downloads a backup. If that succeeds, "fastqueue restore --check" reads all of it.
func (s *Scene) checkBackup(ctx context.Context, n *nodes.Node) (downloadErr, checkErr error) {
	file := filepath.Join(s.Cluster.Dir, n.Name+".fqb")
	defer os.Remove(file)
	if err := download(ctx, n, file); err != nil {
		return err, nil
	}
	binary := cmp.Or(n.Binary, s.Cluster.Binary)
	check := exec.CommandContext(ctx, binary, "restore", "--check", file)
	if output, err := check.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("the backup of %s cannot be restored: %w: %s", n.Name, err, output)
	}
	return nil, nil
}
