//go:build long

package fsm

import (
	"flag"
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Jobs with and without keys call each other, also in cycles. All must end, and "once" must run each key once.
func TestClaimedWorkEnds(t *testing.T) {
	first, waited := flag.Lookup("rapid.seed").Value.(flag.Getter).Get().(uint64), 0
	for seed := first; seed < first+25; seed++ {
		r := &claimRun{
			driver: newDriver(t, t.TempDir()), Rand: rand.New(rand.NewPCG(seed, 0)), how: fsmpb.IfExists(1 + seed%5),
			deliveries: map[uint64]*fsmpb.Delivery{}, callsLeft: 12, runsOfKey: map[string]int{},
		}
		r.apply(keepingQueue("q", 3600))
		for step := 0; step < 30 || r.openJobs() > 0; step++ {
			switch {
			case step > 3000:
				t.Fatalf("seed %d: %d jobs are stuck", seed, r.openJobs())
			case step < 30 && r.IntN(2) == 0:
				r.send()
			case step < 60 && r.IntN(10) == 0:
				r.disturb()
			case step%500 == 0 && len(r.dead) > 0: // A duplicate without a parent waits for the operator.
				r.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "q", Receipts: r.dead}}})
				r.dead = nil
			case len(r.held) > 0 && r.IntN(3) > 0:
				r.work()
			case len(r.held) == 0 && step > 2000: // A cancel can interrupt the chain that wakes the duplicates.
				r.now += keyRecheck.Milliseconds()
				fallthrough
			default:
				r.receive()
			}
			if problems := r.fsm.Verify(); len(problems) > 0 {
				t.Fatalf("seed %d, step %d: %v", seed, step, problems)
			}
		}
		for key, runs := range r.runsOfKey {
			if r.how == fsmpb.IfExists_ONCE && key != "" && runs > 1 {
				t.Errorf("seed %d: the key %s has run %d times", seed, key, runs)
			}
		}
		waited += r.waited
		r.close()
	}
	if waited == 0 {
		t.Error("no duplicate has waited")
	}
}
