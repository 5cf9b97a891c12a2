package fault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// spareMachine kills both followers, and regains a quorum with a copy of one of them on a spare
// machine. Later, both machines run that node, while only one of them has the latest writes. The
// stale process must exit, or it would elect a leader without those writes with the third node.
type spareMachine struct {
	kind
	story func(*trip, context.Context) error // begins when the spare has confirmed writes
}

func newSpareMachines() []Fault {
	describe := func(name, rest string) kind {
		about := "a node moves to a spare machine" + rest
		return kind{name: name, description: about}
	}
	return []Fault{
		spareMachine{describe("move-back", " and back, and the stale spare starts again"), (*trip).moveBack},
		spareMachine{describe("move-undone", ", returns to its old directory, and the stale spare starts again"), (*trip).undoMove},
		spareMachine{describe("move-home-boots", ", and its old machine starts again while the spare runs"), (*trip).bootHome},
	}
}

// trip is one injection of a spareMachine. home and spare are the same member.
type trip struct {
	s                          *Scene
	e                          *Evidence
	leader, home, spare, third *nodes.Node
}

// Inject implements Fault. The outage is the longest one of all steps.
func (f spareMachine) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	if len(s.Cluster.Nodes) != 3 {
		return e, fmt.Errorf("%s needs three nodes", f.name)
	}
	t := &trip{s: s, e: &e}
	if t.leader, t.home, err = leaderAndFollower(ctx, s); err != nil {
		return e, err
	}
	t.third = followersFirst(s.Cluster, t.leader, t.home)[0]
	elsewhere, err := s.prepareCopies([]*nodes.Node{t.home})
	if err != nil {
		return e, err
	}
	defer func() { err = errors.Join(err, elsewhere.Close()) }()
	t.spare = elsewhere.Nodes[0]

	e, err = s.inject(ctx, func() error { return errors.Join(t.home.Kill(), t.third.Kill()) })
	if err != nil {
		return e, err
	}
	e.Details = fmt.Sprintf("%s moved while %s was down, and its two processes met after %s was killed",
		t.home.Name, t.third.Name, t.leader.Name)
	if err := moveNode(ctx, s, &e, t.home, t.spare); err != nil {
		return e, err
	}
	t.stay(ctx)
	if err := f.story(t, ctx); err != nil {
		return e, err
	}
	return e, errors.Join(waitAllReady(ctx, s.Cluster.Nodes), os.RemoveAll(elsewhere.Dir))
}

// moveBack takes the spare's directory home. The spare machine keeps its own.
func (t *trip) moveBack(ctx context.Context) error {
	if err := t.takeHome(ctx); err != nil {
		return err
	}
	return t.bootSpare(ctx)
}

// undoMove starts the home machine on the directory from before the move, which the leader then
// brings up to date.
func (t *trip) undoMove(ctx context.Context) error {
	if err := t.spare.Kill(); err != nil {
		return err
	}
	if err := resumeWith(ctx, t.s, t.e, t.home); err != nil {
		return err
	}
	return t.bootSpare(ctx)
}

// bootSpare starts the spare after all members have learned that the node is at home again.
func (t *trip) bootSpare(ctx context.Context) error {
	if err := t.s.restart(ctx, t.third); err != nil {
		return err
	}
	if err := awaitFullTolerance(ctx, t.s); err != nil {
		return err
	}
	t.stay(ctx)
	if err := t.third.Kill(); err != nil {
		return err
	}
	killed := time.Now()
	if err := t.s.outageFrom(ctx, t.e, defaultMaxOutage, killed, killed); err != nil {
		return err
	}
	return t.meet(ctx, t.home, t.spare)
}

// bootHome starts the home machine on the directory from before the move, while the spare runs.
func (t *trip) bootHome(ctx context.Context) error {
	if err := t.meet(ctx, t.spare, t.home); err != nil {
		return err
	}
	return t.takeHome(ctx) // the clients and the other faults know the node at its first address
}

// meet kills the leader, so that only the current process has the latest writes, and starts the
// stale one. After its exit, the other nodes return, first the one that lacks those writes.
func (t *trip) meet(ctx context.Context, current, stale *nodes.Node) error {
	if err := errors.Join(t.leader.Kill(), stale.Start()); err != nil {
		return err
	}
	p := stale.Process()
	t.s.Expect(p)
	err := nodes.Until(ctx, defaultMaxOutage, "the stale process exits as a copy", func() error {
		switch code, hasExited := p.ExitCode(); {
		case !current.Running():
			return nodes.Permanent(fmt.Errorf("the process with the latest writes has exited instead:\n%s",
				current.Process().LastOutput()))
		case !hasExited:
			return errors.New("both processes run")
		case code <= 0 || !strings.Contains(p.Output(), "is a copy"):
			return nodes.Permanent(fmt.Errorf("it has failed otherwise (%s):\n%s", p.Result(), p.LastOutput()))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := resumeWith(ctx, t.s, t.e, t.third); err != nil {
		return err
	}
	return t.s.restart(ctx, t.leader)
}

// takeHome replaces the directory of the home machine with that of the spare, and runs it there.
func (t *trip) takeHome(ctx context.Context) error {
	if err := errors.Join(t.spare.Kill(), t.home.Wipe()); err != nil {
		return err
	}
	return moveNode(ctx, t.s, t.e, t.spare, t.home)
}

// stay lets the members exchange their status a few times, so that those that run know the move.
func (t *trip) stay(ctx context.Context) {
	nodes.Pause(ctx, t.s.Duration(2*time.Second, 4*time.Second))
}
