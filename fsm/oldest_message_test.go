package fsm

import (
	"testing"

	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func TestOldestMessageOfAQueue(t *testing.T) {
	s := newScenario(t)
	began := s.now
	oldest := func(v *query.View) int64 {
		if ms := v.Queue("q").OldestMs; ms != 0 {
			return ms - began
		}
		return -1
	}
	var earlier []*query.View // and what each showed at first
	var shown []int64
	for _, step := range []struct {
		commands string
		want     int64 // ms after the start, -1: none
	}{
		{"create-queue q", -1},
		{"send q a\ntick 1s\nsend q b\ntick 1s\nsend q c\ntick 1s", 0},
		{"receive q max=2", 2_000},
		{"return q r2", 1_000},
		{"delete q m2", 2_000},
		{"send q d delay=10s\nreceive q", -1},
		{"tick 10s", 13_000},
		{"purge-queue q", -1},
		{"send q e", 13_000},
		{"receive q\nreturn q r4 dead=yes\ntick 1s\nsend q g", 14_000},
		{"return q m5", 14_000}, // the dead one
		{"delete-queue q\ncreate-queue q\ntick 1s\nsend q f", 15_000},
	} {
		s.run(step.commands + "\n----\n")
		v := s.fsm.View()
		defer v.Close()
		earlier, shown = append(earlier, v), append(shown, step.want)
		for i, v := range earlier {
			if got := oldest(v); got != shown[i] {
				t.Errorf("after %q, view %d says that the oldest message was first ready at %d ms, want %d", step.commands, i, got, shown[i])
			}
		}
	}
}

// The oldest message is not always among the first ones of its queue or group.
func TestOldestMessageWithPrioritiesAndGroups(t *testing.T) {
	s := newScenario(t)
	began := s.now
	for _, step := range []struct {
		commands string
		want     int64 // ms after the start
	}{
		{"create-queue q\nsend q low priority=-1\ntick 1s\nsend q high priority=5\ntick 1s", 0},
		{"delete q m1\nsend q a group=a\ntick 1s", 1_000},
		{"delete q m2\nsend q b group=b priority=-1\ntick 1s", 2_000},
		{"delete q m3\nrepeat 0..40 send q b group=b", 3_000}, // the record of the group does not have the first message
		{"delete q m4", 4_000},
	} {
		s.run(step.commands + "\n----\n")
		v := s.fsm.View()
		if got := v.Queue("q").OldestMs - began; got != step.want {
			t.Errorf("after %q, the oldest message was sent at %d ms, want %d", step.commands, got, step.want)
		}
		v.Close()
	}
}

// The content may have a megabyte, and the metrics page reads the age for a thousand queues.
func TestOldestMessageAgeDoesNotReadContent(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q a\n----\n")
	age := func() int64 {
		v := s.fsm.View()
		defer v.Close()
		return v.Queue("q").OldestMs
	}
	if got := age(); got != s.now {
		t.Fatalf("the message was sent at %d, want %d", got, s.now)
	}
	b := s.fsm.Store().NewBatch()
	b.Delete(store.MessageKey(s.fsm.state.queues["q"].Rec.Id, 1))
	b.Commit(store.Position{Index: s.fsm.Applied() + 1, Term: 1})
	if got := age(); got != s.now {
		t.Errorf("without the content, the message was sent at %d, want %d", got, s.now)
	}
}

// A burst of delayed messages gets in front of one that has waited for longer.
func TestOldestMessageBehindManyDelayedOnes(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createQueue("q"), delayedSend("q", 900, 60))
	d.apply(send("q", 1))
	want := d.now
	d.now += 60_000
	d.apply()
	v := d.fsm.View()
	defer v.Close()
	if q := v.Queue("q"); q.Ready != 901 || q.OldestMs != want {
		t.Errorf("the oldest of %d messages was first ready at %d, want %d", q.Ready, q.OldestMs, want)
	}
}
