package fault

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/fastqueue/fastqueue/systemtest/torture/damage"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// damaged kills a node, damages one of its files and restarts it. The node must work correctly or
// exit with instructions. Then it joins again with an empty data directory.
type damaged struct {
	kind
	damage func(dataDir string, rng *rand.Rand) (damage.Done, error)
}

func damageFaults() (all []Fault) {
	add := func(name, what string, do func(string, *rand.Rand) (damage.Done, error)) {
		about := what + " of a stopped node is damaged; the node then joins again with an empty data directory"
		all = append(all, damaged{kind{name: "damage-" + name, description: about, maxOutage: defaultMaxOutage}, do})
	}
	for _, a := range damage.Areas() {
		add(string(a), "a file in the "+string(a), func(dir string, rng *rand.Rand) (damage.Done, error) { return damage.Random(dir, a, rng) })
	}
	add("entry", "one of the newest log entries", damage.Entry)
	return append(all, newUnreadDamageBackup(), newUnreadDamageJoin(), newCutLog())
}

// Inject implements Fault.
func (f damaged) Inject(ctx context.Context, s *Scene) (Evidence, error) {
	n := s.Cluster.Nodes[s.Random.IntN(len(s.Cluster.Nodes))]
	e, err := s.inject(ctx, n.Kill)
	if err != nil {
		return e, err
	}
	done, err := f.damage(n.DataDir, s.Random)
	if err != nil {
		return e, err
	}
	if err := n.Start(); err != nil {
		return e, err
	}
	p := n.Process()
	s.Expect(p)
	if err := s.outage(ctx, &e, f.maxOutage); err != nil {
		return e, err
	}
	err = n.WaitReady(ctx)
	if err == nil {
		err = s.Load.WaitAcknowledged(ctx, 200, 200) // the node may read the damaged part only now
	}
	if err != nil && !p.Exited() {
		return e, fmt.Errorf("%s, %s: %w", n.Name, done, err)
	}
	says, err := checkDamaged(p)
	e.Details = fmt.Sprintf("%s of %s; the node %s", done, n.Name, says)
	if err != nil {
		return e, err
	}
	if err := n.Kill(); err != nil {
		return e, err
	}
	if err := s.rejoin(ctx, n); err != nil {
		return e, err
	}
	return e, n.WaitReady(ctx)
}

// checkDamaged describes what a damaged node did. If the node exited, its last output must contain
// instructions.
func checkDamaged(p *nodes.Process) (says string, err error) {
	code, ended := p.ExitCode()
	if !ended {
		return "serves", nil
	}
	says = fmt.Sprintf("exited with code %d", code)
	if last := p.LastOutput(); code <= 0 || !strings.Contains(last, "join") && !strings.Contains(last, "delete it") {
		return says, errors.New("the node printed no instructions:\n" + last)
	}
	return says, nil
}
