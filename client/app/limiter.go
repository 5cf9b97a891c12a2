package app

import (
	"context"
	"maps"
	"math"
	"strings"
	"time"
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
	require(!strings.Contains(name, "."), name, "the name of a limiter has no dot. To join that of another App, use LimitedBy: %q", name)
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
	return Limiter(q.name)
}

// checkBatch warns if the limiter of a batch handler keeps its batches from filling. The waiting
// jobs would then hold the slots of all members. It skips a foreign limiter that it cannot read.
func (q *queue) checkBatch(ctx context.Context) error {
	name, _ := q.settings["limited_by"].(string)
	batch := q.batch
	if name == "" || batch.Size == 0 {
		return nil
	}
	c, err := q.app.Client()
	if err != nil {
		return err
	}
	var limits map[string]any
	if own := q.app.find(name); own != nil {
		limits = convert[map[string]any](own.settings)
	} else if foreign, err := c.Queue(ctx, name); err == nil {
		limits = convert[map[string]any](foreign)
	}
	for _, setting := range []string{"max_leased", "max_per_second", "max_per_period", "max_leased_per_group", "max_per_period_per_group"} {
		jobs, _ := limits[setting].(float64)
		if setting == "max_per_second" { // Each tenth of a second allows an eighth of the rate.
			jobs = min(jobs*max(batch.Wait.Seconds(), 1), math.Ceil(jobs/8)*float64(batch.Wait/(time.Second/10)+1))
		}
		if jobs > 0 && jobs < float64(batch.Size) && (batch.ByGroup || !strings.HasSuffix(setting, "_group")) {
			q.app.log().Warn("fastqueue: the limiter keeps batches from filling, and other members can wait meanwhile, so lower Size",
				"queue", q.name, "limiter", name, "setting", setting, "jobs", int(jobs), "size", batch.Size)
			break
		}
	}
	return nil
}
