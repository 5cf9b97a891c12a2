package fsm

import (
	"bytes"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const rewindYear = 365 * 24 * 3_600_000

func TestRewind(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	delayed := func(seconds uint32) *fsmpb.Command {
		c := send("jobs", 1)
		c.GetSendMessage().Messages[0].DelayS = &seconds
		return c
	}
	keyed := func() *fsmpb.Command {
		c := send("once", 1)
		c.GetSendMessage().Messages[0].Key = "k"
		return c
	}
	apiKey := func(name string) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{
			Name: name, Hash: bytes.Repeat([]byte(name), 32), ExpiresInDays: 1, Can: []*fsmpb.Right{{Verb: fsmpb.Verb_LOOK, Pattern: "*"}},
		}}}
	}
	once := createQueue("once")
	once.GetCreateQueue().Settings.DeduplicationWindowS = 100
	d.apply(createQueue("jobs"), once, send("jobs", 1), apiKey("a"))
	right := d.now + 5_000
	d.now += rewindYear
	d.apply(receive("jobs", 1), delayed(60), keyed(), apiKey("b"))
	d.applyEach([]string{"big"}, createQueue)
	d.apply(send("big", 5_000)) // more than one batch
	before := d.recount()

	d.fsm.Rewind(right, nil)
	d.index, d.now = d.fsm.Applied(), right
	if after := d.recount(); after != before || d.fsm.Now() > right+1_000 {
		t.Errorf("the state has %+v at %d, want %+v at %d", after, d.fsm.Now(), before, right)
	}
	for _, k := range d.fsm.state.accounts.APIKeys {
		if left := time.Duration(k.ExpiresMs-right) * time.Millisecond; (left - 24*time.Hour).Abs() > 10*time.Second {
			t.Errorf("the API key %s expires in %s", k.Name, left)
		}
	}
	for _, step := range []struct {
		seconds, ready int64
		duplicate      bool
	}{{28, 0, true}, {32, 1, true}, {58, 1, true}, {62, 2, true}, {98, 2, true}, {102, 2, false}} {
		d.now = right + step.seconds*1_000
		duplicate := d.apply(keyed())[0].GetSend().Stored == 0
		if ready, _ := d.fsm.ReadyMessages("jobs"); ready != step.ready || duplicate != step.duplicate {
			t.Errorf("after %d s, %d messages are ready and a duplicate is %v, want %+v", step.seconds, ready, duplicate, step)
		}
	}
}

func TestRewindOfDeadLetters(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run(`create-queue letters fifo=1 retention=60
create-queue q fifo=1 attempts=1 dead-letters=letters
tick 8760h
send q a group=g
receive q visibility=0s
----`)
	s.fsm.Rewind(right, nil)
	checkState(t, s.fsm)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	for _, step := range []struct{ seconds, ready int64 }{{58, 1}, {62, 0}} {
		d.now = right + step.seconds*1_000
		d.apply()
		if ready, _ := s.fsm.ReadyMessages("letters"); ready != step.ready {
			t.Errorf("after %d s, %d dead letters are left, want %d", step.seconds, ready, step.ready)
		}
	}
}

func TestRewindOfClientSessions(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run("create-queue q\ntick 8760h\nmerged q s/1 1:send:a\n----")
	s.fsm.Rewind(right, nil)
	checkState(t, s.fsm)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	for _, step := range []struct{ minutes, sessions int }{{9, 1}, {11, 0}} {
		d.now = right + int64(step.minutes)*60_000
		if d.apply(); s.fsm.state.clients.all.sessions != step.sessions {
			t.Errorf("after %d minutes, the sessions are: %s", step.minutes, s.clientSessions())
		}
	}
}

func TestRewindOfFinishedJobsAndSets(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run(`create-queue q keep_finished=60
create-queue other
tick 8760h
create-set idle q
create-set ended q
seal-set ended
send q long moves
send q short keep=10s
delete q m1 m3
return q m2 to=other
----`)
	s.fsm.Rewind(right, nil)
	checkState(t, s.fsm)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	const day = 24 * 3_600
	for _, step := range []struct {
		seconds  int64
		finished uint64
		sets     published.SetCounters
	}{
		{8, 3, published.SetCounters{Running: 1, Ended: 1}}, {12, 2, published.SetCounters{Running: 1, Ended: 1}}, {58, 2, published.SetCounters{Running: 1, Ended: 1}},
		{62, 0, published.SetCounters{Running: 1, Ended: 1}}, {day - 2, 0, published.SetCounters{Running: 1, Ended: 1}}, {day + 2, 0, published.SetCounters{Ended: 2}},
		{7*day - 2, 0, published.SetCounters{Ended: 2}}, {7*day + 2, 0, published.SetCounters{Ended: 1}},
	} {
		d.now = right + step.seconds*1_000
		if d.apply(); s.fsm.FinishedJobs() != step.finished || s.fsm.SetCounters() != step.sets {
			t.Errorf("there are %d finished jobs and the sets %+v, want %+v", s.fsm.FinishedJobs(), s.fsm.SetCounters(), step)
		}
		d.recount()
	}
}

func TestRewindOfWaitingJobsAndLimitedGroups(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run(`create-queue replaced visibility=10s
create-queue limited max_per_period_per_group=1 rate_period=40 visibility=1h
tick 8760h
send replaced older name=k
receive replaced
send replaced newer name=k delay=20s if-exists=replace
send limited a b group=g
receive limited
----`)
	s.fsm.Rewind(right, nil)
	checkState(t, s.fsm)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	for _, step := range []struct{ seconds, replaced, limited int64 }{{8, 0, 0}, {18, 0, 0}, {22, 1, 0}, {38, 1, 0}, {42, 1, 1}} {
		d.now = right + step.seconds*1_000
		d.apply()
		replaced, _ := s.fsm.ReadyMessages("replaced")
		if limited, _ := s.fsm.ReadyMessages("limited"); replaced != step.replaced || limited != step.limited {
			t.Errorf("%d and %d messages can be received, want %+v", replaced, limited, step)
		}
		checkState(t, s.fsm)
	}
}

func TestRewindOfPauses(t *testing.T) {
	for _, scope := range []string{"queue", "group"} {
		s := newScenario(t)
		right := s.now
		s.run("create-queue q\ntick 8760h\nsend q a group=g\nreceive q\nreturn q r1 pause-" + scope + "=40s\n----")
		s.fsm.Rewind(right, nil)
		d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
		for want, seconds := range []int64{38, 42} {
			checkState(t, s.fsm)
			d.now = right + seconds*1_000
			d.apply()
			if got, _ := s.fsm.ReadyMessages("q"); got != int64(want) {
				t.Errorf("%s: %d messages can be received after %d seconds", scope, got, seconds)
			}
		}
	}
}

// The delay of a job that waits for a lease is right if it began before the jump.
func TestRewindKeepsTheDelayOfAWaitingJob(t *testing.T) {
	s := newScenario(t)
	right := s.now + 5_000
	s.run(`create-queue q visibility=2h
send q older name=k
receive q
send q newer name=k delay=3h if-exists=replace
tick 1h
----`)
	s.fsm.Rewind(right, nil)
	checkState(t, s.fsm)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	for _, step := range []struct{ minutes, ready int64 }{{121, 0}, {179, 0}, {181, 1}} {
		d.now = right + step.minutes*60_000
		d.apply()
		if ready, _ := s.fsm.ReadyMessages("q"); ready != step.ready {
			t.Errorf("after %d minutes, %d messages are ready, want %d", step.minutes, ready, step.ready)
		}
	}
}

// endlessWaits counts the jobs that wait for a signal, for children or for their key without a deadline.
func endlessWaits(f *FSM) (n uint64) {
	for id := range f.state.byID {
		lower, upper := store.States(id)
		f.store.Scan(lower, upper, func(key, value []byte) bool {
			if m, _ := jobstate.Decode(store.Number(key), value); m.IsEndless() || m.AwaitsKey() {
				n++
			}
			return true
		})
	}
	return n
}

func TestRewindOfAges(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run("create-queue q\ntick 8760h\nsend q a delay=1s\ntick 1s\n----")
	s.fsm.Rewind(right, nil)
	v := s.fsm.View()
	defer v.Close()
	if got := v.Queue("q").OldestMs; got != right {
		t.Errorf("the message was first ready at %d, want %d", got, right)
	}
}
