package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A workload is a program of a user: queues with workers, handlers, and the jobs of a producer.
// Each of the teams a and b has a quota of workloadQuota bytes.
type workload struct {
	seed    uint64
	queues  []workloadQueue
	stages  []stage // the producer sends to the first one
	jobs    int
	groups  int
	backlog bool // the jobs were there before the quota
	pauses  bool // some failed attempts pause their queue or group

	limiter    *fsmpb.QueueSettings // nil: none
	priorities bool
	crashes    bool // the first leases of some jobs expire
}

const workloadQuota = 100_000

type workloadQueue struct {
	name              string
	settings          *fsmpb.QueueSettings
	slots             int
	awayFrom, awayToS int64 // its workers take no jobs in these seconds
	batches           bool  // its worker collects jobs before it runs them
}

// A stage is a handler. It saves a step before each wait, and then ends with its follow-up jobs.
type stage struct {
	queue, bytes, resultBytes int
	delayS                    uint32
	waits                     []stageWait
	sends                     []int // stages
	sendsInStep               bool  // a last step sends them instead
	rollsBack                 bool  // they are its compensations instead, and it fails after its waits
	byTopic                   bool  // it gets its jobs as copies
	dies                      bool
	movesTo                   string // its jobs move to this queue, and end there
}

type stageWait struct {
	stepBytes int
	kind      fsmpb.StepKind
	seconds   uint32
	children  []int // stages
}

var (
	kindsThatEnd     = []string{"chain", "fan-out", "teams", "backlog", "sleepers", "children", "mixed", "sagas"}
	kindsThatMayStop = []string{"cycle", "dead"}
)

// expectedRuns adds how many jobs of each stage come of n jobs of one stage.
func (w *workload) expectedRuns(runs []int, index, n int) {
	runs[index] += n
	next := slices.Clone(w.stages[index].sends)
	for _, wait := range w.stages[index].waits {
		next = append(next, wait.children...)
	}
	for _, other := range next {
		w.expectedRuns(runs, other, n)
	}
}

// drawWorkload returns a workload in which one job of the producer causes at most twelve runs.
func drawWorkload(kind string, seed uint64) *workload {
	r := rand.New(rand.NewPCG(seed, 0))
	for {
		w := drawAnyWorkload(kind, r)
		jobs, runs := make([]int, len(w.stages)), 0
		w.expectedRuns(jobs, 0, 1)
		for i, n := range jobs {
			runs += n * (1 + len(w.stages[i].waits))
		}
		if runs <= 12 {
			w.seed, w.pauses = seed, seed%2 == 1
			return w
		}
	}
}

func anyOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func drawAnyWorkload(kind string, r *rand.Rand) *workload {
	is := func(kinds ...string) bool { return kind == "mixed" || slices.Contains(kinds, kind) }
	size := func() int { return anyOf(r, 100, 1_000, 5_000, 10_000) + r.IntN(100) }
	w := &workload{jobs: 60 + r.IntN(41), groups: anyOf(r, 0, 3, 100), backlog: kind == "backlog"}
	n := 3 + r.IntN(3)
	for i := range n {
		team := "a"
		if is("teams") && i%2 == 1 {
			team = "b"
		}
		w.queues = append(w.queues, drawWorkloadQueue(r, fmt.Sprint(team, ".", i), w.groups > 0))
		s := stage{
			queue: i, bytes: size(), delayS: anyOf[uint32](r, 0, 0, 0, 40),
			sendsInStep: is() && r.IntN(3) == 0, byTopic: is("fan-out", "teams") && r.IntN(3) == 0,
		}
		if i+1 < n {
			s.sends = slices.Repeat([]int{i + 1}, anyOf(r, 1, 1, 2))
		}
		if is("children") && i+1 < n && r.IntN(3) > 0 {
			call := stageWait{stepBytes: anyOf(r, 0, size()), kind: callEntry, children: s.sends}
			s.waits, s.sends = slices.Repeat([]stageWait{call}, anyOf(r, 1, 1, 2)), nil
		}
		if is("fan-out", "teams", "backlog", "children") && i+2 < n && r.IntN(3) > 0 {
			s.sends = append(s.sends, i+2+r.IntN(n-i-2))
		}
		if is("sleepers", "dead", "backlog", "sagas") {
			for range anyOf(r, 0, 0, 1, 2, 3) {
				wait := stageWait{stepBytes: size(), kind: anyOf(r, sleepEntry, signalEntry)}
				wait.seconds = anyOf[uint32](r, 5, 40)
				s.waits = append(s.waits, wait)
			}
		}
		if kind == "sagas" && i+1 < n && (i == 0 || r.IntN(2) == 0) {
			s.rollsBack, w.queues[i].settings.Workflow = true, 1
		}
		if kind == "children" {
			s.resultBytes = size()
		}
		w.stages = append(w.stages, s)
	}
	w.queues[0].settings.MaxLength = 100
	w.stages[0].bytes, w.stages[0].delayS = anyOf(r, 100, 1_000), 0
	switch kind {
	case "backlog":
		w.stages[0].bytes = 5_000
	case "cycle":
		i := 1 + r.IntN(n-1)
		w.stages[i].queue = r.IntN(i)
	case "dead":
		w.stages[n-1].dies = true
	}
	return w
}

func drawWorkloadQueue(r *rand.Rand, name string, hasGroups bool) workloadQueue {
	q := workloadQueue{name: name, slots: 1 + r.IntN(6), settings: &fsmpb.QueueSettings{
		MaxLength: anyOf(r, 10, unlimited, unlimited, unlimited), MaxPerSecond: anyOf[uint32](r, 0, 0, 1),
		Workflow: anyOf[uint32](r, 0, 1),
	}}
	if r.IntN(3) == 0 {
		q.awayFrom, q.awayToS = r.Int64N(40), 100
	}
	if hasGroups {
		switch r.IntN(5) {
		case 0, 1:
			q.settings.Fifo = 1
		case 2:
			q.settings.MaxLeasedPerGroup = 1
		case 3:
			q.settings.MaxPerPeriodPerGroup, q.settings.RatePeriodS = 1, 2
		}
	}
	return q
}
