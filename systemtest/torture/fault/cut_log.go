package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/damage"
)

// cutLog starts a majority in which one node has forgotten confirmed entries, and the others never
// had them. If that node voted, the new leader would overwrite the intact copies, which violates I1.
type cutLog struct{ kind }

func newCutLog() Fault {
	const about = "all nodes stop, and one starts with a cut log beside a lagging node; it must not vote"
	return cutLog{kind{name: "cut-log", description: about, maxOutage: 2 * defaultMaxOutage}}
}

// Inject implements Fault.
func (f cutLog) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	order := slices.Clone(s.Cluster.Nodes)
	if len(order) < 3 {
		return Evidence{}, errors.New("the fault needs three nodes")
	}
	s.Random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	minority := (len(order) - 1) / 2
	lagging, victim, intact := order[:minority], order[minority], order[minority+1:]
	e, err := s.inject(ctx, func() (err error) {
		for _, n := range lagging {
			err = errors.Join(err, n.Kill())
		}
		return err
	})
	if err != nil {
		return e, err
	}
	if err := errors.Join(s.outage(ctx, &e, f.maxOutage), s.Load.WaitAcknowledged(ctx, 100, 0)); err != nil {
		return e, err
	}
	for _, n := range order {
		if err := n.Kill(); err != nil {
			return e, err
		}
	}
	off := time.Now()
	done, err := damage.Cut(victim.DataDir, s.Random)
	if err != nil {
		return e, err
	}
	for _, n := range order[:minority+1] {
		if err := n.Start(); err != nil {
			return e, err
		}
	}
	p := victim.Process()
	s.Expect(p)
	if err := victim.WaitReady(ctx); err != nil && !p.Exited() {
		return e, err
	}
	// The node may serve if the cut took only a write that was never synced. The history decides.
	says, err := checkDamaged(p)
	e.Details = fmt.Sprintf("%s of %s, while %s lags; the node %s", done, victim.Name, lagging[0].Name, says)
	e.Effective = e.Effective && p.Exited()
	if err != nil {
		return e, err
	}
	if err := s.restart(ctx, intact...); err != nil {
		return e, err
	}
	if err := errors.Join(s.outageFrom(ctx, &e, f.maxOutage, off, off), victim.Kill()); err != nil {
		return e, err
	}
	if err := s.rejoin(ctx, victim); err != nil {
		return e, err
	}
	for _, n := range order {
		err = errors.Join(err, n.WaitReady(ctx))
	}
	return e, err
}
