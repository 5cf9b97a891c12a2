package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestConcurrentPublishersShareHalfOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		var p publishPace
		began := time.Now()
		for i, step := range []struct{ after, pause time.Duration }{
			{50 * ms, 50 * ms}, {0, 50 * ms}, {50 * ms, 100 * ms}, {time.Minute, longestPublishPause},
		} {
			time.Sleep(step.after)
			if got := p.add(began); got != step.pause {
				t.Errorf("publish %d pauses for %s, want %s", i, got, step.pause)
			}
		}
		time.Sleep(time.Minute)
		if got := p.add(time.Now().Add(-ms)); got != ms {
			t.Errorf("a later publish of 1 ms pauses for %s", got)
		}
	})
}
