package worker

import "github.com/fastqueue/fastqueue/client/internal/retry"

// LendSlot lets other queues run a job in place of this one, which waits for room in a full queue.
// The job keeps a slot of its own queue.
func (j *Job) LendSlot() {
	w := j.worker
	process.leave(j)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setSlotLent(j, true)
}

// setSlotLent lends the slot of a job to the other queues, or takes it back. The caller holds the mutex.
func (w *Worker) setSlotLent(j *Job, isLent bool) {
	if j.slot < 0 || j.blocked == isLent {
		return
	}
	j.blocked = isLent
	if isLent {
		w.blocked++
	} else {
		w.blocked--
	}
	w.wake()
	w.startNext()
}

// LendSlotDuringSave is LendSlot for the save of a step. The handler goes on after resume, which
// therefore waits for a slot of the pool.
func (j *Job) LendSlotDuringSave() (resume func()) {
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
	w.setSlotLent(j, j.blockedSaves > 0)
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
