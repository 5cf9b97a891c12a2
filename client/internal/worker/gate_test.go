package worker

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

const defaultLease = 30 * time.Second

// pushAlone offers a lone job until it has run for a second, as a node and a worker with the default lease do.
func pushAlone(ctx context.Context, g *gate, w *Worker, id string, pushes *atomic.Int64, run func()) {
	for pause := time.Minute; retry.Sleep(ctx, pause); {
		if pause = time.Second; !g.wantsJobs(w) {
			continue
		}
		j := &Job{turn: make(chan time.Duration, 1)}
		j.ID = id
		pushes.Add(1)
		g.enterAlone(j, time.Now())
		select {
		case pause = <-j.turn:
		case <-time.After(defaultLease / 2):
		}
		if pause == 0 {
			run()
			time.Sleep(time.Second)
			g.leave(j)
			return
		}
		g.leave(j)
	}
}

func TestLoneJobsLeaveNineTenthsOfTheTime(t *testing.T) {
	for name, c := range map[string]struct {
		jobTime, total time.Duration
		lone, wantRun  int
	}{
		"endless jobs":             {time.Hour, 5 * time.Minute, 1000, 0},
		"jobs longer than a lease": {time.Minute, time.Hour, 1, 1},
		"many lone jobs":           {time.Second, time.Hour, 50, 50},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), c.total)
			defer stop()
			var (
				g                    gate
				all                  sync.WaitGroup
				running, ran, pushes atomic.Int64
			)
			for slot := range time.Duration(3) {
				all.Go(func() {
					w := &Worker{mu: new(sync.Mutex)}
					for retry.Sleep(ctx, slot*c.jobTime/3); retry.Sleep(ctx, watchStep); {
						if j := (&Job{arrived: time.Now()}); g.enter(w, j) {
							running.Add(1)
							retry.Sleep(ctx, c.jobTime+slot*watchStep)
							running.Add(-1)
							g.leave(j)
						}
					}
				})
			}
			for i := range c.lone {
				all.Go(func() {
					pushAlone(ctx, &g, &Worker{mu: new(sync.Mutex)}, strconv.Itoa(i), &pushes, func() {
						if ctx.Err() == nil {
							ran.Add(1)
						}
						if running.Load() > 0 {
							t.Errorf("%s: a lone job runs beside another", name)
						}
					})
				})
			}
			for began, closed := time.Now(), time.Duration(0); int(ran.Load()) < c.lone && retry.Sleep(ctx, watchStep); {
				if g.check(time.Now()) {
					closed += watchStep
				}
				if closed > time.Since(began)/10 {
					t.Errorf("%s: no job could begin for %s of %s", name, closed, time.Since(began))
					break
				}
			}
			stop()
			if all.Wait(); int(ran.Load()) != c.wantRun || int(pushes.Load()) > c.lone+20*int(c.total.Seconds()) {
				t.Errorf("%s: %d lone jobs have run after %d pushes, want %d", name, ran.Load(), pushes.Load(), c.wantRun)
			}
		})
	}
}
