package fsm

import (
	"fmt"
	"strings"
	"testing"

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
