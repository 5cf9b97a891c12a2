package fsm

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestNewSetAtTheLimitReplacesTheOneThatEndedFirst(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"), createSet("running", "q"), createSet("second", "q"), createSet("first", "q"), sealSet("first"))
	d.apply(sealSet("second"))
	for i, all := uint64(1<<32), d.fsm.state.sets.byID; len(all) < limits.MaxSets; i++ {
		all[i] = nil
	}
	for _, gone := range []string{"first", "second"} {
		if d.set(gone) == nil {
			t.Fatalf("%s is gone too early", gone)
		}
		if r := d.apply(createSet("after-"+gone, "q"))[0]; r.Error != nil || d.set(gone) != nil {
			t.Fatalf("a new set gets %v, and %s is %v", r, gone, d.set(gone))
		}
	}
	if r := d.apply(createSet("one-more", "q"))[0]; r.Error.GetCode() != errcode.TooManySets || d.set("running") == nil {
		t.Errorf("without a set that has ended, a new one gets %v", r)
	}
	d.now += limits.SetLifetime.Milliseconds() // the timers of the replaced sets must be gone
	d.apply()
}

func TestPurgeEndsMoreSetsThanOneEntry(t *testing.T) {
	const sets = 2*maxSetsPerEntry + 1
	d := newDriver(t, t.TempDir())
	defer d.close()
	commands := []*fsmpb.Command{createQueue("jobs"), createQueue("end")}
	for i := range sets {
		name := fmt.Sprint(i)
		commands = append(commands, createSet(name, "end"), sendMembers("jobs", name, 3), sealSet(name))
	}
	d.apply(commands...)
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "jobs"}}})
	if sent, _ := d.fsm.ReadyMessages("end"); sent != maxSetsPerEntry || d.fsm.NextDue() > d.now {
		t.Errorf("the purge has sent %d messages, and the next timer is in %d ms", sent, d.fsm.NextDue()-d.now)
	}
	for range 2 {
		d.apply()
		if sent, _ := d.fsm.ReadyMessages("end"); sent != sets {
			t.Errorf("%d sets have sent %d messages", sets, sent)
		}
	}
	for i := range sets {
		if set := d.set(fmt.Sprint(i)); set.Cancelled != 3 || set.Message == 0 {
			t.Errorf("the set is %v", set)
		}
	}
}

func TestPurgeLooksOnlyAtTheSetsOfItsQueue(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue a\ncreate-queue b\ncreate-set s a\nsend a 1 set=s\nsend b 2 set=s\n----")
	s.fsm.state.sets.byID[1<<32] = nil // a look at this one panics
	s.run("purge-queue a\ndelete-queue b\n----")
	if got := s.command("set s"); got != "s takes members: total=2 cancelled=2\n" || len(s.fsm.state.sets.byQueue) != 0 {
		t.Errorf("the set is %q, and the queues have the sets %v", got, s.fsm.state.sets.byQueue)
	}
}

func TestProducersCannotAddTooManySetsToAJob(t *testing.T) {
	for _, how := range []string{"ignore", "replace", "as_signal"} {
		s := newScenario(t)
		s.fsm.state.budget.setsOfJob = 2
		s.run("create-queue q\nsend q x name=k if-exists=" + how + "\n----")
		send := func(set string) string {
			s.command("create-set " + set + " q")
			return s.command("send q x name=k if-exists=" + how + " set=" + set)
		}
		accepted := send("a") + send("b")
		if how == "replace" { // the newest job's own set is not in its list
			accepted += send("c")
		}
		if accepted += send("a"); strings.Contains(accepted, "error") {
			t.Errorf("%s: the sends below the limit get %q", how, accepted)
		}
		if got := send("d") + s.command("set d"); !strings.Contains(got, errcode.TooManySetsOfJob) || !strings.Contains(got, "total=0") {
			t.Errorf("%s: one more set gets %q", how, got)
		}
		checkState(t, s.fsm)
	}
}

func TestSetsThatAreOverLeaveRoomInTheListOfAJob(t *testing.T) {
	for _, how := range []string{"ignore", "replace"} {
		s := newScenario(t)
		s.fsm.state.budget.setsOfJob = 20
		s.run("create-queue q\nsend q x name=k if-exists=" + how + "\n----")
		for i := range 50 {
			set := fmt.Sprint("s", i)
			s.command("create-set " + set + " q")
			if got := s.command("send q x name=k if-exists="+how+" set="+set) + s.command("set "+set); !strings.Contains(got, "total=1") {
				t.Fatalf("%s: set %d gets %q", how, i, got)
			}
			s.command(fmt.Sprint("delete-set s", i-1))
		}
		checkState(t, s.fsm)
	}
}

func TestAFilterByASetOmitsReplacedJobs(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q keep_finished=600\ncreate-set a q\n----")
	s.command("send q x name=k if-exists=replace set=a")
	s.command("send q y name=k if-exists=replace set=a")
	all, members := s.command("peek q state=cancelled"), s.command("peek q state=cancelled set=a")
	if !strings.Contains(all, "m1") || strings.Contains(members, "m1") {
		t.Errorf("the queue lists %q, and the set %q", all, members)
	}
}

// sharedJob returns a driver whose queue "q" has one job with the key "k", which this many sets count.
func sharedJob(tb testing.TB, sets int) *driver {
	d := newDriver(tb, tb.TempDir())
	tb.Cleanup(d.close)
	commands := []*fsmpb.Command{createQueue("q"), replaceShared("", 1)}
	for i := range sets {
		commands = append(commands, createSet(fmt.Sprint(i), "q"), replaceShared(fmt.Sprint(i), 1))
	}
	d.apply(commands...)
	return d
}

func replaceShared(set string, times int) *fsmpb.Command {
	c := sendMembers("q", set, times)
	for _, m := range c.GetSendMessage().Messages {
		m.Key, m.IfExists = "k", fsmpb.IfExists_UPDATE
	}
	return c
}

func TestReplacementsAndRetriesLookAtNoSet(t *testing.T) {
	d := sharedJob(t, 10)
	d.apply(replaceShared("", 1))
	all := d.fsm.state.sets.byID
	saved := maps.Clone(all)
	for id := range all {
		all[id] = &set{} // a look at it panics
	}
	received := d.apply(replaceShared("", 3), receive("q", 1))[1]
	retry := returnOf(receiptsOf(received.GetReceive()))
	retry.Queue = "q"
	d.apply(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: retry}})
	maps.Copy(all, saved)
	d.apply(deleteReceived("q", d.apply(receive("q", 1))[0]))
	if first := d.set("0"); first.Total != 1 || first.Done != 1 {
		t.Errorf("the first set is %v", first)
	}
	checkState(t, d.fsm)
}

func TestOneEntryReadsALongListOfSetsOnlyAFewTimes(t *testing.T) {
	d := sharedJob(t, 65)
	d.fsm.state.budget.movedBytes = 8 << 10
	c := &fsmpb.ReturnMessage{Queue: "q"}
	for i := range 3 {
		c.Returns = append(c.Returns, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: 66}, Dead: i%2 == 0})
	}
	got := d.apply(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}})[0].GetReturn().GetMessages()
	if got[0].Error != nil || got[1].Error != nil || got[2].Error.GetCode() != errcode.TooManyMoves {
		t.Errorf("the returns get %v", got)
	}
}

func TestPurgeOfManyJobsDeletesTheirListsOfSets(t *testing.T) {
	d := sharedJob(t, 3)
	d.apply(send("q", maxSingleDeletes), purgeQueue("q"))
	if first := d.set("0"); first.Cancelled != 1 {
		t.Errorf("the first set is %v", first)
	}
	checkState(t, d.fsm)
}

// Replacing a job that 3,000 sets count should cost at most twice as much as without sets.
func BenchmarkReplacementOfSharedJob(b *testing.B) {
	const batch = 1_000
	jobs, rounds := []*driver{sharedJob(b, 0), sharedJob(b, 3_000)}, 0
	var took [2]time.Duration
	for ; b.Loop(); rounds++ {
		for i, d := range jobs {
			before := cpuTime(b)
			d.apply(replaceShared("", batch))
			took[i] += cpuTime(b) - before
		}
	}
	b.ReportMetric(float64(took[0])/float64(rounds*batch), "plain-cpu-ns/send")
	b.ReportMetric(float64(took[1])/float64(took[0]), "shared/plain")
}

func TestOneCallerCannotTakeAllSets(t *testing.T) {
	s := newScenario(t)
	want := func(command, result string) {
		t.Helper()
		if got := s.command(command); !strings.Contains(got, result) {
			t.Errorf("%s: got %q, want %q", command, got, result)
		}
	}
	const created, overShare = "takes members", errcode.TooManyOwnSets
	s.run("create-queue q\nregister ada can=send:q\nregister bob can=send:q\ncreate-set a1 q as=ada\ncreate-set admin1 q\n----")
	all := &s.fsm.state.sets
	for _, own := range all.byCreator {
		own.count = 75_000
	}
	want("create-set a2 q as=ada", overShare)
	want("create-set admin2 q", created)
	want("create-set b1 q as=bob", created)

	s.run("seal-set b1\ntick 1s\nseal-set a1\n----")
	for i := uint64(1 << 32); len(all.byID) < limits.MaxSets; i++ {
		all.byID[i] = nil
	}
	want("create-set a2 q as=ada", created)
	want("set a1", errcode.SetNotFound)
	want("set b1", "has ended")
	want("create-set a3 q as=ada", overShare)
	want("create-set b2 q as=bob", created)
	want("set b1", errcode.SetNotFound)
}
