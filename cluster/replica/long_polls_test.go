package replica

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// fakeQueue replaces a queue of the state machine and the log.
type fakeQueue struct {
	ready int64

	mu       sync.Mutex // for tests in which timers propose receives
	proposed []*Receive
}

func (f *fakeQueue) waiters() *longPolls {
	return newLongPolls(func(string) int64 { return f.ready }, f.propose)
}

func (f *fakeQueue) propose(x *Receive) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.proposed = append(f.proposed, x)
}

// count returns the number of proposed receives.
func (f *fakeQueue) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.proposed)
}

func newWaiter(max int64, wait time.Duration) *Receive {
	return &Receive{Queue: "q", Max: max, Until: time.Now().Add(wait), Respond: func(*fsmpb.Result, *errcode.Error) {}}
}

func TestMessageWakesOneLongPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		never := func(*Receive) { t.Error("a receive expired") }
		first, second, third := newWaiter(1, time.Minute), newWaiter(10, time.Minute), newWaiter(1, time.Minute)
		for _, x := range []*Receive{first, second, third} {
			if err := w.park(x, never); err != nil {
				t.Fatal(err)
			}
		}
		f.ready = 1
		w.wake("q")
		w.wake("q") // the same message again
		if len(f.proposed) != 1 || f.proposed[0] != first {
			t.Fatalf("one message woke %d receives", len(f.proposed))
		}
		f.ready = 3 // two more arrived before the first receive was applied
		w.wake("q")
		if len(f.proposed) != 2 || f.proposed[1] != second {
			t.Fatalf("the second receive takes up to ten, %d are proposed", len(f.proposed))
		}
		f.ready = 4
		w.wake("q")
		if len(f.proposed) != 3 || f.proposed[2] != third {
			t.Fatalf("%d receives are proposed, want 3", len(f.proposed))
		}
		f.ready = 0
		for _, x := range f.proposed {
			w.finished("q", x.taking, true)
		}
		if w.any() || len(w.queues) != 0 {
			t.Errorf("%d queues are remembered", len(w.queues))
		}
	})
}

func TestNewReceiveDoesNotOvertakeLongPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		waiting := newWaiter(1, time.Minute)
		if err := w.park(waiting, func(*Receive) { t.Error("expired") }); err != nil {
			t.Fatal(err)
		}
		f.ready = 1
		if w.take(newWaiter(1, 0)) {
			t.Error("a new receive took the message of a waiting one")
		}
		w.wake("q")
		if len(f.proposed) != 1 || f.proposed[0] != waiting {
			t.Errorf("proposed: %v", f.proposed)
		}
		if w.take(newWaiter(1, 0)) {
			t.Error("a receive took a message that another one is taking")
		}
		w.finished("q", waiting.taking, true)
		if !w.take(newWaiter(1, 0)) {
			t.Error("the message is ready again and nobody may take it")
		}
	})
}

func TestLongPollExpiresOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		began := time.Now()
		var expired []time.Duration
		expire := func(*Receive) { expired = append(expired, time.Since(began)) }
		short, long := newWaiter(1, time.Second), newWaiter(1, 20*time.Second)
		if err := w.park(short, expire); err != nil {
			t.Fatal(err)
		}
		if err := w.park(long, expire); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if len(expired) != 1 || expired[0] != time.Second {
			t.Errorf("expired after %v, want one after 1s", expired)
		}
		if !w.remove(long) || w.remove(long) {
			t.Error("a waiting receive can be removed exactly once")
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(expired) != 1 {
			t.Errorf("a removed receive expired: %v", expired)
		}
	})
}

func TestLeadershipLossEndsLongPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		answers := 0
		for range 3 {
			x := newWaiter(1, time.Minute)
			x.Respond = func(_ *fsmpb.Result, err *errcode.Error) {
				answers++
				if err.Code != CodeNotLeader || err.Unknown {
					t.Errorf("answered %v", err)
				}
			}
			if err := w.park(x, func(*Receive) { t.Error("expired") }); err != nil {
				t.Fatal(err)
			}
		}
		w.close()
		if answers != 3 {
			t.Errorf("%d of 3 receives were answered", answers)
		}
		if err := w.park(newWaiter(1, time.Minute), nil); err == nil {
			t.Error("a receive waits in a term that is over")
		}
		time.Sleep(2 * time.Minute)
		synctest.Wait()
	})
}

// After a failed receive, the next long poll must try soon, but not in a busy loop.
func TestNextLongPollFollowsFailedReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		for range 2 {
			if err := w.park(newWaiter(1, time.Minute), func(*Receive) { t.Error("expired") }); err != nil {
				t.Fatal(err)
			}
		}
		f.ready = 1
		w.wake("q")
		w.finished("q", f.proposed[0].taking, false)
		if n := f.count(); n != 1 {
			t.Errorf("%d receives are proposed right after a refusal", n)
		}
		time.Sleep(retryPause)
		synctest.Wait()
		if n := f.count(); n != 2 {
			t.Errorf("%d receives are proposed %s after a refusal, want 2", n, retryPause)
		}
	})
}

// A receive that ended before it became a long poll must not take a message later.
func TestEndedReceiveDoesNotStartLongPoll(t *testing.T) {
	w := newLongPolls(func(string) int64 { return 0 }, func(*Receive) {})
	x := &Receive{Queue: "q", Until: time.Now().Add(time.Minute)}
	x.ended.Store(true)
	if err := w.park(x, func(*Receive) {}); err == nil || err.Unknown || w.any() {
		t.Errorf("parked: %v, error %v", w.any(), err)
	}
}

func TestLongPollsHaveALimit(t *testing.T) {
	f := &fakeQueue{}
	w := f.waiters()
	w.limit = 1
	first, second := newWaiter(1, time.Minute), newWaiter(1, time.Minute)
	expired := func(*Receive) { t.Error("expired") }
	if err := w.park(first, expired); err != nil {
		t.Fatal(err)
	}
	if err := w.park(second, expired); err == nil || err.Code != errcode.TooManyLongPolls || err.Unknown || err.Limit != 1 {
		t.Errorf("one long poll too many: %+v", err)
	}
	if !w.remove(first) {
		t.Error("the first long poll is gone")
	}
	if err := w.park(second, expired); err != nil {
		t.Errorf("after the first has ended: %v", err)
	}
	w.remove(second)
}

func TestLongPollFollowsProposedSend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeQueue{}
		w := f.waiters()
		never := func(*Receive) { t.Error("a receive expired") }
		polls := []*Receive{newWaiter(1, time.Minute), newWaiter(1, time.Minute), newWaiter(1, time.Minute)}
		for _, x := range polls {
			_ = w.park(x, never)
		}
		two := map[string]int64{"q": 2}
		if woken := w.expect(two, 10, 10); !slices.Equal(woken, polls[:2]) || !woken[0].early {
			t.Fatalf("two messages woke %d long polls", len(woken))
		}
		w.arrived(two) // but they are delayed
		for _, x := range []*Receive{polls[1], polls[0]} {
			x.missed = true
			_ = w.park(x, never)
			w.finished("q", 1, true)
		}
		if woken := w.expect(two, 10, 10); len(woken) > 0 {
			t.Fatalf("%d long polls follow a send after one that got nothing", len(woken))
		}
		w.arrived(two)
		f.ready = 3
		if w.wake("q"); !slices.Equal(f.proposed, polls) {
			t.Fatal("the long polls have lost their order")
		}
		f.ready = 0
		if w.finished("q", 3, true); len(w.queues) > 0 {
			t.Errorf("the queue stays in memory: %+v", w.queues["q"])
		}
	})
}

func TestLongPollFollowsSendsUnlessTheirMessagesDidNotCome(t *testing.T) {
	for name, c := range map[string]struct {
		earlierGets int
		follows     bool
	}{
		"an earlier receive has taken the message": {2, true},
		"the message was a duplicate":              {1, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeQueue{ready: 1}
			l := &Leadership{polls: f.waiters()}
			earlier, follower := newWaiter(5, time.Minute), newWaiter(5, time.Minute)
			l.polls.take(earlier) // it expects the one ready message
			l.park(follower)
			defer l.polls.close()
			send := func() proposal {
				return proposal{arrivals: map[string]int64{"q": 1}, done: func(*fsmpb.Result, *errcode.Error) {}}
			}
			entry := l.addReceives([]proposal{send(), l.proposalOf(earlier)})
			if len(entry) != 3 {
				t.Fatalf("the entry has %d commands, want a send and two receives", len(entry))
			}
			f.ready = 0
			got := &fsmpb.ReceiveResult{Deliveries: make([]*fsmpb.Delivery, c.earlierGets)}
			respondAll(entry, []*fsmpb.Result{{}, {Value: &fsmpb.Result_Receive{Receive: got}}, {}}, nil)
			if follows := len(l.addReceives([]proposal{send()})) == 2; follows != c.follows {
				t.Errorf("the long poll follows the next send: %t, want %t", follows, c.follows)
			}
		})
	}
}

func TestOldSurplusExplainsNoEmptyReceive(t *testing.T) {
	w := (&fakeQueue{}).waiters()
	earlier, follower := newWaiter(1, time.Minute), newWaiter(1, time.Minute)
	_ = w.park(follower, func(*Receive) {})
	w.force(earlier)
	w.noteResult(earlier, 3)
	w.finished("q", earlier.taking, true)
	w.expect(map[string]int64{"q": 1}, 1, 1)
	if w.noteResult(follower, 0); !follower.missed {
		t.Error("the long poll goes on following sends whose messages do not come")
	}
}

func TestEntryHasLimitedFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := (&fakeQueue{}).waiters()
		for range 10 {
			_ = w.park(newWaiter(5, time.Minute), func(*Receive) {})
		}
		many := map[string]int64{"q": 100}
		if byCommands, byLeases := len(w.expect(many, 2, 100)), len(w.expect(many, 100, 15)); byCommands != 2 || byLeases != 3 {
			t.Errorf("%d and %d long polls follow, want 2 and 3", byCommands, byLeases)
		}
	})
}
