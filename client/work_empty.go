package client

import (
	"fmt"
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
func stopWhenEmpty(workers []*worker) (wait func()) {
	first, ended := workers[0], make(chan struct{})
	if !first.o.UntilEmpty {
		return func() {}
	}
	go func() {
		defer close(ended)
		for pause := watchStep; retry.Sleep(first.receiving, pause); {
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
func areEmpty(workers []*worker) bool {
	for _, w := range workers {
		if isEmpty, _ := w.isQueueEmpty(); !isEmpty {
			return false
		}
	}
	return true
}

// isQueueEmpty reports whether the queue has no job to wait for, and whether the cluster has answered.
func (w *worker) isQueueEmpty() (isEmpty, isKnown bool) {
	q, err := w.c.Queue(w.receiving, w.queue)
	if err != nil && w.receiving.Err() == nil && !isFinal(err) { // a final one ends the worker
		w.o.OnError(fmt.Errorf("check whether %s is empty: %w", w.queue, err))
	}
	return err == nil && (q.Paused || q.Ready+q.Leased == 0), err == nil
}

// stopWithoutJobs ends a worker with a Limit when it has asked for a job in vain.
func (w *worker) stopWithoutJobs() {
	var waited time.Duration // It grows in steps, so a stall of the cluster does not count.
	for before := 0; retry.Sleep(w.receiving, watchStep); {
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
		if isEmpty, isKnown := w.isQueueEmpty(); !isKnown {
			waited = w.o.Wait
			retry.Sleep(w.receiving, longestEmptyPause)
		} else if isEmpty || waited > w.o.Wait+heldBackTime {
			stopUnlessActive([]*worker{w}, received)
		}
	}
}
