package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestNewSetAtTheLimitReplacesTheOneThatEndedFirst(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"), createSet("running", "q"), createSet("second", "q"), createSet("first", "q"), sealSet("first"))
	d.apply(sealSet("second"))
	for i, all := uint64(1<<32), d.fsm.state.sets.byID; len(all) < MaxSets; i++ {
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
	if r := d.apply(createSet("one-more", "q"))[0]; r.Error.GetCode() != CodeTooManySets || d.set("running") == nil {
		t.Errorf("without a set that has ended, a new one gets %v", r)
	}
	d.now += SetLifetime.Milliseconds() // the timers of the replaced sets must be gone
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
