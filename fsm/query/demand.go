package query

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Demand returns how many jobs of a queue workers could run now, for autoscalers. It uses the rates
// of a whole period, because what is left of them would make the number of workers oscillate.
func Demand(q *fsmpb.QueueInfo, clusterPaused bool) uint64 {
	settings := q.GetSettings()
	if clusterPaused || settings.GetPaused() != 0 || q.Pause != nil {
		return q.Leased
	}
	leases := cmp.Or(settings.GetMaxLeased(), limits.MaxLeasesPerQueue)
	if q.Stalled {
		leases = 1
	}
	more := min(q.Ready-max(q.HeldBack, q.PausedReady), leases-min(leases, q.Leased))
	for _, rate := range [...]uint64{uint64(settings.GetMaxPerSecond()), uint64(settings.GetMaxPerPeriod())} {
		more = min(more, q.Resuming+cmp.Or(rate, more))
	}
	if settings.GetLimitedBy() != "" && q.Limiter != nil {
		more = min(more, q.Limiter.Room)
	}
	return q.Leased + more
}
