//go:build long

package fsm

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// claimRun is a worker whose job type declares the body of a job as its key. It knows none of the rules of claims.
type claimRun struct {
	*driver
	*rand.Rand
	how        fsmpb.IfExists
	dead       []*fsmpb.Receipt
	held       []*fsmpb.Receipt
	deliveries map[uint64]*fsmpb.Delivery
	callsLeft  int
	runsOfKey  map[string]int // successful runs of jobs that had their key
	waited     int
}

func (r *claimRun) newMessage() *fsmpb.NewMessage {
	return &fsmpb.NewMessage{Content: encode(&fsmpb.Content{Body: fmt.Sprint("k", r.IntN(5))})}
}

func (r *claimRun) send() {
	n := r.newMessage()
	if r.IntN(3) == 0 {
		n.Key, n.IfExists, n.NeedsLevel_4 = codec.ContentOf(n.Content).Body, r.how, true
	}
	r.apply(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q", Messages: []*fsmpb.NewMessage{n}}}})
}

func (r *claimRun) receive() {
	c := receive("q", 2)
	c.GetReceiveMessage().Tries, c.GetReceiveMessage().Rollbacks = true, true
	got := r.apply(c)[0].GetReceive()
	r.held = append(r.held, receiptsOf(got)...)
	v := r.fsm.View()
	defer v.Close()
	for _, d := range got.Deliveries {
		d.Message = v.Message(got.Queue, d.Number)
		r.deliveries[d.Number] = d
	}
}

func (r *claimRun) openJobs() uint64 {
	v := r.fsm.View()
	defer v.Close()
	q := v.Queue("q")
	return q.Ready + q.Delayed + q.Leased
}

// work ends one of the deliveries that the worker holds.
func (r *claimRun) work() {
	i := r.IntN(len(r.held))
	receipt := r.held[i]
	r.held = append(r.held[:i], r.held[i+1:]...)
	d, end := r.deliveries[receipt.Number], &fsmpb.MessageReturn{Receipt: receipt}
	switch {
	case r.IntN(10) == 0:
		end.Error = "crash"
	case r.how == fsmpb.IfExists_ONCE && d.Message.Parent != nil && r.IntN(8) == 0:
		end.Dead, r.dead = true, append(r.dead, &fsmpb.Receipt{Number: receipt.Number})
	case d.Message.Key == "" && !d.Message.Claimed:
		end.Claim = &fsmpb.Claim{Key: codec.ContentOf(d.Message.Content).Body, IfExists: r.how}
	case d.StepCount == 0 && r.callsLeft > 0 && r.IntN(2) == 0:
		r.callsLeft--
		end.Wait = &fsmpb.Wait{Kind: fsmpb.StepKind_CALL, Name: "parts", Queue: "q", Children: []*fsmpb.NewMessage{r.newMessage(), r.newMessage()}}
	default:
		c := &fsmpb.DeleteMessage{Queue: "q", Receipts: []*fsmpb.Receipt{receipt}, Results: []string{"result"}, AllRead: true}
		if r.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}})[0].GetDelete().Errors[0].Code == "" {
			r.runsOfKey[d.Message.Key]++
		}
		return
	}
	c := &fsmpb.ReturnMessage{Queue: "q", Returns: []*fsmpb.MessageReturn{end}}
	returned := r.apply(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}})[0].GetReturn().Messages[0]
	if end.Claim != nil && returned.State == jobstate.Delayed {
		r.waited++
	}
}

// disturb cancels or stops one of the jobs that have been delivered.
func (r *claimRun) disturb() {
	job := &fsmpb.Receipt{Number: 1 + r.Uint64N(uint64(len(r.deliveries))+1)}
	if r.IntN(2) == 0 {
		r.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "q", Receipts: []*fsmpb.Receipt{job}}}})
	} else {
		r.apply(&fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: &fsmpb.SignalMessage{Queue: "q", Job: job, Name: "stop", Stop: true}}})
	}
}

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
