package fsm

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// These tests know none of the rules of quotas. They check what a user needs: accepted work ends or
// shows what blocks it, and a team cannot grow without a bound.

var workloads = flag.Int("workloads", 21, "how many random workloads TestAcceptedWorkEnds runs")

// eachWorkload runs a subtest for each of some random workloads. -rapid.seed selects others.
func eachWorkload(t *testing.T, kinds []string, count int, test func(*testing.T, *workload)) {
	first := flag.Lookup("rapid.seed").Value.(flag.Getter).Get().(uint64)
	if testing.Short() {
		count = min(count, len(kinds))
	}
	for i := range count {
		kind, seed := kinds[i%len(kinds)], first+uint64(i)
		t.Run(fmt.Sprint(kind, "-", seed), func(t *testing.T) { test(t, drawWorkload(kind, seed)) })
	}
}

// wantEnd checks that each job has run to its end exactly once.
func (r *workloadRun) wantEnd() {
	if !r.work() {
		r.t.Fatalf("the work is stuck after %d jobs:\n%v\n%v", r.ended, r.listQueues(), r.fsm.Quotas())
	}
	want := make([]int, len(r.stages))
	if r.expectedRuns(want, 0, r.accepted); !slices.Equal(r.ended, want) {
		r.t.Errorf("the stages have finished %d jobs, want %d", r.ended, want)
	}
	for _, q := range r.listQueues() {
		if q.BlockedBy != nil || q.Stalled {
			r.t.Errorf("an empty queue shows a limit: %v", q)
		}
	}
}

// wantReasons checks that each queue with stuck jobs shows a limit.
func (r *workloadRun) wantReasons() {
	for _, q := range r.listQueues() {
		if q.Ready+q.Delayed+q.Leased > q.Waiting && q.BlockedBy == nil && !q.Stalled && q.HeldBack == 0 {
			r.t.Errorf("a queue is stuck without a sign: %v", q)
		}
	}
}

// wantBound allows five quotas, and one more for the writes of running jobs. No quota bounds a
// backlog from before it, or the results of children.
func (r *workloadRun) wantBound() {
	if r.peak > 6 && !r.backlog && r.stages[0].resultBytes == 0 {
		r.t.Errorf("a team has stored %.1f times its quota", r.peak)
	}
}

func TestWorkOutsideTheGuaranteeEndsOrShowsWhy(t *testing.T) {
	eachWorkload(t, kindsThatMayStop, *workloads/5, func(t *testing.T, w *workload) {
		r := startWorkload(t, w)
		r.work()
		r.wantReasons()
		r.wantBound()
	})
}

func TestWorkThatFillsItsQuotaEnds(t *testing.T) {
	slow := &fsmpb.QueueSettings{MaxPerSecond: 1}
	nap := func(stepBytes int) stageWait { return stageWait{stepBytes: stepBytes, kind: sleepEntry, seconds: 40} }
	for name, w := range map[string]*workload{
		"each stage adds bytes": {
			queues: []workloadQueue{{name: "a.fetch"}, {name: "a.parse", settings: slow}, {name: "a.store"}},
			stages: []stage{{bytes: 10, sends: []int{1}}, {queue: 1, bytes: 5_000, sends: []int{2}}, {queue: 2, bytes: 5_008}},
		},
		"jobs grow and sleep": {
			queues: []workloadQueue{{name: "a.flows"}},
			stages: []stage{{bytes: 10, waits: []stageWait{nap(10), nap(10_000)}}},
		},
		"a backlog calls children": {
			queues: []workloadQueue{{name: "a.flows"}, {name: "a.parts"}}, backlog: true,
			stages: []stage{{bytes: 5_000, waits: []stageWait{{kind: callEntry, children: []int{1}}}}, {queue: 1, bytes: 10}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w.jobs = 80
			startWorkload(t, w).wantEnd()
		})
	}
}

func TestRunawaysStopAndShowWhy(t *testing.T) {
	grow := []stageWait{{stepBytes: 10_000, kind: sleepEntry, seconds: 1}}
	loop := stage{bytes: 100, sends: []int{0, 1}}
	for name, stages := range map[string][]stage{
		"a job forks":                  {{bytes: 2_000, sends: []int{0, 0}}},
		"a job grows and forks":        {{bytes: 2_000, waits: grow, sends: []int{0, 0}}},
		"a job forks through a queue":  {{bytes: 2_000, sends: []int{1, 1}}, {queue: 1, bytes: 2_000, sends: []int{0}}},
		"a compensation forks":         {{bytes: 2_000, rollsBack: true, sends: []int{0, 0}}},
		"compensations remain":         {{bytes: 100, rollsBack: true, sends: []int{0, 1}}, {queue: 2, bytes: 5_000}},
		"jobs die":                     {loop, {queue: 1, bytes: 5_000, dies: true}},
		"jobs grow and die":            {loop, {queue: 1, bytes: 100, waits: grow, dies: true}},
		"jobs become dead letters":     {loop, {queue: 3, bytes: 5_000, dies: true}},
		"jobs pass through and remain": {loop, {queue: 1, bytes: 5_000, sends: []int{2}}, {queue: 2, bytes: 5_000}},
	} {
		t.Run(name, func(t *testing.T) {
			r := startWorkload(t, &workload{jobs: 1, stages: stages, queues: []workloadQueue{
				{name: "a.loop", settings: &fsmpb.QueueSettings{Workflow: uint32(codec.BitIf(stages[0].rollsBack, 1))}},
				{name: "a.next"}, {name: "a.idle", awayToS: endlessLeaseS},
				{name: "a.failing", settings: &fsmpb.QueueSettings{DeadLetterQueue: "a.idle"}},
			}})
			r.work()
			r.wantBound()
			if !slices.ContainsFunc(r.listQueues(), func(q *fsmpb.QueueInfo) bool { return q.BlockedBy.GetQuota() == "a." }) {
				t.Errorf("no queue names the quota: %v", r.listQueues())
			}
		})
	}
}
