package client

import (
	"context"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// orderOfJobs runs fake queues with these numbers of jobs in virtual time. It returns the index of
// the queue of each job, in the order in which they began.
func orderOfJobs(t *testing.T, o WorkerOptions, counts ...int) (order string) {
	t.Helper()
	var mu sync.Mutex
	var handlers []Handler
	queues := map[string]*fakeQueue{}
	for i, count := range counts {
		name, q := strconv.Itoa(i), &fakeQueue{slow: 5 * time.Millisecond}
		for n := range count {
			q.add(strconv.Itoa(n))
		}
		queues[name] = q
		handlers = append(handlers, Handler{Queue: name, Job: func(context.Context, Delivery) error {
			mu.Lock()
			order += name
			mu.Unlock()
			time.Sleep(300 * time.Millisecond)
			return nil
		}})
	}
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		queues[path.Base(r.URL.Path)].ServeHTTP(w, r)
	})
	c := fakeClient(t, node)
	ctx, stop := context.WithTimeout(t.Context(), 30*time.Second)
	defer stop()
	if err := c.WorkQueues(ctx, o, handlers...); err != nil {
		t.Fatal(err)
	}
	return order
}

func TestQueuesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		order := orderOfJobs(t, WorkerOptions{Concurrency: 4}, 12, 12, 0, 12, 12)
		if len(order) != 48 {
			t.Fatalf("the jobs are %s", order)
		}
		for _, queue := range "0134" {
			if !strings.ContainsRune(order[:24], queue) {
				t.Errorf("queue %c has had no turn in the first half of %s", queue, order)
			}
		}
	})
}

func TestEarlierQueueGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		order := orderOfJobs(t, WorkerOptions{InOrder: true}, 0, 8, 8)
		if order != "1111111122222222" {
			t.Errorf("the order is %s", order)
		}
	})
}
