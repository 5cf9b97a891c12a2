package worker

import (
	"math/bits"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/batchcall"
)

// batcher starts the waiting jobs of a worker in batches. Its callers hold the worker's mutex.
type batcher struct {
	apphook.Batch
	w       *Worker
	running map[*batchcall.Call]*runningBatch
	sizes   batchSizes
}

type runningBatch struct {
	batchOutcome
	slots int // how many of its jobs still have one
}

// batchKind is the same for all jobs that can share a batch.
type batchKind struct {
	size    int
	isRetry bool
	group   string // only with ByGroup
}

func newBatcher(w *Worker, b apphook.Batch) *batcher {
	return &batcher{Batch: b, w: w, running: map[*batchcall.Call]*runningBatch{}, sizes: batchSizes{full: b.Size}}
}

// room includes one further batch, which fills while the others run.
func (b *batcher) room() int {
	return (b.Concurrency-len(b.running)+1)*b.Size - len(b.w.waiting)
}

func (b *batcher) kindOf(j *Job) batchKind {
	retries := max(j.Runner.ReceiveCount()-1, 0)
	kind := batchKind{size: b.sizes.of(retries), isRetry: retries > 0 && b.Size > 1}
	if retries > 0 && j.Runner.IsLastAttempt() {
		kind.size = 1
	}
	if b.ByGroup {
		kind.group = j.Runner.Group()
	}
	return kind
}

// advance starts the batches that are due, and keeps the leases of the other jobs. A renewal would
// count a last attempt, so such a job begins after a quarter of its lease, or returns after half.
func (b *batcher) advance() {
	w, now := b.w, time.Now()
	isStopping, isHeldUp := w.Receiving.Err() != nil, !process.wantsJobs(w)
	w.returnWaitingIf(func(j *Job) bool { return isHeldUp || j.lost || j.IsInterrupted() || j.Confirm && w.isHalfOver(j, now) })
	byKind := map[batchKind][]*Job{}
	for _, j := range w.waiting {
		kind := b.kindOf(j)
		byKind[kind] = append(byKind[kind], j)
	}
	cannotFill := b.ByGroup && b.room() <= 0 // the jobs of several groups have taken all room
	for _, j := range w.waiting {
		kind, waited := b.kindOf(j), now.Sub(j.arrived)
		open := byKind[kind]
		isDue := len(open) >= kind.size || waited >= b.Wait || j.Confirm && waited >= w.o.VisibilityTimeout/4
		switch {
		case j.batch != nil:
		case (isDue || cannotFill || isStopping) && len(b.running) < b.Concurrency && w.pausing == 0:
			byKind[kind] = open[b.start(open[:min(kind.size, len(open))], now):]
		case !j.Confirm && !isStopping:
			w.checkLease(j, now)
		}
	}
	w.waiting = slices.DeleteFunc(w.waiting, func(j *Job) bool { return j.batch != nil })
	places := map[batchKind]int{} // other workers get the jobs beyond the next batch of each kind
	w.returnWaitingIf(func(j *Job) bool {
		kind := b.kindOf(j)
		if len(b.running) >= b.Concurrency { // a busy worker must not keep a batch of every group
			kind.group = ""
		}
		places[kind]++
		return isStopping || places[kind] > kind.size && now.Sub(j.arrived) >= longestAhead
	})
}

// start returns how many of the jobs the gate has let in.
func (b *batcher) start(jobs []*Job, now time.Time) int {
	call := &batchcall.Call{Context: b.w.Values}
	batch := &runningBatch{batchOutcome: batchOutcome{isRetry: jobs[0].Runner.ReceiveCount() > 1}}
	for _, j := range jobs {
		j.hasWaited, j.arrived = j.hasWaited || now.Sub(j.arrived) >= longestAhead, now
		if !process.enter(b.w, j) {
			break
		}
		b.w.giveSlot(j)
		ctx, leave := call.Add(j.ctx)
		j.ctx, j.batch = ctx, call
		b.running[call] = batch
		batch.slots++
		go func() {
			defer leave()
			b.w.run(j) // waits for the mutex, and so for the other jobs
		}()
	}
	return batch.slots
}

// noteEnd counts the outcome of a job that still has its slot.
func (b *batcher) noteEnd(j *Job, o Outcome) {
	batch := b.running[j.batch]
	b.ByGroup = b.ByGroup || j.batch.ByGroup.Load()
	batch.ended = time.Now().Add(time.Duration(j.SkippedMs) * time.Millisecond)
	switch {
	case !o.HasFailed && o.Delay == nil:
		batch.done++
	case !o.HasFailed:
		batch.snoozed++
		batch.delay = max(batch.delay, *o.Delay)
	default:
		batch.failed++
	}
}

// release frees the slot of a batch with that of its last job.
func (b *batcher) release(j *Job) {
	batch := b.running[j.batch]
	batch.slots--
	if batch.slots == 0 {
		b.sizes.note(batch.batchOutcome)
		delete(b.running, j.batch)
		go b.w.resume()
	}
}

const (
	successesToDouble = 4
	snoozesToHalve    = 5
)

// batchSizes adapts the size of a worker's batches to their outcomes.
//
// Each retry quarters a job's batch, so that a poison job ends up alone. But after an outage, the
// whole backlog would run in batches of one. So retry batches double while they succeed: from 1,
// they are back at 100 after 28 calls. And an API that limits tokens can reject every full batch,
// so the largest size halves while batches are only snoozed. A snooze counts only after the delay
// of the last one, because an API that limits requests rejects a whole backlog in each window.
type batchSizes struct {
	full                int // the size without any change
	doublings, halvings int

	// How many batches in a row have had each outcome, since it last changed the size.
	retrySuccesses, successes, snoozes int

	snoozedUntil time.Time // when the delay of the last counted snooze ends
}

// batchOutcome says what has become of the jobs of a batch.
type batchOutcome struct {
	isRetry               bool
	done, snoozed, failed int
	ended                 time.Time     // when the batch ended, by the node's clock, which tests can advance
	delay                 time.Duration // the longest delay that a job has asked for
}

// of returns the size for a job that has failed a number of attempts.
func (s *batchSizes) of(retries int) int {
	size := max(s.full>>(2*retries), 1)
	return min(size<<s.doublings, s.full>>s.halvings)
}

// note takes the outcome of a batch. One job that is done makes it a success, because the handler
// can then tell good jobs from bad ones.
func (s *batchSizes) note(o batchOutcome) {
	most := bits.Len(uint(s.full))
	switch {
	case o.done > 0:
		s.snoozes, s.snoozedUntil = 0, time.Time{}
		if o.isRetry && countTo(successesToDouble, &s.retrySuccesses) {
			s.doublings = min(s.doublings+1, most)
		}
		if countTo(successesToDouble, &s.successes) {
			s.halvings = max(s.halvings-1, 0)
		}
	case o.failed > 0:
		s.doublings, s.retrySuccesses, s.successes, s.snoozes = 0, 0, 0, 0
	case o.snoozed > 0 && !o.ended.Before(s.snoozedUntil):
		s.successes, s.snoozedUntil = 0, o.ended.Add(o.delay)
		if countTo(snoozesToHalve, &s.snoozes) {
			s.halvings = min(s.halvings+1, most-1)
		}
	}
}

// countTo raises a counter, and reports whether it has reached the limit and begins again.
func countTo(limit int, counter *int) bool {
	*counter = (*counter + 1) % limit
	return *counter == 0
}
