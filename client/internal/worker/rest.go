package worker

import "time"

// rest sleeps until the next heartbeat if the worker is idle, and reports whether it has slept that
// long. It returns early if a job arrives. It also does so if a suspected poison job must run in
// isolation, because all workers of the process must then stop fetching.
func (w *Worker) rest(tick *time.Ticker, heartbeat time.Time) bool {
	w.mu.Lock()
	isIdle := w.held == 0 && len(w.running) == 0 && w.jobTime == 0 && w.o.Throttle == nil
	w.mu.Unlock()
	if !isIdle {
		return false
	}
	process.resting.Store(w, nil)
	defer process.resting.Delete(w)
	if process.closed.Load() { // after the store, so that a gate that closes now finds the worker
		return false
	}
	wait := max(0, time.Until(heartbeat))
	tick.Reset(wait + time.Second - time.Duration(time.Now().Add(wait).Nanosecond())) // see watch
	defer tick.Reset(watchStep)
	select {
	case <-tick.C:
		return true
	case <-w.roused:
	case <-w.Requests.Done():
	}
	return false
}

// rouse ends the current or the next rest.
func (w *Worker) rouse() {
	select {
	case w.roused <- struct{}{}:
	default:
	}
}
