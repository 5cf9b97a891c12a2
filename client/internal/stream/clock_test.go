package stream

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLinkClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		at := func(second int64) time.Time { return start.Add(time.Duration(second) * time.Second) }
		c := linkClock{start, 100_000}
		for _, frame := range []struct {
			name                         string
			subscribed, time, read, want int64 // seconds
		}{
			{"late after a late first frame", 3, 104, 7, 4},
			{"in time", 3, 110, 10, 10},
			{"the node's time has jumped forwards", 3, 511, 11, 11},
			{"late after that", 3, 512, 15, 12},
			{"the node's time has jumped back", 16, 17, 17, -483},
			{"in time after that", 16, 60, 60, 59},
		} {
			time.Sleep(time.Until(at(frame.read)))
			if got := c.leased(frame.time*1000, at(frame.subscribed)); !got.Equal(at(frame.want)) {
				t.Errorf("%s: leased after %s, want %d s", frame.name, got.Sub(start), frame.want)
			}
		}
	})
}
