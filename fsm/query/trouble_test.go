package query

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestSearchesShareABudgetAndTakeTurns(t *testing.T) {
	const queues = 100
	var searches []search
	for i := range queues {
		searches = append(searches, search{&fsmpb.QueueInfo{Name: fmt.Sprint(i)}, &atomic.Pointer[published.Finding]{}})
	}
	searched, now := map[string]int{}, time.Unix(1_000, 0)
	for request := range queues / 2 {
		examined, results := 0, 0
		now = now.Add(15 * time.Second)
		for q, found := range runSearches(searches, now, func(q *fsmpb.QueueInfo, found *published.Finding) {
			searched[q.Name]++
			examined += limits.MaxPeekExamined
			found.Examined, found.IsFailing = limits.MaxPeekExamined, true
		}) {
			if results++; found.IsFailing != (searched[q.Name] > 0) {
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
