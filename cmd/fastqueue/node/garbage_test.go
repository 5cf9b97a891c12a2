package node

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"
)

func TestGarbageStaysNearItsUsualSize(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 30 << 20: 210, 60 << 20: 100, 100 << 20: 60, 150 << 20: 40, 4 << 30: 30} {
		if got := garbagePercent(live); got != want {
			t.Errorf("%d MiB: GOGC is %d, want %d", live>>20, got, want)
		}
	}
}

// pass lets seconds pass at a load, and returns the last budget and the number of releases.
func (b *garbageBudget) pass(seconds int, mibPerSecond, scannedMiB uint64) (mib uint64, releases int) {
	for range seconds {
		b.nextSecond()
		bytes, release := b.update(mibPerSecond<<20, scannedMiB<<20)
		mib = bytes >> 20
		if release {
			releases++
		}
	}
	return mib, releases
}

func TestGarbageFollowsTheLoad(t *testing.T) {
	b := newGarbageBudget()
	for _, step := range []struct {
		name                string
		seconds             int
		rate, scanned, want uint64
		releases            int
	}{
		{"idle", 600, 0, 3, 11, 0},
		{"low load", 600, 3, 3, 18, 0},
		{"burst", 1, 200, 3, 64, 0},
		{"short pause", 4, 0, 3, 64, 0},
		{"longer pause", 1, 0, 3, 11, 1},
		{"idle again", 600, 0, 3, 11, 0},
		{"burst of a large node", 1, 200, 100, 64, 0},
		{"idle large node", 600, 0, 100, 64, 0},
	} {
		got, releases := b.pass(step.seconds, step.rate, step.scanned)
		if got != step.want || releases != step.releases {
			t.Errorf("%s: %d MiB and %d releases, want %d and %d", step.name, got, releases, step.want, step.releases)
		}
	}
}

func TestGarbageOfRegularBurstsKeepsItsMemory(t *testing.T) {
	b, total := newGarbageBudget(), 0
	for range 100 {
		b.pass(1, 200, 3)
		_, releases := b.pass(7, 0, 3)
		total += releases
	}
	if total == 0 || total > 15 {
		t.Errorf("%d releases after 100 bursts", total)
	}
}

func TestGarbageGetsRoomBeforeTheNextSecond(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { adaptCollector(ctx, nil) })
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for metrics.Read(percent); percent[0].Value.Uint64() == 1; metrics.Read(percent) {
		if ctx.Err() != nil {
			t.Fatal("no collection has changed GOGC")
		}
		runtime.KeepAlive(make([]byte, leastGarbageBytes))
	}
}
