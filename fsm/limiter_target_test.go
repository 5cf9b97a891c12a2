package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// crowdedQueue is a queue that is full or over its share, and in which only a few jobs send to another queue.
type crowdedQueue struct {
	name, target string
	maxLength    uint64
	jobs, bytes  int
	senders      map[int]bool // by position
	hasWorker    bool
}

// crowd is a set of such queues.
type crowd struct {
	queues     []crowdedQueue
	quotaBytes int64 // of all queues together; 0: no quota
}

const crowdSlots = 4

// drawCrowd returns either queues that send to each other, or backlogs that fill the quota of a queue without a worker.
func drawCrowd(r *rand.Rand, isCycle bool) crowd {
	var c crowd
	n := anyOf(r, 1, 1, 2)
	if isCycle {
		n++
	}
	for i := range n {
		q := crowdedQueue{name: fmt.Sprint("a.", i), target: "a.later", maxLength: unlimited, jobs: 40, bytes: 1_000, hasWorker: true}
		if isCycle {
			q.target, q.maxLength = fmt.Sprint("a.", (i+1)%n), 15
		}
		q.senders = map[int]bool{0: true, r.IntN(q.jobs): true, r.IntN(q.jobs): true} // fewer than its slots
		c.queues = append(c.queues, q)
	}
	if !isCycle {
		c.quotaBytes = 20_000
		c.queues[0].jobs = anyOf(r, 40, 120) // The larger backlog is beyond the hard limit.
		c.queues = append(c.queues, crowdedQueue{name: "a.later", maxLength: unlimited, jobs: 6 / n, bytes: 2_000})
	}
	return c
}

// fill creates the queues, and sets their limits after it has sent their jobs.
func (c crowd) fill(f *flood, limitedBy string) {
	for _, q := range c.queues {
		create := createQueue(q.name)
		settings := create.GetCreateQueue().Settings
		settings.LimitedBy, settings.VisibilityTimeoutS, settings.MaxLength = limitedBy, endlessLeaseS, unlimited
		f.must(create)
		for range q.jobs {
			f.must(sendAll(q.name, withBody(fmt.Sprintf("%*d", q.bytes, 0))))
		}
		f.must(updateQueue(&fsmpb.UpdateQueue{Name: q.name, MaxLength: &q.maxLength}))
	}
	if c.quotaBytes > 0 {
		f.must(limitBytes("a.", c.quotaBytes))
	}
}

// run plays workers that keep a job while its follow-up job has no room. It returns how many jobs remain
// in the queues with a worker, and whether a member has waited for a full target.
func (c crowd) run(t *testing.T, limits *fsmpb.QueueSettings, limitedBy string) (left uint64, hasWaited bool) {
	f := openFlood(t, limits)
	c.fill(f, limitedBy)
	type job struct {
		receipt *fsmpb.Receipt
		sends   []*fsmpb.QueuedMessage
	}
	running, received := map[string][]job{}, map[string]int{}
	for lastEnd := f.now; f.now-lastEnd < 10_000; f.now += 250 {
		if f.fsm.NextDue() <= f.now {
			f.must(tick())
		}
		for _, q := range c.queues {
			var waiting []job
			for _, j := range running[q.name] {
				end := mergedAlone(q.name, &fsmpb.Operation{Delete: j.receipt, FollowUps: j.sends, Overflow: true})
				if f.must(end)[0].GetMerged().Results[0].Error != nil {
					waiting = append(waiting, j)
				} else {
					lastEnd = f.now
				}
			}
			if ready, _ := f.fsm.ReadyMessages(q.name); ready > 0 && q.hasWorker && len(waiting) < crowdSlots {
				for _, receipt := range receiptsOf(f.must(receive(q.name, crowdSlots-len(waiting)))[0].GetReceive()) {
					j := job{receipt: receipt}
					if q.senders[received[q.name]] {
						j.sends = []*fsmpb.QueuedMessage{{Queue: q.target, Message: withBody(fmt.Sprintf("%2000d", 0))}}
					}
					waiting = append(waiting, j)
					received[q.name]++
				}
			}
			running[q.name] = waiting
			hasWaited = hasWaited || len(f.fsm.state.queues[q.name].Rec.FullTargets) > 0
		}
	}
	for _, q := range c.queues {
		left += uint64(codec.BitIf(q.hasWorker, 1)) * f.fsm.state.queues[q.name].Length()
	}
	for _, problem := range f.fsm.Verify() {
		t.Errorf("the state is damaged: %v", problem)
	}
	return left, hasWaited
}

func TestMemberFinishesWhatAPlainQueueFinishes(t *testing.T) {
	for seed := range uint64(max(12, *workloads/2)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			c := drawCrowd(r, seed%2 == 0)
			limits := &fsmpb.QueueSettings{MaxLeased: anyOf[uint64](r, 1, 2, 100), MaxPerSecond: anyOf[uint32](r, 0, 0, 3)}
			if left, _ := c.run(t, limits, ""); left > 0 {
				t.Fatalf("even plain queues keep %d jobs", left)
			}
			if left, hasWaited := c.run(t, limits, "api"); left > 0 || !hasWaited {
				t.Errorf("members keep %d jobs that plain queues finish. A member has met a full target: %v", left, hasWaited)
			}
		})
	}
}

// Every job of this member sends to a queue without a worker.
func TestMemberStopsBeforeTheHardLimitOfATargetThatNeverShrinks(t *testing.T) {
	all := map[int]bool{}
	for i := range 1_100 {
		all[i] = true
	}
	for limit, test := range map[string]struct {
		crowd
		least, most uint64 // jobs that remain
	}{
		"max_length": {crowd{queues: []crowdedQueue{
			{name: "a.0", target: "a.later", maxLength: unlimited, jobs: 1_100, bytes: 1, senders: all, hasWorker: true},
			{name: "a.later", maxLength: 5, jobs: 400, bytes: 1},
		}}, 1_000, 1_000},
		"max_bytes": {crowd{quotaBytes: 20_000, queues: []crowdedQueue{
			{name: "a.0", target: "a.later", maxLength: unlimited, jobs: 100, bytes: 1, senders: all, hasWorker: true},
			{name: "a.later", maxLength: unlimited},
		}}, 70, 85},
	} {
		if left, _ := test.run(t, &fsmpb.QueueSettings{}, "api"); left < test.least || left > test.most {
			t.Errorf("with %s, %d jobs remain, want %d to %d", limit, left, test.least, test.most)
		}
	}
}
