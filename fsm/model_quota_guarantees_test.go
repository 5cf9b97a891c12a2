package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestWorkersDrainATeamAtItsQuota(t *testing.T) {
	fewerChecks(t, 8)
	rapid.Check(t, drainRound)
}

// drainWitness checks, without the model, that workers finish each job of the team ads exactly once,
// however low its quota is, and that the team shop gets no error and keeps its results. The jobs save
// steps, move and have follow-up jobs. testdata/quota_stall.txt has those that need a higher quota.
type drainWitness struct {
	*witness
	open    map[uint64]bool // jobs of ads
	results []uint64        // finished jobs of shop
}

func drainRound(t *rapid.T) {
	w := &drainWitness{witness: newWitness(t, nil), open: map[uint64]bool{}}
	for _, name := range []string{"ads.in", "ads.out", "shop"} {
		w.create(name, &fsmpb.QueueSettings{KeepFinishedS: 86_400})
	}
	most := int64(draw(t, "max_bytes", 1_000, 3_000))
	w.apply(limitBytes("ads.", most))
	w.apply(limitBytes("shop", one(t, "other quota", []int64{0, 1 << 20})))
	for range 4 {
		w.work()
		w.flood(most)
	}
	most /= one(t, "times", []int64{100, 3, 2, 1})
	w.apply(putQuota(&fsmpb.PutQuota{Prefix: "ads.", MaxBytes: &most, Full: new(rarely(t, "brake", 2))}))
	for len(w.open) > 0 {
		if !w.work() {
			t.Fatalf("the jobs %d are not delivered: %v", sortedKeys(w.open), w.f.Quotas())
		}
	}
	w.pass(1_000)
	if ads := w.f.Quotas().Quotas[0]; ads.OpenBytes != 0 || ads.FinishedBytes > most {
		t.Fatalf("the drained team has {%v}", ads)
	}
	for _, number := range w.results {
		if got := w.look("shop", number); got.GetResult() != "paid" {
			t.Fatalf("job %d of the other team is {%v}", number, got)
		}
	}
}

// flood sends more than the quota allows.
func (w *drainWitness) flood(most int64) {
	sent := w.apply(send("ads.in", 12)).GetSend()
	for i := range uint64(sent.Stored) {
		w.open[sent.First+i] = true
	}
	err := only(sent.Exceptions).GetError()
	over := int64(err.GetCount()) - most
	if err.GetQuota() != "ads." || over < 0 || sent.Stored > 0 && over >= limits.JobOverhead+256 {
		w.t.Fatalf("with max_bytes %d, a flood has the result {%v}", most, sent)
	}
}

// work runs a job of each queue, and reports whether ads had one.
func (w *drainWitness) work() (ran bool) {
	w.pass(one(w.t, "pause", []int64{0, 200}))
	for _, queue := range []string{"ads.in", "ads.out"} {
		receipt, _ := w.take(queue)
		if receipt == nil {
			continue
		}
		if !w.open[receipt.Number] {
			w.t.Fatalf("job %d runs, although it was rejected or has ended", receipt.Number)
		}
		for i := range draw(w.t, "steps", 0, 2) {
			step := &fsmpb.Step{Name: fmt.Sprint(queue, i)}
			w.must(queue, &fsmpb.Operation{Change: &fsmpb.VisibilityChange{Receipt: receipt, Step: step, Renewal: true}})
		}
		w.runOtherTeam()
		w.endRun(queue, receipt)
		ran = true
	}
	return ran
}

func (w *drainWitness) runOtherTeam() {
	number := w.must("shop", &fsmpb.Operation{Send: &fsmpb.NewMessage{Content: make([]byte, 500)}}).Message
	if rarely(w.t, "restart", 30) {
		w.restart()
	}
	receipt, _ := w.take("shop")
	w.must("shop", &fsmpb.Operation{Delete: receipt, Result: "paid"})
	w.results = append(w.results, number)
}

func (w *drainWitness) endRun(queue string, receipt *fsmpb.Receipt) {
	o := &fsmpb.Operation{Delete: receipt, Result: "shown"}
	if queue == "ads.in" {
		if rarely(w.t, "move", 3) {
			w.mustReturn("a move", queue, &fsmpb.MessageReturn{Receipt: receipt, Queue: "ads.out"})
			return
		}
		o.FollowUps = []*fsmpb.QueuedMessage{{Queue: "ads.out", Message: &fsmpb.NewMessage{Content: make([]byte, 256)}}}
	}
	delete(w.open, receipt.Number)
	for _, sent := range w.must(queue, o).Sent {
		w.open[sent.First] = true
	}
}

func (w *drainWitness) must(queue string, o *fsmpb.Operation) *fsmpb.OperationResult {
	r := w.apply(mergedAlone(queue, o)).GetMerged().Results[0]
	if r.Error != nil {
		w.t.Fatalf("in %s, {%v} fails with {%v}", queue, o, r.Error)
	}
	return r
}

func TestWorkersDrainABacklogOfWorkflows(t *testing.T) {
	fewerChecks(t, 5)
	rapid.Check(t, workflowBacklogRound)
}

// workflowBacklogRound fills a quota with jobs that save a step, wait twice and end. If all of them
// began at once, their first steps alone would stall the queue.
func workflowBacklogRound(t *rapid.T) {
	const jobs = 60
	w := newWitness(t, nil)
	w.create("ads.flows", &fsmpb.QueueSettings{Workflow: uint32(draw(t, "workflow", 0, 1))})
	w.create("ads.parts", &fsmpb.QueueSettings{})
	w.apply(limitBytes("ads.", jobs*limits.JobOverhead))
	for range jobs {
		w.apply(sendAll("ads.flows", &fsmpb.NewMessage{Group: one(t, "group", []string{"", "g1", "g2"})}))
	}
	for ended, idle := 0, 0; ended < jobs; idle++ {
		if idle > 1 {
			t.Fatalf("after %d jobs, nothing is delivered: %v", ended, w.f.Quotas())
		}
		var signals []*fsmpb.Command
		for receipt, d := w.take("ads.flows"); d != nil; receipt, d = w.take("ads.flows") {
			idle = 0
			if d.Delivery == 3 {
				w.apply(commandOf(nil, "ads.flows", &fsmpb.Operation{Delete: receipt}))
				ended++
			} else if wait := w.saveAndWait(receipt); wait.Kind == signalEntry {
				signals = append(signals, signalJob("ads.flows", &fsmpb.Receipt{Number: d.Number}, wait.Name, ""))
			}
		}
		if rarely(t, "restart", 10) {
			w.restart()
		}
		for _, signal := range signals {
			if err := w.apply(signal).Error; err != nil {
				t.Fatalf("a signal fails with {%v}", err)
			}
		}
		w.finishParts()
		w.pass(1_000)
	}
}

// saveAndWait ends a run in ads.flows. Without room for its child, it waits for the other children.
func (w *witness) saveAndWait(receipt *fsmpb.Receipt) *fsmpb.Wait {
	w.apply(saveStep("ads.flows", receipt, &fsmpb.Step{Name: "first"}))
	kind := one(w.t, "wait", []fsmpb.StepKind{sleepEntry, signalEntry, callEntry})
	r := &fsmpb.MessageReturn{Receipt: receipt, Wait: &fsmpb.Wait{Kind: kind, Name: fmt.Sprint(receipt.Delivery)}}
	switch kind {
	case sleepEntry:
		r.DelayS = new(uint32(1))
	case callEntry:
		r.Wait.Queue, r.Wait.Children = "ads.parts", []*fsmpb.NewMessage{{}}
	}
	if w.apply(returnJobs("ads.flows", r)).GetReturn().Messages[0].Error != nil {
		w.finishParts()
		w.mustReturn("a wait", "ads.flows", r)
	}
	return r.Wait
}

func (w *witness) finishParts() {
	for receipt, _ := w.take("ads.parts"); receipt != nil; receipt, _ = w.take("ads.parts") {
		w.apply(commandOf(nil, "ads.parts", &fsmpb.Operation{Delete: receipt}))
	}
}
