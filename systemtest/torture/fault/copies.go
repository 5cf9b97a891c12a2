package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// copyPatience is how long a copy that does not exit runs before the fault takes its next step.
const copyPatience = 5 * time.Second

// copies starts copies of data directories at their own addresses, as a staging cluster from
// snapshots of the volumes would. Each original then restarts, and its copy starts again while the
// original is down. No copy may become a member.
type copies struct {
	kind
	ofAll bool
}

func newCopyOne() Fault {
	const about = "a copy of a data directory starts at another address, and its node restarts"
	return copies{kind{name: "copy-one", description: about, maxOutage: defaultMaxOutage}, false}
}

func newCopyAll() Fault {
	const about = "copies of all data directories start as a second cluster, and all nodes restart"
	return copies{kind{name: "copy-all", description: about, maxOutage: defaultMaxOutage}, true}
}

// Inject implements Fault. The outage is the longest one of all restarts.
func (f copies) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	originals := slices.Clone(s.Cluster.Nodes)
	s.Random.Shuffle(len(originals), func(i, j int) {
		originals[i], originals[j] = originals[j], originals[i]
	})
	if !f.ofAll {
		originals = originals[:1]
	}
	staging, err := s.copyNodes(ctx, originals)
	if err != nil {
		return e, err
	}
	defer func() { err = errors.Join(err, staging.Close()) }()
	if e, err = s.inject(ctx, func() error { return startAll(staging.Nodes) }); err != nil {
		return e, err
	}
	if err := s.watchCopies(ctx, staging.Nodes); err != nil {
		return e, err
	}
	for i, original := range originals {
		if err := f.restartBeside(ctx, s, original, staging.Nodes[i], &e); err != nil {
			return e, err
		}
	}
	refusals, err := countRefusals(ctx, staging.Nodes)
	e.Details = fmt.Sprintf("copied and restarted %d of %d nodes; the copies refused %d starts",
		len(originals), len(s.Cluster.Nodes), refusals)
	if err = errors.Join(err, s.checkAddresses(ctx, staging.Nodes)); err != nil {
		return e, err
	}
	return e, os.RemoveAll(staging.Dir)
}

// copyNodes returns a stopped cluster with copies of the data directories.
func (s *Scene) copyNodes(ctx context.Context, originals []*nodes.Node) (*nodes.Cluster, error) {
	staging, err := s.prepareCopies(originals)
	if err != nil {
		return nil, err
	}
	for i, original := range originals {
		if err := snapshotVolume(ctx, original, staging.Nodes[i].DataDir); err != nil {
			return nil, err
		}
	}
	return staging, waitAllReady(ctx, originals)
}

// prepareCopies returns a stopped cluster whose nodes have the names of the originals, and no data yet.
func (s *Scene) prepareCopies(originals []*nodes.Node) (*nodes.Cluster, error) {
	dir, err := os.MkdirTemp(s.Cluster.Dir, "copies-")
	if err != nil {
		return nil, err
	}
	staging := &nodes.Cluster{Binary: s.Cluster.Binary, Dir: dir, OnAdd: s.Cluster.OnAdd}
	isProxy := func(flag string) bool { return strings.HasPrefix(flag, advertiseProxy) }
	var peers []string
	for _, original := range originals {
		n, err := staging.Add(slices.DeleteFunc(slices.Clone(original.Flags), isProxy)...)
		if err != nil {
			return nil, err
		}
		n.Name, n.Binary = original.Name, original.Binary
		peers = append(peers, n.Peer)
	}
	for _, n := range staging.Nodes {
		n.Command = []string{"serve"}
		if len(peers) > 1 {
			n.Command = append(n.Command, "--peers", strings.Join(peers, ","))
		}
	}
	return staging, nil
}

// snapshotVolume copies the data directory of a running node as it is at one moment.
func snapshotVolume(ctx context.Context, n *nodes.Node, to string) error {
	if err := n.Pause(); err != nil {
		return err
	}
	return errors.Join(copyVolume(ctx, n, to), n.Resume())
}

// copyVolume copies the data directory of a node that is paused or stopped.
func copyVolume(ctx context.Context, n *nodes.Node, to string) error {
	nodes.Pause(ctx, 50*time.Millisecond) // system calls that have begun still finish
	if output, err := exec.CommandContext(ctx, "cp", "-a", n.DataDir, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the data of %s: %w: %s", n.Name, err, output)
	}
	return nil
}

// restartBeside restarts a node. In between, its copy starts again, as under a service manager.
func (f copies) restartBeside(
	ctx context.Context, s *Scene, original, copied *nodes.Node, e *Evidence,
) error {
	if err := original.Kill(); err != nil {
		return err
	}
	killed := time.Now()
	if !copied.Running() {
		if err := copied.Start(); err != nil {
			return err
		}
	}
	if err := s.outageFrom(ctx, e, f.maxOutage, killed, killed); err != nil {
		return err
	}
	if err := s.watchCopies(ctx, []*nodes.Node{copied}); err != nil {
		return err
	}
	return s.restart(ctx, original)
}

// watchCopies checks the members until all copies have exited, or for copyPatience.
func (s *Scene) watchCopies(ctx context.Context, copied []*nodes.Node) error {
	for began := time.Now(); ; nodes.Pause(ctx, 100*time.Millisecond) {
		isLast := !slices.ContainsFunc(copied, (*nodes.Node).Running) ||
			time.Since(began) > copyPatience
		if err := errors.Join(s.checkAddresses(ctx, copied), ctx.Err()); err != nil || isLast {
			return err
		}
	}
}

// checkAddresses fails if a node of the cluster knows a member at the address of a copy.
func (s *Scene) checkAddresses(ctx context.Context, copied []*nodes.Node) error {
	for _, n := range s.Cluster.Nodes {
		view, err := n.View(ctx)
		if err != nil {
			continue // the node is restarting
		}
		for _, m := range view.Members {
			isMember := func(c *nodes.Node) bool { return c.Peer == m.Cluster }
			if slices.ContainsFunc(copied, isMember) {
				return fmt.Errorf("%s takes the copy at %s for %s", n.Name, m.Cluster, m.Name)
			}
		}
	}
	return nil
}

// countRefusals fails unless each process of the copies has exited because it is a copy. This
// shows that the copies were intact and have reached the cluster.
func countRefusals(ctx context.Context, copied []*nodes.Node) (refusals int, err error) {
	for _, n := range copied {
		for _, p := range n.Processes() {
			code, err := p.Wait(ctx)
			if err != nil {
				return refusals, fmt.Errorf("the copy of %w", err)
			}
			if code <= 0 || !strings.Contains(p.Output(), "is a copy") {
				return refusals, fmt.Errorf("the copy of %s has failed otherwise (%s):\n%s",
					n.Name, p.Result(), p.LastOutput())
			}
			refusals++
		}
	}
	return refusals, nil
}
