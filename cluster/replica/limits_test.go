package replica

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestDetailsOfAQueueDoNotDependOnOtherQueues(t *testing.T) {
	const queues, reads = 2_000, 200
	l := &Leadership{polls: (&fakeQueue{}).waiters()}
	defer l.polls.close()
	for i := range queues {
		x := newWaiter(1, time.Hour)
		x.Queue = fmt.Sprint(i)
		if err := l.polls.park(x, func(*Receive) {}); err != nil {
			t.Fatal(err)
		}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range reads {
		for name, want := range map[string]uint32{"7": 1, "without-workers": 0} {
			info := &fsmpb.QueueInfo{Name: name}
			l.addLongPolls(&fsmpb.Query{}, &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queue{Queue: info}})
			if info.LongPolls == nil || *info.LongPolls != want {
				t.Fatalf("the queue is %v, want %d long polls", info, want)
			}
		}
	}
	runtime.ReadMemStats(&after)
	if bytes := (after.TotalAlloc - before.TotalAlloc) / (2 * reads); bytes > 8*queues {
		t.Errorf("a read allocates %d bytes while %d queues have long polls", bytes, queues)
	}
}

func TestWaitsAreLimited(t *testing.T) {
	all := &waits{count: limits.MaxWaits - 1}
	all.init()
	last, another := &Wait{Query: &fsmpb.Query{WaitMs: 20_000}}, &Wait{Query: &fsmpb.Query{WaitMs: 20_000}}
	if held, err := all.add(last, func() {}); !held {
		t.Fatalf("below the limit: %v", err)
	}
	if held, err := all.add(another, func() {}); held || err == nil || err.Code != errcode.TooManyWaits || err.Limit != limits.MaxWaits {
		t.Errorf("at the limit: %v, %+v", held, err)
	}
	all.remove(last)
	if held, err := all.add(another, func() {}); !held {
		t.Errorf("after the end of a wait: %v", err)
	}
	all.remove(another)
}

func TestWaitsOfOneSubjectEndInAnyOrder(t *testing.T) {
	all, query := &waits{}, &fsmpb.Query{WaitMs: 20_000}
	all.init()
	var held []*Wait
	for range 6 {
		w := &Wait{Query: query}
		if ok, err := all.add(w, func() {}); !ok {
			t.Fatal(err)
		}
		held = append(held, w)
	}
	order := []*Wait{held[1], held[5], held[3], held[0], held[4], held[2]}
	for i, w := range order {
		all.remove(w)
		left, want := all.bySubject[fsm.SubjectOf(query)], order[i+1:]
		if len(left) != len(want) || slices.ContainsFunc(want, func(w *Wait) bool { return !slices.Contains(left, w) }) {
			t.Fatalf("the wrong waits are left after %d have ended", i+1)
		}
	}
}
