package fsm

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestSearchesShareABudgetAndTakeTurns(t *testing.T) {
	const queues = 100
	var searches []search
	for i := range queues {
		searches = append(searches, search{&fsmpb.QueueInfo{Name: fmt.Sprint(i)}, &atomic.Pointer[finding]{}})
	}
	searched, now := map[string]int{}, time.Unix(1_000, 0)
	for request := range queues / 2 {
		examined, results := 0, 0
		now = now.Add(15 * time.Second)
		for q, found := range runSearches(searches, now, func(q *fsmpb.QueueInfo, found *finding) {
			searched[q.Name]++
			examined += MaxPeekExamined
			found.examined, found.isFailing = MaxPeekExamined, true
		}) {
			if results++; found.isFailing != (searched[q.Name] > 0) {
				t.Fatalf("request %d: queue %s was searched %d times, and has the finding %+v", request, q.Name, searched[q.Name], found)
			}
		}
		if examined > searchBudget || results != queues {
			t.Fatalf("request %d reads %d jobs for %d results", request, examined, results)
		}
	}
	if len(searched) != queues {
		t.Errorf("only %d of %d queues have had their turn", len(searched), queues)
	}
}

func TestBacklogIsSearchedAgainOnlyAfterAnotherFailure(t *testing.T) {
	w := newWatched(t)
	jobs := w.start(3)
	w.fail(jobs, 0)
	w.fail(w.take(3), 60)
	w.apply(send("q", 1))
	for _, r := range jobs {
		w.finish(&fsmpb.Receipt{Number: r.Number})
	}
	w.expect("after the failing jobs are deleted", 0, false)
	first := w.fsm.shared.queue("q").failing.Load()
	w.wait(time.Minute)
	if w.expect("a minute later", 0, false); first == nil || w.fsm.shared.queue("q").failing.Load() != first {
		t.Error("the queue was not searched exactly once")
	}
	w.fail(w.take(1), 0)
	w.fail(w.take(1), 60)
	w.expect("after another retry has failed", 0, true)
}
