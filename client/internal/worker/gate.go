package worker

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// process has the jobs of all workers, because a job that crashes the process ends them all.
var process gate

// gate lets any number of jobs run together, or one alone. For that it closes, as long as its budget allows. A lone job returns to its
// queue after half of its lease, so the gate can be closed without one. Callers can hold the mutex of a worker.
type gate struct {
	closed  atomic.Bool // changes only under the mutex
	resting sync.Map    // workers that must be roused when it closes

	mu         sync.Mutex
	running    []*Job
	line       []*Job // lone jobs that wait
	emptySince time.Time
	closedAt   time.Time
	until      time.Time // when lone jobs have used their time
	hasRun     bool      // a lone job has entered since closedAt
	heldUp     map[*Worker]bool
	budget     aloneBudget
}

// enter reports whether an ordinary job can run. If not, its worker is resumed later.
func (g *gate) enter(w *Worker, j *Job) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Load() {
		g.heldUp[w] = true
		return false
	}
	g.add(j)
	return true
}

func (g *gate) add(j *Job) { j.inGate, g.running = len(g.running), append(g.running, j) }

// wantsJobs reports whether a worker should fetch jobs. If not, it is resumed later. An empty process must fetch its lone job again.
func (g *gate) wantsJobs(w *Worker) bool {
	if !g.closed.Load() {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed.Load() || len(g.running) == 0 {
		return true
	}
	g.heldUp[w] = true
	return false
}

// enterAlone sends the decision to j.turn, now or later. It reports whether the job is new to the process, and how long the gate has
// closed for running jobs.
func (g *gate) enterAlone(j *Job, now time.Time) (isNew bool, wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(now)
	isNew = g.budget.note(j.ID, now)
	if !g.closed.Load() {
		busy, idle := time.Duration(0), now.Sub(g.emptySince)
		for _, other := range g.running {
			busy, idle = max(busy, now.Sub(other.arrived), 1), 0
		}
		granted := g.budget.grant(j.ID, now, busy, idle)
		if granted == 0 {
			j.turn <- g.budget.delay(j.ID, now)
			return isNew, 0
		}
		if busy > 0 {
			wait = granted
		}
		g.closedAt, g.until, g.hasRun, g.heldUp = now, now.Add(granted), false, map[*Worker]bool{}
		g.closed.Store(true)
		for w := range g.resting.Range {
			w.(*Worker).rouse()
		}
	}
	g.line = append(g.line, j)
	g.advance(now)
	return isNew, wait
}

// leave ends the run or the wait of a job.
func (g *gate) leave(j *Job) {
	g.mu.Lock()
	defer g.mu.Unlock()
	last := len(g.running) - 1
	if j.inGate > last || g.running[j.inGate] != j {
		g.line = slices.DeleteFunc(g.line, func(other *Job) bool { return other == j })
		return
	}
	g.running[j.inGate], g.running[last].inGate = g.running[last], j.inGate
	g.running[last], g.running = nil, g.running[:last]
	if last == 0 && g.budget.seen != nil { // most processes never need the time
		g.emptySince = time.Now()
		g.advance(g.emptySince)
	}
}

// check does what is due, and reports whether the gate is closed.
func (g *gate) check(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(now)
	return g.closed.Load()
}

func (g *gate) advance(now time.Time) {
	if !g.closed.Load() {
		return
	}
	isOver := !now.Before(g.until)
	if isOver {
		for _, j := range g.line {
			j.turn <- g.budget.delay(j.ID, now)
		}
		g.line = nil
	}
	switch {
	case isOver && !g.hasRun:
		g.open(g.until)
	case len(g.running) > 0:
	case len(g.line) > 0:
		j := g.line[0]
		g.line, g.hasRun = slices.Delete(g.line, 0, 1), true
		delete(g.budget.seen, j.ID)
		g.add(j)
		j.turn <- 0
	case g.hasRun:
		g.open(now)
	default:
		g.until = now.Add(min(g.until.Sub(now), g.budget.comebackTime()))
		g.resume()
	}
}

func (g *gate) open(at time.Time) {
	g.budget.spend(at, at.Sub(g.closedAt), g.hasRun)
	g.emptySince = at
	g.closed.Store(false)
	g.resume()
}

func (g *gate) resume() {
	for w := range g.heldUp {
		go w.resume()
	}
	clear(g.heldUp)
}
