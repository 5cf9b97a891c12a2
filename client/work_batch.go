package client

import (
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/batchcall"
)

// batcher starts the waiting jobs of a worker in batches. Its callers hold the worker's mutex.
type batcher struct {
	apphook.Batch
	w       *worker
	running map[*batchcall.Call]int // how many of its jobs still have a slot
}

// batchError hides a GiveUp for several jobs, of which only one may be at fault.
type batchError struct{ error }

// room includes one further batch, but not over HTTP, where a receive counts as an attempt.
func (b *batcher) room() int {
	free := b.Concurrency - len(b.running)
	if b.w.source != nil {
		free++
	}
	return free*b.Size - len(b.w.waiting)
}

// sizeFor quarters the size with each attempt, so that a poison job ends up alone.
func (b *batcher) sizeFor(j *job) int {
	retries := max(j.ReceiveCount()-1, 0)
	if retries > 0 && j.LastAttempt {
		return 1
	}
	return max(b.Size>>(2*retries), 1)
}

// advance starts the batches that are due, and keeps the leases of the other jobs. A renewal would
// count a last attempt, so such a job begins after a quarter of its lease, or returns after half.
func (b *batcher) advance() {
	w, now := b.w, time.Now()
	isStopping, isHeldUp := w.receiving.Err() != nil, !process.wantsJobs(w)
	w.returnWaitingIf(func(j *job) bool { return isHeldUp || j.lost || j.Confirm && w.isHalfOver(j, now) })
	bySize := map[int][]*job{}
	for _, j := range w.waiting {
		size := b.sizeFor(j)
		bySize[size] = append(bySize[size], j)
	}
	for _, j := range w.waiting {
		size, waited := b.sizeFor(j), now.Sub(j.arrived)
		open := bySize[size]
		isDue := len(open) >= size || waited >= b.Wait || j.Confirm && waited >= w.o.VisibilityTimeout/4
		switch {
		case j.batch != nil:
		case (isDue || isStopping) && len(b.running) < b.Concurrency && w.pausing == 0:
			bySize[size] = open[b.start(open[:min(size, len(open))], now):]
		case !j.Confirm && !isStopping:
			w.checkLease(j, now)
		}
	}
	w.waiting = slices.DeleteFunc(w.waiting, func(j *job) bool { return j.batch != nil })
	places := map[int]int{} // other workers get the jobs beyond the next batch of each size
	w.returnWaitingIf(func(j *job) bool {
		size := b.sizeFor(j)
		places[size]++
		return isStopping || places[size] > size && now.Sub(j.arrived) >= longestAhead
	})
}

// start returns how many of the jobs the gate has let in.
func (b *batcher) start(jobs []*job, now time.Time) int {
	call := &batchcall.Call{Context: b.w.values}
	for _, j := range jobs {
		j.hasWaited, j.arrived = j.hasWaited || now.Sub(j.arrived) >= longestAhead, now
		if !process.enter(b.w, j) {
			break
		}
		b.w.giveSlot(j)
		ctx, leave := call.Add(j.ctx)
		j.ctx, j.batch = ctx, call
		b.running[call]++
		go func() {
			defer leave()
			b.w.run(j) // waits for the mutex, and so for the other jobs
		}()
	}
	return b.running[call]
}

// release frees the slot of a batch with that of its last job.
func (b *batcher) release(j *job) {
	b.running[j.batch]--
	if b.running[j.batch] == 0 {
		delete(b.running, j.batch)
		go b.w.resume()
	}
}
