package worker

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// A free slot waits for a job of one queue for a time in this range, before the next queue gets it.
// Only systemtest/contract/goworker changes these variables.
var leastPatience, firstPatience, mostPatience = 30 * time.Millisecond, 100 * time.Millisecond, 400 * time.Millisecond

const (
	// unaskedPatience is that time if the worker of the queue has not asked a node, because it has no connection.
	unaskedPatience = time.Second
	// emptyLife is for how many times the patience a queue counts as empty without a new offer.
	emptyLife = 8
)

// pools counts the pools of the process, to give each one a name.
var pools atomic.Int64

// pool has the slots that the workers of several queues share. It offers each free slot to one queue at a time,
// because a job that is fetched in vain waits while other workers could run it. Queues that seem empty share an
// offer, and so do more and more of the others while offers find nothing. With turns, the pool also fetches the jobs
// that can begin soon. If that is enough for all its queues, each worker fetches as if it were alone.
//
// Its workers have one mutex, which the callers of all methods hold.
type pool struct {
	name    string
	size    int
	inOrder bool
	mu      *sync.Mutex

	// resuming lets one job at a time take back a lent slot, because two would wait for each other.
	// It is locked before mu.
	resuming sync.Mutex

	order    []*Worker // the first one gets the next slot
	patience time.Duration
	jobTime  time.Duration // moving average; 0: unknown
	lastEnd  time.Time     // of a job
	misses   int           // queues that have let an offer run out, since a job was last fetched in vain, or in order at all
	isFast   bool
	timer    *time.Timer
	timerAt  time.Time // zero: the timer does not run
}

// offer is what a worker may fetch from its queue.
type offer struct {
	slots, ahead int
	planned      int       // slots, while the pool computes them
	told         int       // the jobs so far plus slots, when the worker was last woken
	owed         int       // jobs that must come by due
	due          time.Time // zero: the offer is not open
	emptyAt      time.Time // when an offer was last overdue; zero: the latest one was filled
	servedAt     time.Time // when a job last got a slot; zero in a fixed order
}

func (o *offer) seemsEmpty() bool { return !o.emptyAt.IsZero() }

// shareSlots joins workers that have one mutex.
func shareSlots(workers []*Worker, size int, inOrder bool) {
	p := &pool{
		name: strconv.FormatInt(pools.Add(1), 10), size: size, inOrder: inOrder, mu: workers[0].mu,
		order: workers, patience: firstPatience,
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range workers {
		w.pool = p
	}
	p.plan()
}

// free returns the slots without a running job, and the number of jobs that wait for one.
func (p *pool) free() (slots, waiting int) {
	slots = p.size
	for _, w := range p.order {
		slots, waiting = slots-len(w.running)+w.blocked, waiting+len(w.waiting)
	}
	return slots, waiting
}

// chosen returns the worker whose job can begin now, or nil.
func (p *pool) chosen() *Worker {
	if slots, waiting := p.free(); slots > 0 && waiting > 0 {
		if i := slices.IndexFunc(p.order, (*Worker).canStart); i >= 0 {
			return p.order[i]
		}
	}
	return nil
}

// served ends the turn of a worker whose job has got a slot.
func (p *pool) served(w *Worker) {
	if !p.inOrder {
		i := slices.Index(p.order, w)
		p.order = append(slices.Delete(p.order, i, i+1), w)
		w.offer.servedAt = time.Now()
	}
}

// ended records the time of a job.
func (p *pool) ended(took time.Duration) {
	if p.lastEnd = time.Now(); p.jobTime == 0 {
		p.jobTime = took
	}
	p.jobTime += (took - p.jobTime) / 8
}

// asked records that a worker is about to tell a node of its offer.
func (p *pool) asked(w *Worker) {
	if due := time.Now().Add(p.patience); due.Before(w.offer.due) {
		w.offer.due = due
		p.planAt(due)
	}
}

// delivered records that a worker has got jobs.
func (p *pool) delivered(w *Worker, jobs int) {
	o := &w.offer
	if o.slots, o.owed = o.slots-jobs, o.owed-jobs; jobs > 0 && o.owed <= 0 {
		if time.Until(o.due) > p.patience/2 {
			p.patience = max(leastPatience, p.patience-p.patience/8)
		}
		o.due, o.emptyAt = time.Time{}, time.Time{}
	} else if jobs > 0 && !p.inOrder { // a node sends all that it has
		o.emptyAt = time.Now()
	}
	if p.inOrder {
		p.misses = 0
	}
	p.plan()
}

// returned records that jobs were fetched in vain, perhaps because the cluster needs longer to fill an offer.
func (p *pool) returned() { p.patience = min(2*p.patience, mostPatience) }

// plan computes all offers anew.
func (p *pool) plan() {
	now, wanted := time.Now(), 0
	for _, w := range p.order {
		if p.checkOffer(w, now); !w.offer.seemsEmpty() {
			wanted += w.o.Concurrency
		}
	}
	soon := 0 // jobs that can begin within aheadTime
	if p.jobTime > 0 && now.Sub(p.lastEnd) < aheadTime {
		soon = int(int64(p.size) * int64(aheadTime) / int64(p.jobTime))
		p.planAt(p.lastEnd.Add(aheadTime))
	}
	wanted = max(wanted, p.size)
	if p.isFast = soon >= 2*wanted || p.isFast && soon >= wanted; p.isFast {
		p.planFast(soon, wanted)
	} else {
		p.planSlow(now, soon)
	}
	for _, w := range p.order {
		p.makeOffer(w, now)
	}
}

// checkOffer notes a queue that has not filled its offer in time.
func (p *pool) checkOffer(w *Worker, now time.Time) {
	if w.offer.due.IsZero() || now.Before(w.offer.due) {
		return
	}
	if !w.offer.seemsEmpty() {
		p.misses++
	}
	if !w.offer.seemsEmpty() && !p.inOrder { // at the start, many empty queues must not wait for each other
		for _, other := range p.order {
			if other.received == 0 && !other.offer.seemsEmpty() {
				other.offer.emptyAt = now.Add(-emptyLife * mostPatience)
			}
		}
	}
	w.offer.emptyAt, w.offer.owed = now, w.offer.slots
}

// planFast lets each worker fetch for all its slots, unless earlier queues keep the pool busy.
func (p *pool) planFast(soon, wanted int) {
	left := p.size
	for _, w := range p.order {
		w.offer.planned, w.offer.ahead = 0, 0
		if left > 0 {
			w.offer.planned, w.offer.ahead = w.room(), soon/wanted*w.o.Concurrency
		}
		if p.inOrder && !w.offer.seemsEmpty() {
			left -= w.o.Concurrency
		}
	}
}

// planSlow offers the free slots, and with turns also those that become free soon. Each empty queue would cost
// the whole patience, so misses make the same slots go to more queues at once: to 1, 1, 4, 36 and then 1,764.
func (p *pool) planSlow(now time.Time, soon int) {
	free, waiting := p.free()
	free -= waiting
	if !p.inOrder && soon >= 2*p.size {
		free += soon - p.size
	}
	if free < 0 {
		p.misses = 0
	}
	more := p.misses*p.misses - 1
	if p.inOrder { // a few queues keep their priorities
		more = p.misses*p.misses - 16
	}
	left := free + min(free, p.size)*max(0, more)
	take := func(w *Worker, most int) {
		n := max(0, min(most, min(w.room(), free)-w.offer.planned, left))
		w.offer.planned, left = w.offer.planned+n, left-n
	}
	for _, w := range p.order {
		if w.offer.planned, w.offer.ahead = 0, 0; !w.offer.seemsEmpty() {
			take(w, w.offer.slots) // their jobs may be on the way
		}
	}
	for _, w := range p.order {
		if !w.offer.seemsEmpty() {
			take(w, free)
		} else if now.Sub(w.offer.emptyAt) >= emptyLife*p.patience && w.room() > 0 {
			break // it is time to look again
		}
	}
	for _, w := range p.order {
		switch {
		case !w.offer.seemsEmpty():
		case now.Sub(w.offer.servedAt) < aheadTime: // its next job may wait for the last one, as in a FIFO group
			w.offer.planned = max(0, min(w.room(), free))
		default:
			w.offer.planned = max(0, min(w.room(), free, left))
		}
	}
}

// makeOffer tells a worker what is planned for it.
func (p *pool) makeOffer(w *Worker, now time.Time) {
	o := &w.offer
	switch o.slots = o.planned; {
	case o.slots <= 0:
		o.due, o.owed = time.Time{}, 0
	case !o.due.IsZero():
		o.owed = min(o.owed, o.slots)
	case o.seemsEmpty() || w.received+o.slots == o.told: // its node knows the offer, or need not
		o.due, o.owed = now.Add(p.patience), o.slots
	default:
		o.due, o.owed = now.Add(unaskedPatience), o.slots
	}
	if o.due.After(now) {
		p.planAt(o.due)
	}
	if total := w.received + o.slots; total != o.told {
		o.told = total
		w.source.CreditChanged()
	}
}

// planAt makes the pool plan again at a time or earlier.
func (p *pool) planAt(at time.Time) {
	if !p.timerAt.IsZero() && !at.Before(p.timerAt) {
		return
	}
	if p.timerAt = at; p.timer != nil {
		p.timer.Reset(time.Until(at))
		return
	}
	p.timer = time.AfterFunc(time.Until(at), func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.timerAt = time.Time{}
		p.plan()
	})
}
