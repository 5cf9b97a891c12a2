package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// workloadRun plays the producer and the workers of a workload in virtual time. Like the libraries,
// a worker keeps its job while a send has no room, and lets the cluster postpone a call.
type workloadRun struct {
	*workload
	*driver
	t *testing.T

	begun    map[uint64]*workloadJob
	running  [][]*workloadJob // by queue
	signals  map[int64][]*fsmpb.Command
	resent   map[string]bool // by key
	accepted int             // jobs of the producer
	ended    []int           // by stage
	sent     int
	progress int     // counts the changes that can have made room
	peak     float64 // open bytes, in quotas

	sawTicket, sawFullTarget, sawIsolation bool
}

type workloadJob struct {
	compensations int // that it holds

	stage, waits     int
	receipt          *fsmpb.Receipt
	key              string
	saved, hasFailed bool
	wasHeld          bool
	rejectedAt       int // workloadRun.progress

	group             string
	receivedMS        int64
	crashes, requeues int
	isIsolated        bool
}

const (
	endlessLeaseS = 1 << 24
	longestPauseS = 150 // above all delays, waits and absences
	runawayQuotas = 30
)

func startWorkload(t *testing.T, w *workload) *workloadRun {
	f, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { t.Fatal(err) }})
	if err != nil {
		t.Fatal(err)
	}
	r := &workloadRun{
		workload: w, driver: &driver{tb: t, fsm: f}, t: t,
		begun: map[uint64]*workloadJob{}, running: make([][]*workloadJob, len(w.queues)),
		signals: map[int64][]*fsmpb.Command{}, ended: make([]int, len(w.stages)), resent: map[string]bool{},
	}
	t.Cleanup(r.close)
	r.must(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
		AdminName: "admin", Member: modelMember("n"),
	}}})
	if w.limiter != nil {
		r.create(workloadLimiter, w.limiter)
	}
	for _, q := range w.queues {
		settings := proto.CloneOf(cmp.Or(q.settings, &fsmpb.QueueSettings{}))
		r.create("to-"+q.name, &fsmpb.QueueSettings{Topic: 1, Fifo: settings.Fifo, DeduplicationWindowS: 1})
		settings.MaxLength = cmp.Or(settings.MaxLength, unlimited)
		settings.Topics, settings.VisibilityTimeoutS = []string{"to-" + q.name}, endlessLeaseS
		r.create(q.name, settings)
	}
	if !w.backlog {
		r.must(limitBytes("a.", workloadQuota))
	}
	for range w.jobs {
		r.accepted += int(r.must(sendAll(w.queues[0].name, r.message(0))).GetSend().Stored)
	}
	if r.accepted == 0 {
		t.Fatal("no job of the producer was accepted")
	}
	r.must(limitBytes("a.", workloadQuota))
	r.must(limitBytes("b.", workloadQuota))
	return r
}

func (r *workloadRun) create(name string, settings *fsmpb.QueueSettings) {
	c := createQueue(name)
	c.GetCreateQueue().Settings = settings
	r.must(c)
}

func (r *workloadRun) must(c *fsmpb.Command) *fsmpb.Result {
	result := r.apply(c)[0]
	if result.Error != nil {
		r.t.Fatalf("%.200v: %v", c, result.Error)
	}
	for _, t := range r.fsm.Quotas().Quotas {
		r.peak = max(r.peak, float64(t.OpenBytes)/workloadQuota)
	}
	return result
}

// message returns a new job, whose body names its stage.
func (r *workloadRun) message(index int) *fsmpb.NewMessage {
	s := r.stages[index]
	n := withBody(strings.Repeat(fmt.Sprint(index), s.bytes))
	r.sent++
	if r.groups > 0 {
		n.Group = fmt.Sprint("g", r.sent%r.groups)
	}
	if r.queues[s.queue].settings.GetFifo() != 0 {
		n.Key = fmt.Sprint(r.sent)
	} else {
		n.DelayS = &s.delayS
		if r.priorities && !s.byTopic {
			n.Priority = int32(r.sent % 3)
		}
	}
	if index == 0 && s.rollsBack {
		n.Key, n.IfExists = fmt.Sprint(r.sent), fsmpb.IfExists_IGNORE
	}
	return n
}

// work runs the workers until nothing happens any more. It reports whether all jobs have ended.
func (r *workloadRun) work() bool {
	r.progress++
	for last := r.now; r.now-last < longestPauseS*1000 && r.peak < runawayQuotas; {
		before := r.progress
		r.passSecond()
		for i, q := range r.queues {
			if !r.waitsForBatch(i) {
				r.running[i] = slices.DeleteFunc(r.running[i], func(j *workloadJob) bool { return r.run(q.name, j) })
			}
			r.sawFullTarget = r.sawFullTarget || len(r.fsm.state.queues[q.name].Rec.FullTargets) > 0
			r.take(i)
		}
		if r.progress > before {
			last = r.now
		}
	}
	for _, problem := range r.fsm.Verify() {
		r.t.Errorf("the state is damaged: %v", problem)
	}
	return !slices.ContainsFunc(r.listQueues(), func(q *fsmpb.QueueInfo) bool { return q.Ready+q.Delayed+q.Leased > 0 })
}

func (r *workloadRun) passSecond() {
	r.now += 1_000
	if r.fsm.NextDue() <= r.now {
		r.must(tick())
	}
	for _, at := range slices.Sorted(maps.Keys(r.signals)) {
		if at <= r.now {
			for _, signal := range r.signals[at] {
				r.must(signal)
			}
			delete(r.signals, at)
		}
	}
}

// take receives jobs when a long poll would.
func (r *workloadRun) take(i int) {
	q, second := r.queues[i], r.now/1000
	free := cmp.Or(q.slots, 4) - len(r.running[i])
	if ready, _ := r.fsm.ReadyMessages(q.name); ready == 0 || free == 0 || q.awayFrom <= second && second < q.awayToS {
		return
	}
	c := receive(q.name, free)
	c.GetReceiveMessage().Pushed, c.GetReceiveMessage().Rollbacks = true, r.stages[0].rollsBack
	c.GetReceiveMessage().Tries = true
	result := r.must(c).GetReceive()
	for n, receipt := range receiptsOf(result) {
		j := r.begun[receipt.Number]
		if j == nil {
			v := r.fsm.CurrentView()
			job := v.Message(receipt.Queue, receipt.Number)
			j = &workloadJob{stage: int(codec.ContentOf(job.Content).Body[0] - '0'), key: job.Key, group: job.Group}
			v.Close()
			r.begun[receipt.Number] = j
		}
		j.receipt, j.rejectedAt, j.receivedMS, j.isIsolated = receipt, 0, r.now, result.Deliveries[n].Alone
		r.running[i], r.sawIsolation = append(r.running[i], j), r.sawIsolation || j.isIsolated
	}
	if q.settings.GetLimitedBy() != "" {
		r.checkLimiter(r.running[i])
	}
}

// holdCompensations returns false if one of them has no room.
func (r *workloadRun) holdCompensations(queue string, j *workloadJob, s stage) bool {
	for ; j.compensations < len(s.sends); j.compensations++ {
		index := s.sends[j.compensations]
		job := &fsmpb.QueuedMessage{Queue: r.queues[r.stages[index].queue].name, Message: r.message(index)}
		job.Message.Key, job.Message.IfExists = "", jobstate.ByWindow
		if !r.fits(queue, &fsmpb.Operation{Change: &fsmpb.VisibilityChange{
			Receipt: j.receipt, Renewal: true, Try: &fsmpb.Try{Name: fmt.Sprint("charge", j.compensations)},
			Rollback: &fsmpb.RollbackOptions{OnRollback: job},
		}}) {
			return false
		}
	}
	return true
}

// run continues a job, and reports whether its slot is free.
func (r *workloadRun) run(queue string, j *workloadJob) bool {
	switch s := r.stages[j.stage]; {
	case r.crashesOrIsolates(queue, j):
		return true
	case s.movesTo != "" && s.movesTo != queue:
		return r.move(queue, j, s.movesTo)
	case s.rollsBack && !r.holdCompensations(queue, j, s):
		return false
	case j.receipt.Number%10 == 0 && !j.hasFailed:
		j.hasFailed = true
		back := &fsmpb.MessageReturn{Receipt: j.receipt, Error: "failed", DelayS: new(uint32(5))}
		if n := j.receipt.Number / 10; n%2 == 0 && r.pauses {
			back.Pause = &fsmpb.PauseRequest{Group: n%4 == 0, Seconds: 12}
		}
		r.giveBack(queue, back)
	case j.waits < len(s.waits):
		r.wait(queue, j, s.waits[j.waits])
		return true
	case s.rollsBack && j.receipt.Number%3 == 0 && !j.wasHeld:
		j.wasHeld = true
		r.giveBack(queue, &fsmpb.MessageReturn{Receipt: j.receipt, Error: "bug", Dead: true, RollBack: true, Technical: true})
		r.giveBack(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: j.receipt.Number}})
	case s.rollsBack:
		r.giveBack(queue, &fsmpb.MessageReturn{Receipt: j.receipt, Error: "failed", Dead: true, RollBack: true})
		r.ended[j.stage]++
		if j.stage == 0 && !r.resent[j.key] {
			r.resend(queue, j.key)
		}
	case s.dies:
		r.giveBack(queue, &fsmpb.MessageReturn{Receipt: j.receipt, Error: "failed", Dead: true})
	case j.rejectedAt == r.progress && r.now/1000%20 != 0: // saves most of the futile tries
		return false
	case !r.finish(queue, j, s):
		j.rejectedAt = r.progress
		return false
	}
	r.progress++
	return true
}

// resend sends a job that has to wait for the compensations of the earlier one with its key.
func (r *workloadRun) resend(queue, key string) {
	n := r.message(0)
	n.Key, r.resent[key] = key, true
	r.accepted += int(r.must(sendAll(queue, n)).GetSend().Stored)
}

func (r *workloadRun) giveBack(queue string, back *fsmpb.MessageReturn) *fsmpb.ReturnedMessage {
	returned := r.must(returnJobs(queue, back)).GetReturn().Messages[0]
	if returned.Error != nil {
		r.t.Fatalf("a return in %s: %v", queue, returned.Error)
	}
	return returned
}

// fits applies an operation, and returns false if it has no room.
func (r *workloadRun) fits(queue string, o *fsmpb.Operation) bool {
	err := r.must(mergedAlone(queue, o)).GetMerged().Results[0].Error
	if err != nil && !strings.HasPrefix(err.Code, errcode.QueueFull) {
		r.t.Fatalf("an operation in %s: %v", queue, err)
	}
	return err == nil
}

func (r *workloadRun) save(queue string, j *workloadJob, bytes int, sends []*fsmpb.QueuedMessage) bool {
	step := &fsmpb.Step{Name: fmt.Sprint("step", j.waits), Value: strings.Repeat("1", bytes)}
	change := &fsmpb.VisibilityChange{Receipt: j.receipt, Renewal: true, Step: step, Send: sends}
	return r.fits(queue, &fsmpb.Operation{Change: change})
}

func (r *workloadRun) wait(queue string, j *workloadJob, w stageWait) {
	if w.stepBytes > 0 && !j.saved {
		if j.saved = r.save(queue, j, w.stepBytes, nil); !j.saved {
			r.t.Fatalf("a step in %s has run, and cannot be saved", queue)
		}
		r.progress++
	}
	back := &fsmpb.MessageReturn{Receipt: j.receipt, Wait: &fsmpb.Wait{Kind: w.kind, Name: fmt.Sprint("wait", j.waits)}}
	switch w.kind {
	case sleepEntry:
		back.DelayS = &w.seconds
	case signalEntry:
		at, job := r.now+int64(w.seconds)*1000, &fsmpb.Receipt{Number: j.receipt.Number}
		r.signals[at] = append(r.signals[at], signalJob(queue, job, back.Wait.Name, "1"))
	case callEntry:
		back.Wait.Queue, back.Wait.Postpone = r.queues[r.stages[w.children[0]].queue].name, true
		for _, index := range w.children {
			child := r.message(index)
			child.Key = ""
			back.Wait.Children = append(back.Wait.Children, child)
		}
	}
	if int(r.giveBack(queue, back).Children) == len(w.children) {
		j.waits, j.saved = j.waits+1, false
		r.progress++
	}
}

func (r *workloadRun) finish(queue string, j *workloadJob, s stage) bool {
	var sends []*fsmpb.QueuedMessage
	for _, index := range s.sends {
		target := r.queues[r.stages[index].queue].name
		if r.stages[index].byTopic {
			target = "to-" + target
		}
		sends = append(sends, &fsmpb.QueuedMessage{Queue: target, Message: r.message(index)})
	}
	if s.sendsInStep {
		if !r.save(queue, j, 1, sends) {
			return false
		}
		sends = nil
	}
	result := strings.Repeat("1", s.resultBytes)
	if !r.fits(queue, &fsmpb.Operation{Delete: j.receipt, FollowUps: sends, Overflow: true, Result: result}) {
		return false
	}
	r.ended[j.stage]++
	return true
}

func (r *workloadRun) listQueues() []*fsmpb.QueueInfo {
	v := r.fsm.View()
	defer v.Close()
	all, _ := v.Queues(&fsmpb.ListQueues{Limit: math.MaxInt16})
	return slices.DeleteFunc(all, func(q *fsmpb.QueueInfo) bool { return q.Settings.Topic != 0 })
}
