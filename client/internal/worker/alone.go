package worker

import (
	"fmt"
	"time"
)

// addAlone takes a job that must run alone. It needs no free slot, because all are free when it begins. The caller holds the mutex.
func (w *Worker) addAlone(j *Job) {
	w.giveSlot(j)
	j.turn = make(chan time.Duration, 1)
	isNew, wait := process.enterAlone(j, j.arrived)
	w.wake()
	go func() {
		defer w.resume()
		if wait > 0 {
			w.explainAlone(j, fmt.Sprintf("no other job begins for up to %.1f s, until the running ones have ended", wait.Seconds()))
		}
		select {
		case <-j.ctx.Done():
			w.notBegun(j, true)
		case delay := <-j.turn:
			if delay == 0 {
				w.run(j)
				return
			}
			w.mu.Lock()
			w.freeSlot(j)
			w.mu.Unlock()
			if j.cancel(nil); isNew {
				w.explainAlone(j, "it waits in the queue while this process has other jobs")
			}
			w.returnUnused(j, &delay)
		}
	}()
}

func (w *Worker) explainAlone(j *Job, effect string) {
	attempt := "this attempt"
	if j.Confirm {
		attempt = "the last attempt"
	}
	w.o.OnError(fmt.Errorf("%s of message %s must run alone, because an earlier lease has expired; %s",
		attempt, j.ID, effect))
}

// resume begins and fetches the jobs that the gate has held up.
func (w *Worker) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.startNext()
	w.wake()
}
