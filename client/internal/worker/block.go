package worker

import "github.com/fastqueue/fastqueue/client/internal/retry"

// Block lets other queues run their jobs in place of one that waits for room. It keeps a slot of its own queue.
func (j *Job) Block() {
	w := j.worker
	process.leave(j)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setBlocked(j, true)
}

// setBlocked lends the slot of a job to the other queues, or takes it back. The caller holds the mutex.
func (w *Worker) setBlocked(j *Job, isBlocked bool) {
	if j.slot < 0 || j.blocked == isBlocked {
		return
	}
	j.blocked = isBlocked
	if isBlocked {
		w.blocked++
	} else {
		w.blocked--
	}
	w.wake()
	w.startNext()
}

// BlockSave is Block for the save of a step. The handler goes on after resume, which therefore
// waits for a slot of the pool.
func (j *Job) BlockSave() (resume func()) {
	w := j.worker
	w.countBlockedSave(j, 1)
	return func() {
		if w.pool != nil {
			w.pool.resuming.Lock()
			defer w.pool.resuming.Unlock()
		}
		w.countBlockedSave(j, -1)
		for w.isPoolOverfull() && retry.Sleep(j.ctx, watchStep) {
		}
	}
}

func (w *Worker) countBlockedSave(j *Job, change int16) {
	w.mu.Lock()
	defer w.mu.Unlock()
	j.blockedSaves += change
	w.setBlocked(j, j.blockedSaves > 0)
}

// isPoolOverfull reports whether more jobs use slots than the pool has.
func (w *Worker) isPoolOverfull() bool {
	if w.pool == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	slots, _ := w.pool.free()
	return slots < 0
}
