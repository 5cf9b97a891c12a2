package query

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestDemand(t *testing.T) {
	type settings = fsmpb.QueueSettings
	for name, test := range map[string]struct {
		settings          *settings
		ready, held, want uint64
		resuming          uint64
		stalled, paused   bool
	}{
		"no limits":          {ready: 100, want: 105},
		"nothing ready":      {settings: &settings{MaxPerSecond: 7}, want: 5},
		"most leases":        {ready: 2 * limits.MaxLeasesPerQueue, want: limits.MaxLeasesPerQueue},
		"max_leased":         {settings: &settings{MaxLeased: 8}, ready: 100, want: 8},
		"lowered max_leased": {settings: &settings{MaxLeased: 2}, ready: 100, want: 5},
		"max_per_second":     {settings: &settings{MaxPerSecond: 7, MaxPerPeriod: 20}, ready: 100, want: 12},
		"max_per_period":     {settings: &settings{MaxPerSecond: 7, MaxPerPeriod: 3}, ready: 100, want: 8},
		"paused queue":       {settings: &settings{Paused: 1}, ready: 100, want: 5},
		"paused cluster":     {paused: true, ready: 100, want: 5},
		"resuming":           {settings: &settings{MaxPerSecond: 1}, ready: 300, resuming: 200, want: 206},
		"held back":          {ready: 100, held: 98, want: 7},
		"stalled":            {stalled: true, ready: 100, want: 5},
	} {
		q := &fsmpb.QueueInfo{Settings: test.settings, Ready: test.ready, Leased: 5, Delayed: 9, Dead: 9, Stalled: test.stalled}
		q.HeldBack, q.Resuming = test.held, test.resuming
		if got := Demand(q, test.paused); got != test.want {
			t.Errorf("%s: the demand is %d, want %d", name, got, test.want)
		}
	}
}

func TestStalledQueueNeedsOneWorker(t *testing.T) {
	if got := Demand(&fsmpb.QueueInfo{Ready: 100, Stalled: true}, false); got != 1 {
		t.Errorf("the demand is %d, so an autoscaler would not let the queue drain", got)
	}
}
