package worker

import (
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// longestEmptyPause limits the time between two looks at the queues of a worker with UntilEmpty.
const longestEmptyPause = time.Second

// heldBackTime is how long a worker with a Limit waits for the jobs that its queue shows. They can be on
// their way, but they can also belong to another worker, or wait for a limit of the queue.
const heldBackTime = 2 * time.Second

// stopWhenEmpty watches the queues of workers with UntilEmpty, which have one mutex. It returns a function that waits
// for its end, which comes with that of the first worker.
func stopWhenEmpty(workers []*Worker) (wait func()) {
	first, ended := workers[0], make(chan struct{})
	if !first.o.UntilEmpty {
		return func() {}
	}
	go func() {
		defer close(ended)
		for pause := watchStep; retry.Sleep(first.Receiving, pause); {
			first.mu.Lock()
			received, isIdle := activity(workers)
			first.mu.Unlock()
			if !isIdle {
				pause = watchStep
				continue
			}
			// A job of another process can send a follow-up job to a queue that the first look has passed.
			if areEmpty(workers) && (len(workers) == 1 || areEmpty(workers)) {
				stopUnlessActive(workers, received)
			}
			pause = min(2*pause, longestEmptyPause)
		}
	}()
	return func() { <-ended }
}

// activity returns how many jobs workers have got so far, and whether they hold none. The caller holds their mutex.
func activity(workers []*Worker) (received int, isIdle bool) {
	held := 0
	for _, w := range workers {
		received, held = received+w.received, held+w.held
	}
	return received, held == 0
}

// stopUnlessActive stops workers that have got no more jobs, and so have sent no follow-up jobs.
func stopUnlessActive(workers []*Worker, received int) {
	workers[0].mu.Lock()
	defer workers[0].mu.Unlock()
	if now, _ := activity(workers); now == received {
		for _, w := range workers {
			w.stop(nil)
		}
	}
}

// areEmpty reports whether the cluster confirms that no queue has a job to wait for.
func areEmpty(workers []*Worker) bool {
	for _, w := range workers {
		if isEmpty, _ := w.host.IsQueueEmpty(w.Receiving); !isEmpty {
			return false
		}
	}
	return true
}

// stopWithoutJobs ends a worker with a Limit when it has asked for a job in vain.
func (w *Worker) stopWithoutJobs() {
	var waited time.Duration // It grows in steps, so a stall of the cluster does not count.
	for before := 0; retry.Sleep(w.Receiving, watchStep); {
		w.mu.Lock()
		received, isAsking := w.received, w.held == 0 && w.source != nil && w.slots() > 0
		w.mu.Unlock()
		if !isAsking || received != before {
			waited, before = 0, received
		}
		waited += watchStep
		if !isAsking || waited < w.o.Wait {
			continue
		}
		if isEmpty, isKnown := w.host.IsQueueEmpty(w.Receiving); !isKnown {
			waited = w.o.Wait
			retry.Sleep(w.Receiving, longestEmptyPause)
		} else if isEmpty || waited > w.o.Wait+heldBackTime {
			stopUnlessActive([]*Worker{w}, received)
		}
	}
}
