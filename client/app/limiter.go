package app

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// Limiter is the full name of a limiter, whose limits apply to several job types together.
type Limiter string

// NoLimiter takes a job type out of any limiter, also one in Defaults or of another App.
const NoLimiter Limiter = "(none)"

// LimiterOptions are the limits of a Limiter. client.QueueSettings explains them, and Off lifts one.
type LimiterOptions struct {
	MaxLeased, MaxLeasedPerGroup                     int
	MaxPerSecond, MaxPerPeriod, MaxPerPeriodPerGroup int
	RatePeriod                                       time.Duration
	Tags                                             map[string]string
}

// DefineLimiter declares the limiter APP.NAME. Job types share its limits if they have it in
// Options.LimitedBy. The App's Defaults do not apply to it.
func DefineLimiter(a *App, name string, limits LimiterOptions) Limiter {
	require(validName.MatchString(name), name, nameRule)
	q := declare(a, name, "limiter", &Options[None]{
		MaxLeased: limits.MaxLeased, MaxLeasedPerGroup: limits.MaxLeasedPerGroup,
		MaxPerSecond: limits.MaxPerSecond, MaxPerPeriod: limits.MaxPerPeriod,
		MaxPerPeriodPerGroup: limits.MaxPerPeriodPerGroup, RatePeriod: limits.RatePeriod,
	})
	q.settings["limiter"] = true
	if len(limits.Tags) > 0 {
		q.settings["tags"] = maps.Clone(limits.Tags)
	}
	// A limiter must exist before its members, which can be declared earlier with its name.
	a.queues = slices.Insert(a.queues[:len(a.queues)-1], 0, q.queue)
	return Limiter(q.name)
}

// limitedBy returns the name of the queue's limiter, or "".
func (q *queue) limitedBy() string {
	name, _ := q.settings["limited_by"].(string)
	return name
}

// needsLimiter reports whether a needed job type is a member of the limiter.
func (d *deployment) needsLimiter(limiter string) bool {
	return slices.ContainsFunc(d.queues, func(q *queue) bool {
		return q.limitedBy() == limiter && d.needs(q.name)
	})
}

// requireLimiters stops Sync or a worker if the cluster is too old, because jobs would run without
// their limit.
func (d *deployment) requireLimiters(ctx context.Context) error {
	for _, q := range d.queues {
		isUsed := d.isSync || d.isWorker && d.needs(q.name)
		if isUsed && (q.isLimiter || q.limitedBy() != "") {
			return apphook.RequireLimiters(ctx, d.c)
		}
	}
	return nil
}
