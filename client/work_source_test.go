package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestFastJobsDoNotWaitForRequests runs jobs that take a tenth of a request, one at a time and in
// order.
func TestFastJobsDoNotWaitForRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages, jobTime = 2000, time.Millisecond
		q := &fakeQueue{slow: 10 * jobTime}
		for i := range messages {
			q.add(strconv.Itoa(i))
		}
		begin, next := time.Now(), 0
		var took time.Duration
		job := func(_ context.Context, d Delivery) error {
			if d.MessageID != strconv.Itoa(next) {
				t.Errorf("message %s came in place of %d", d.MessageID, next)
			}
			time.Sleep(jobTime)
			next, took = next+1, time.Since(begin)
			return nil
		}
		err := workOn(t, q, WorkerOptions{}, job, func() { time.Sleep(time.Minute) })
		if err != nil || next != messages || len(q.left()) > 0 {
			t.Errorf("error %v, %d jobs, left %v", err, next, q.left())
		}
		if took > messages*jobTime*11/10 || len(q.actions) > messages/2 {
			t.Errorf("%d jobs of %s took %s and %d requests", messages, jobTime, took, len(q.actions))
		}
	})
}

func TestThrottleLeavesMessagesInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		for i := range 10 {
			q.add(strconv.Itoa(i))
		}
		var allowed, begun atomic.Int64
		release := make(chan struct{})
		job := func(context.Context, Delivery) error {
			begun.Add(1)
			<-release
			return nil
		}
		err := workOn(t, q, WorkerOptions{Concurrency: 4, Throttle: func() int { return int(allowed.Load()) }}, job, func() {
			for _, step := range []struct{ allowed, want int }{{0, 0}, {-1, 0}, {2, 2}, {1, 2}, {9, 4}} {
				allowed.Store(int64(step.allowed))
				time.Sleep(time.Second)
				if leased := len(q.leasedNow()); int(begun.Load()) != step.want || leased != step.want {
					t.Errorf("with %d slots, %d jobs have begun and %d are leased, want %d", step.allowed, begun.Load(), leased, step.want)
				}
			}
			close(release)
			time.Sleep(time.Second)
		})
		if err != nil || len(q.left()) > 0 {
			t.Errorf("error %v, left %v", err, q.left())
		}
	})
}

// leasedNow returns the messages that are leased.
func (q *fakeQueue) leasedNow() (ids []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range q.messages {
		if !m.deleted && m.ready.After(time.Now()) {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// received returns how many messages have been received.
func (q *fakeQueue) received() (n int) {
	for _, m := range q.left() {
		if !strings.HasSuffix(m, ":0") {
			n++
		}
	}
	return n
}

// TestSlowJobsLeaveMessagesToOthers runs short jobs until one takes long.
func TestSlowJobsLeaveMessagesToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 500 {
			q.add(strconv.Itoa(i))
		}
		var once sync.Once
		job := func(_ context.Context, d Delivery) error {
			time.Sleep(time.Millisecond)
			if d.MessageID == "100" {
				once.Do(func() { time.Sleep(time.Minute) })
			}
			return nil
		}
		err := workOn(t, q, WorkerOptions{}, job, func() {
			time.Sleep(500 * time.Millisecond)
			if q.received() < 10 {
				t.Error("the worker received no messages for the next jobs")
			}
			time.Sleep(2 * time.Second)
			if leased := q.leasedNow(); len(leased) != 1 {
				t.Errorf("messages %v are leased during a long job, want one", leased)
			}
			time.Sleep(2 * time.Minute)
		})
		if err != nil || len(q.left()) > 0 {
			t.Errorf("error %v, left %v", err, q.left())
		}
	})
}

func TestLongJobsAreReceivedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		for i := range 20 {
			q.add(strconv.Itoa(i))
		}
		job := func(context.Context, Delivery) error { time.Sleep(10 * time.Second); return nil }
		err := workOn(t, q, WorkerOptions{Concurrency: 3}, job, func() {
			for range 5 {
				time.Sleep(5 * time.Second)
				if n := q.received(); n > 3 {
					t.Errorf("3 jobs are running, and %d messages are received", n)
				}
				time.Sleep(5 * time.Second)
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestStoppedWorkerStartsNoJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 500 {
			q.add(strconv.Itoa(i))
		}
		stop := time.Now().Add(100*time.Millisecond + 1)
		job := func(context.Context, Delivery) error {
			if time.Since(stop) > time.Millisecond {
				t.Error("a job started after the stop")
			}
			time.Sleep(time.Millisecond)
			return nil
		}
		err := workOn(t, q, WorkerOptions{}, job, func() {
			time.Sleep(time.Until(stop))
			if n := q.received(); n < 10 {
				t.Errorf("%d messages are received, want some for the next jobs", n)
			}
		})
		if leased := q.leasedNow(); err != nil || len(leased) > 0 {
			t.Errorf("error %v, messages %v are still leased", err, leased)
		}
	})
}

func TestLimitCountsOnlyMessagesOfJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 100 {
			q.add(strconv.Itoa(i))
		}
		jobs := 0
		job := func(context.Context, Delivery) error {
			if jobs++; jobs > 10 {
				time.Sleep(2 * time.Second) // longer than messages wait
			}
			return nil
		}
		err := workOn(t, q, WorkerOptions{Limit: 50}, job, func() { time.Sleep(time.Hour) })
		if err != nil || jobs != 50 || len(q.left()) != 50 {
			t.Errorf("error %v, %d jobs, %d messages left", err, jobs, len(q.left()))
		}
	})
}

// TestEmptyQueueEndsWorkAfterAllJobs receives no message while others wait for their jobs.
func TestEmptyQueueEndsWorkAfterAllJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 20 {
			q.add(strconv.Itoa(i))
		}
		job := func(context.Context, Delivery) error { time.Sleep(5 * time.Millisecond); return nil }
		err := workOn(t, q, WorkerOptions{Limit: 50}, job, func() { time.Sleep(time.Minute) })
		if err != nil || len(q.left()) > 0 {
			t.Errorf("error %v, left %v", err, q.left())
		}
	})
}

// TestJobsOfAFIFOQueueKeepTheirOrder has many messages in each group. Some jobs fail or take long.
func TestJobsOfAFIFOQueueKeepTheirOrder(t *testing.T) {
	const groups, each = 5, 40
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond, fifo: true}
		for i := range groups * each {
			q.messages = append(q.messages, &fakeMessage{id: strconv.Itoa(i), group: strconv.Itoa(i % groups), ready: time.Now()})
		}
		var mu sync.Mutex
		next, running := map[string]int{}, map[string]bool{}
		job := func(_ context.Context, d Delivery) error {
			mu.Lock()
			number := next[d.Group()]
			if d.MessageID != strconv.Itoa(number*groups+int(d.Group()[0]-'0')) || running[d.Group()] {
				t.Errorf("message %s of group %s came in place of number %d; another job is running: %t", d.MessageID, d.Group(), number, running[d.Group()])
			}
			running[d.Group()] = true
			mu.Unlock()
			time.Sleep(time.Millisecond)
			if number == 7 {
				time.Sleep(3 * time.Second) // longer than messages wait
			}
			mu.Lock()
			defer mu.Unlock()
			running[d.Group()] = false
			if number%10 == 3 && d.ReceiveCount() < 3 {
				return errors.New("broken")
			}
			next[d.Group()]++
			return nil
		}
		err := workOn(t, q, WorkerOptions{Concurrency: 8}, job, func() { time.Sleep(10 * time.Minute) })
		if err != nil || len(q.left()) > 0 {
			t.Errorf("error %v, left %v", err, q.left())
		}
	})
}
