package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// flood plays the leader and the workers of members whose backlogs never end. Like the leader, it
// proposes a receive only for a queue that has published deliverable jobs, so a lost wake-up starves it.
type flood struct {
	*driver
	members []*floodMember
	ended   int
	stepMS  int64
}

type floodMember struct {
	name     string
	fifo     bool
	groups   []string
	slots    int
	runMS    int64
	isDead   bool // its worker
	combines bool // its worker acknowledges a job and receives the next one in one log entry

	published *published.Queue
	running   []floodJob
	served    map[string]int // by group
}

type floodJob struct {
	receipt *fsmpb.Receipt
	group   string
	endsMS  int64
}

func openFlood(tb testing.TB, limits *fsmpb.QueueSettings) *flood {
	machine, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { tb.Fatal(err) }})
	if err != nil {
		tb.Fatal(err)
	}
	f := &flood{driver: &driver{tb: tb, fsm: machine, now: 3_600_000}, stepMS: 20}
	tb.Cleanup(f.close)
	f.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
		AdminName: "admin", Member: modelMember("n"),
	}}})
	create := createQueue("api")
	create.GetCreateQueue().Settings = proto.CloneOf(limits)
	create.GetCreateQueue().Settings.Limiter = 1
	f.must(create)
	return f
}

func (f *flood) must(commands ...*fsmpb.Command) []*fsmpb.Result {
	results := f.apply(commands...)
	for _, r := range results {
		if r.Error != nil {
			f.tb.Fatal(r.Error)
		}
	}
	return results
}

// join adds a member with some jobs of each of its groups.
func (f *flood) join(m *floodMember, backlog int) {
	create := createQueue(m.name)
	settings := create.GetCreateQueue().Settings
	settings.LimitedBy, settings.VisibilityTimeoutS, settings.Fifo = "api", endlessLeaseS, uint32(codec.BitIf(m.fifo, 1))
	f.must(create)
	for _, group := range m.groups {
		f.must(sendToGroup(m.name, group, backlog))
	}
	m.served, m.published, f.members = map[string]int{}, f.fsm.published.Queue(m.name), append(f.members, m)
}

// step passes some time. It acknowledges and replaces the jobs that have ended, and serves the long polls.
func (f *flood) step() {
	f.now += f.stepMS
	var commands []*fsmpb.Command
	var receivers []*floodMember
	for _, m := range f.members {
		before := len(m.running)
		m.running = slices.DeleteFunc(m.running, func(j floodJob) bool {
			if j.endsMS <= f.now {
				ack := &fsmpb.DeleteMessage{Queue: m.name, Receipts: []*fsmpb.Receipt{j.receipt}}
				commands = append(commands, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: ack}}, sendToGroup(m.name, j.group, 1))
			}
			return j.endsMS <= f.now
		})
		f.ended += before - len(m.running)
		if m.combines && len(m.running) < before {
			commands, receivers = append(commands, receive(m.name, before-len(m.running))), append(receivers, m)
		}
	}
	if len(commands) == 0 && f.fsm.NextDue() <= f.now {
		commands = append(commands, tick())
	}
	f.propose(commands, receivers)
	for f.serveLongPolls() {
	}
}

func (f *flood) serveLongPolls() bool {
	var commands []*fsmpb.Command
	var receivers []*floodMember
	for _, m := range f.members {
		if !m.isDead && len(m.running) < m.slots && m.published.Ready.Load() > 0 {
			commands, receivers = append(commands, receive(m.name, m.slots-len(m.running))), append(receivers, m)
		}
	}
	f.propose(commands, receivers)
	return len(commands) > 0
}

// propose applies commands as one log entry. Its receives are those of the receivers, in order.
func (f *flood) propose(commands []*fsmpb.Command, receivers []*floodMember) {
	if len(commands) == 0 {
		return
	}
	for _, r := range f.must(commands...) {
		if r.GetReceive() == nil {
			continue
		}
		m := receivers[0]
		receivers = receivers[1:]
		f.fsm.FillMessages(r.GetReceive())
		for i, receipt := range receiptsOf(r.GetReceive()) {
			group := r.GetReceive().Deliveries[i].Message.Group
			m.running = append(m.running, floodJob{receipt, group, f.now + m.runMS})
			m.served[group]++
		}
	}
}

// run continues until some more jobs have ended.
func (f *flood) run(jobs int) {
	for goal, last, lastMS := f.ended+jobs, f.ended, f.now; f.ended < goal; f.step() {
		if f.ended > last {
			last, lastMS = f.ended, f.now
		} else if f.now-lastMS > 2*queuestate.LaterTurnMS {
			f.tb.Fatalf("no job has ended for two minutes, after %d", f.ended)
		}
	}
	for _, problem := range f.fsm.Verify() {
		f.tb.Errorf("the state is damaged: %v", problem)
	}
}

func TestFloodStarvesNoMemberOrGroup(t *testing.T) {
	for seed := range uint64(max(8, *workloads/3)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			limits := &fsmpb.QueueSettings{
				MaxLeased: anyOf[uint64](r, 1, 2, 5, 0), MaxPerSecond: anyOf[uint32](r, 1, 3, 20, 0),
				MaxLeasedPerGroup: anyOf[uint64](r, 1, 1, 2, 0), MaxPerPeriodPerGroup: anyOf[uint32](r, 1, 4, 0, 0), RatePeriodS: 2,
			}
			f := openFlood(t, limits)
			f.stepMS = 100
			for i := range 2 + r.IntN(3) {
				m := &floodMember{
					name: fmt.Sprint("m", i), slots: anyOf(r, 1, 3, 10), runMS: anyOf[int64](r, 100, 300, 3_000), combines: r.IntN(3) == 0,
					groups: anyOf(r, []string{""}, []string{"x"}, []string{"x", "y"}, []string{"x", "y", "z"}, []string{"", "x"}),
				}
				m.fifo = m.groups[0] != "" && r.IntN(3) == 0
				f.join(m, 2*m.slots)
			}
			f.run(200)
			for _, m := range f.members {
				clear(m.served)
			}
			for until := f.now + queuestate.LaterTurnMS; f.now < until; { // fast members end 600 jobs before a slow one ends three
				f.run(600)
			}
			for _, m := range f.members {
				if len(m.served) < len(m.groups) {
					t.Errorf("with the limits %v, %s has the groups %q, and has served only %v", limits, m.name, m.groups, m.served)
				}
			}
		})
	}
}

func TestMembersUseTheWholeRateBesideADeadWorker(t *testing.T) {
	f := openFlood(t, &fsmpb.QueueSettings{MaxPerSecond: 10})
	for _, name := range []string{"a", "b", "dead"} {
		f.join(&floodMember{name: name, groups: []string{""}, slots: 10, runMS: 50}, 20)
	}
	f.run(100)
	f.members[2].isDead = true
	began := f.now
	f.run(1_000)
	if seconds := float64(f.now-began) / 1000; seconds < 98 || seconds > 106 {
		t.Errorf("1,000 jobs took %.1f s of virtual time, at 10 a second", seconds)
	}
	if a, b := f.members[0].served[""], f.members[1].served[""]; max(a, b) > min(a, b)*5/4 {
		t.Errorf("two equal members have got %d and %d jobs", a, b)
	}
}

func TestLimiterOutlastsTheWaitsOfAFormerMember(t *testing.T) {
	const accounts = 2 * maxDuePerEntry / reviewCost
	f := openFlood(t, &fsmpb.QueueSettings{MaxLeasedPerGroup: 1})
	m := &floodMember{name: "a", slots: 1}
	for i := range accounts {
		m.groups = append(m.groups, fmt.Sprint(i))
	}
	f.join(m, 2)
	for m.published.Ready.Load() > 0 {
		f.must(receive("a", 100))
	}
	f.must(updateQueue(&fsmpb.UpdateQueue{Name: "a", LimitedBy: new("")}))
	if err := f.apply(deleteQueue("api"))[0].Error; err.GetCode() != errcode.StillReleasing {
		t.Fatalf("a limiter for which groups still wait was deleted: %v", err)
	}
	for f.fsm.NextDue() <= f.now {
		f.must(tick())
	}
	f.must(deleteQueue("api"))
	if ready := m.published.Ready.Load(); ready != accounts {
		t.Errorf("the former member can deliver %d of %d jobs", ready, accounts)
	}
}

func TestLimiterHasAtMost100Members(t *testing.T) {
	f := newFlood(t, &fsmpb.QueueSettings{}, limits.MaxLimiterMembers, 0)
	f.must(createQueue("late"))
	join := func() *fsmpb.Error {
		return f.apply(updateQueue(&fsmpb.UpdateQueue{Name: "late", LimitedBy: new("api")}))[0].Error
	}
	if err := join(); err.GetCode() != errcode.TooManyMembers || err.Count != 100 {
		t.Fatalf("one more member gets %v", err)
	}
	f.must(deleteQueue("m0"))
	if err := join(); err != nil {
		t.Errorf("after a member is gone, another one gets %v", err)
	}
}

// A job with many steps that send must not pass a limit without end.
func TestRunningMemberWaitsAtTheHardLimit(t *testing.T) {
	for limit, check := range map[string]func(*queue) bool{
		"max_length": func(q *queue) bool { return q.Length() >= minHardLength && q.Length() <= minHardLength+5 },
		"max_bytes":  func(q *queue) bool { return q.Quota.IsAt(forContinuing) && !q.Quota.IsAt(forContinuing+1) },
	} {
		s := newScenario(t)
		s.command("create-queue api limiter=1")
		s.command("create-queue a limited-by=api visibility=1h")
		s.command("create-queue target max=" + map[string]string{"max_length": "5", "max_bytes": "100000"}[limit])
		if limit == "max_bytes" {
			s.command("quota target bytes=5000")
		}
		s.command("send a x")
		s.command("receive a")
		for i := range 300 {
			step := &fsmpb.VisibilityChange{Receipt: s.receipts[0], Renewal: true, Step: &fsmpb.Step{Name: fmt.Sprint(i)}}
			for range 5 {
				step.Send = append(step.Send, &fsmpb.QueuedMessage{Queue: "target", Message: withBody("x")})
			}
			s.apply(commandOf(s.admin, "a", &fsmpb.Operation{Change: step}))
			s.command("update-queue a limited-by=")
			s.command("update-queue a limited-by=api")
		}
		if q := s.fsm.state.queues["target"]; !check(q) {
			t.Errorf("with %s, the target has %d jobs and %d bytes", limit, q.Length(), q.Rec.OpenBytes)
		}
	}
}

func TestMemberDeliversAfterTheClockIsReset(t *testing.T) {
	s := newScenario(t)
	rightMS := s.now
	for _, line := range []string{
		"create-queue api limiter=1 max_per_period=1 rate_period=3600", "create-queue a limited-by=api visibility=12h",
		"tick 8760h", "send a 1 2", "receive a", "receive a",
	} {
		s.command(line)
	}
	if n, _ := s.fsm.ReadyMessages("a"); n != 0 {
		t.Fatalf("a member at the rate can deliver %d jobs", n)
	}
	s.fsm.Rewind(rightMS, nil)
	checkState(t, s.fsm)
	if n, _ := s.fsm.ReadyMessages("a"); n != 1 {
		t.Errorf("the limiter has forgotten its deliveries, but the member can deliver %d jobs", n)
	}
}
