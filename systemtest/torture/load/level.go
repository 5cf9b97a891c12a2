package load

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Level returns the highest level that the cluster has reported to a worker, or 0.
func (l *Load) Level() uint32 { return l.level.Load() }

// hasLevel reports whether the cluster certainly has a level. The load also runs during upgrades.
func (l *Load) hasLevel(ctx context.Context, level uint32) bool {
	if known := l.Level(); known < level {
		if c, err := l.allNodes.Cluster(ctx); err == nil && uint32(c.Level) > known {
			l.level.CompareAndSwap(known, uint32(c.Level))
		}
	}
	return l.Level() >= level
}

// fromStepsLevel returns a step that only waits as long as the cluster is too old for steps.
func (l *Load) fromStepsLevel(step func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		if l.hasLevel(ctx, history.StepsLevel) {
			step(ctx)
		} else {
			nodes.Pause(ctx, time.Second)
		}
	}
}
