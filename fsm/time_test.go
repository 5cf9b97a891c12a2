package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func tick() *fsmpb.Command { return &fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}} }

// delayedSend sends n messages that are ready after some seconds.
func delayedSend(queue string, n int, seconds uint32) *fsmpb.Command {
	c := send(queue, n)
	for _, m := range c.GetSendMessage().Messages {
		m.DelayS = &seconds
	}
	return c
}

// TestTimersOfOneQueueDelayNoOther checks that expired leases and delays are handled at once while other queues have more
// delayed messages than one entry can make ready.
func TestTimersOfOneQueueDelayNoOther(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("many"), createQueue("more"), createQueue("few"))
	for range 10 {
		d.apply(delayedSend("many", 1_000, 30), delayedSend("more", 1_000, 30))
	}
	d.apply(send("many", 1), send("few", 1))
	d.apply(receive("many", 1), receive("few", 1)) // the lease of few expires last
	due := d.now + 30_000
	d.now = due - 12
	ready := func(queue string) int64 {
		n, _ := d.fsm.ReadyMessages(queue)
		return n
	}
	for d.now < due+1 {
		d.apply(tick())
	}
	if ready("few") != 1 {
		t.Error("the lease has not expired within an entry after its time")
	}
	if ready("many") < 5_000 || ready("more") < 5_000 {
		t.Errorf("%d and %d delayed messages are ready, want about the same number of both", ready("many"), ready("more"))
	}
	for range 20 {
		d.apply(tick())
	}
	if ready("many") != 10_001 || ready("more") != 10_000 || d.fsm.NextDue() <= d.now {
		t.Errorf("%d and %d messages are ready, and the next timer expires in %d ms", ready("many"), ready("more"), d.fsm.NextDue()-d.now)
	}
}

// TestDeletedQueueLeavesNothing compares the whole state with that before the queue was created.
func TestDeletedQueueLeavesNothing(t *testing.T) {
	for _, messages := range []int{3, maxSingleDeletes} {
		s := newScenario(t)
		before := lasting(s.fsm)
		s.run(fmt.Sprintf("create-queue q\nrepeat 0..%d send q a\n----\n", messages))
		s.outcome(delayedSend("q", messages, 60))
		s.run("receive q max=3\nreturn q r1 error=x\nreturn q r2 error=y dead=yes\ndelete-queue q\n----\n")
		if got := lasting(s.fsm); got != before {
			t.Errorf("after a queue with %d messages: %s", 2*messages, firstDifference(got, before))
		}
	}
}

// timerBetweenTurns prepares the next entry: a set then sends a delayed message to q, between two turns of its delayed messages.
func (d *driver) timerBetweenTurns() {
	set, q := createSet("s", "q"), createQueue("q")
	set.GetCreateSet().Message.DelayS, q.GetCreateQueue().Settings.MaxLength = new(uint32(10)), 150
	room := &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: &fsmpb.UpdateQueue{Name: "q", MaxLength: &unlimited}}}
	d.apply(q, createQueue("other"), set, delayedSend("q", 150, 1), sealSet("s"), room)
	d.now += 999
}

func TestDeletedQueueHasNoTimerFromBetweenTurns(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.timerBetweenTurns()
	d.apply(deleteQueue("q"))
	if in := d.fsm.NextDue() - d.now; in <= 10_000 {
		t.Errorf("a timer expires in %d ms", in)
	}
}

func TestRestartChangesNoTimer(t *testing.T) {
	hashAfter := func(restart bool) uint64 {
		dir := t.TempDir()
		d := newDriver(t, dir)
		defer d.close()
		d.timerBetweenTurns()
		d.apply(delayedSend("q", 98, 10), delayedSend("other", 1_000, 10))
		if restart {
			d.close()
			d.open(dir)
		}
		d.now += 9_999
		d.apply(receive("other", 1_000))
		return d.fsm.state.hash
	}
	if running, restarted := hashAfter(false), hashAfter(true); running != restarted {
		t.Errorf("the hash is %x, but %x after a restart", running, restarted)
	}
}

// TestTimerWithoutOwnerIsDropped stores timers of each kind for a missing owner, and for a queue and a set that have not set them.
func TestTimerWithoutOwnerIsDropped(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"), send("q", 1), createSet("s", "q"))
	before, s := lasting(d.fsm), d.fsm.state
	for kind := store.DueDelayed; kind <= store.DueSet; kind++ {
		for _, owner := range []uint64{s.queues["q"].Rec.Id, s.sets.byName["s"].rec.Id, 999} {
			s.addDue(store.Due{At: d.now + 2, Kind: kind, Owner: owner})
		}
	}
	if d.apply(tick()); lasting(d.fsm) == before {
		t.Fatal("the timers were not stored")
	}
	d.apply(tick())
	if got := lasting(d.fsm); got != before {
		t.Error(firstDifference(got, before))
	}
}

// TestTimerWithoutOwnerIsSetAgain has the data of an earlier release, in which a queue has forgotten the timer of its second delay.
func TestTimerWithoutOwnerIsSetAgain(t *testing.T) {
	hashAfter := func(restart bool) uint64 {
		dir := t.TempDir()
		d := newDriver(t, dir)
		defer d.close()
		d.apply(createQueue("q"), createQueue("other"), delayedSend("q", 1, 1), delayedSend("q", 99, 10), delayedSend("other", 1_000, 10))
		s := d.fsm.state
		s.addDue(store.Due{At: s.Now + 10_000, Kind: store.DueDelayed, Owner: s.queues["q"].Rec.Id})
		d.now += 1_000
		if d.apply(tick()); restart {
			d.close()
			d.open(dir)
		}
		d.now += 9_000
		d.apply(receive("other", 1_000))
		return d.fsm.state.hash
	}
	if running, restarted := hashAfter(false), hashAfter(true); running != restarted {
		t.Errorf("the hash is %x, but %x after a restart", running, restarted)
	}
}
