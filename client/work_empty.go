package client

import (
	"context"
	"fmt"
	"time"
)

// longestEmptyPause limits the time between two looks at the queues of a worker with UntilEmpty.
const longestEmptyPause = time.Second

// stopWhenEmpty watches the queues of workers with UntilEmpty, which have one mutex. It returns a function that waits
// for its end, which comes with that of the first worker.
func stopWhenEmpty(workers []*worker) (wait func()) {
	first, ended := workers[0], make(chan struct{})
	if !first.o.UntilEmpty {
		return func() {}
	}
	go func() {
		defer close(ended)
		for pause := watchStep; sleep(first.receiving, pause); {
			first.mu.Lock()
			received, isIdle := activity(workers)
			first.mu.Unlock()
			if !isIdle {
				pause = watchStep
				continue
			}
			// A job of another process can send a follow-up job to a queue that the first look has passed.
			if areEmpty(first.receiving, workers) && (len(workers) == 1 || areEmpty(first.receiving, workers)) {
				stopUnlessActive(workers, received)
			}
			pause = min(2*pause, longestEmptyPause)
		}
	}()
	return func() { <-ended }
}

// activity returns how many jobs workers have got so far, and whether they hold none. The caller holds their mutex.
func activity(workers []*worker) (received int, isIdle bool) {
	held := 0
	for _, w := range workers {
		received, held = received+w.received, held+w.held
	}
	return received, held == 0
}

// stopUnlessActive stops workers that have got no more jobs, and so have sent no follow-up jobs.
func stopUnlessActive(workers []*worker, received int) {
	workers[0].mu.Lock()
	defer workers[0].mu.Unlock()
	if now, _ := activity(workers); now == received {
		for _, w := range workers {
			w.stop(nil)
		}
	}
}

// areEmpty reports whether the cluster confirms that no queue has a job to wait for.
func areEmpty(ctx context.Context, workers []*worker) bool {
	for _, w := range workers {
		q, err := w.c.Queue(ctx, w.queue)
		if err != nil && ctx.Err() == nil && !isFinal(err) { // a final one ends the worker
			w.o.OnError(fmt.Errorf("check whether %s is empty: %w", w.queue, err))
		}
		if err != nil || !q.Paused && q.Ready+q.Leased > 0 {
			return false
		}
	}
	return true
}
