package client

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

func fakeClient(t *testing.T, q http.Handler) *Client {
	c, err := New(Config{URLs: []string{"http://fake:1"}, APIKey: "key", Transport: handlerTransport{q}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		synctest.Wait() // a stream stays open until its last heartbeat has a result
		c.Close()
	})
	return c
}

func numberedQueue(messages int) *fakeQueue {
	q := &fakeQueue{slow: time.Millisecond}
	for i := range messages {
		q.add(strconv.Itoa(i))
	}
	return q
}

func TestBrokenJobFailsOnlyItsAttempt(t *testing.T) {
	for reason, fail := range map[string]func() error{
		"panic: broken":           func() error { panic("broken") },
		"runtime.Goexit":          func() error { runtime.Goexit(); return nil },
		"nil pointer dereference": func() error { return (*fs.PathError)(nil) },
	} {
		synctest.Test(t, func(t *testing.T) {
			q := numberedQueue(3)
			job := func(_ context.Context, d Delivery) error {
				if d.MessageID == "1" && d.ReceiveCount() == 1 {
					return fail()
				}
				return nil
			}
			err := workOn(t, q, WorkerOptions{}, job, func() { time.Sleep(5 * time.Second) })
			if failures := q.messages[1].errors; err != nil || len(q.left()) > 0 || len(failures) != 1 || !strings.Contains(failures[0], reason) {
				t.Errorf("error %v, left %v, failures %q, want %q", err, q.left(), failures, reason)
			}
		})
	}
}

// An errgroup ends its context with the error of another call.
func TestWorkStopsForAnyCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { stop(&Error{Status: http.StatusServiceUnavailable}) })
		o := WorkerOptions{OnError: func(err error) { t.Fatal("the worker goes on after:", err) }}
		if err := fakeClient(t, &fakeQueue{}).Work(ctx, "q", o, succeed); err != nil {
			t.Error(err)
		}
	})
}

func TestNoJobBeginsAfterTheJobThatStopsTheWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := numberedQueue(100)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		err := fakeClient(t, q).Work(ctx, "q", WorkerOptions{}, func(_ context.Context, d Delivery) error {
			if ctx.Err() != nil {
				t.Errorf("job %s began after the stop", d.MessageID)
			}
			if d.MessageID == "50" {
				time.Sleep(10 * time.Millisecond) // until no receive is under way
				stop()
			}
			return nil
		})
		if leased := q.leasedNow(); err != nil || len(leased) > 0 {
			t.Errorf("error %v, messages %v are still leased", err, leased)
		}
	})
}

func TestLimitedWorkerOutlastsASlowJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := numberedQueue(20)
		job := func(_ context.Context, d Delivery) error {
			if time.Sleep(time.Millisecond); d.MessageID == "10" {
				time.Sleep(2 * time.Second)
			}
			return nil
		}
		if err := fakeClient(t, q).Work(t.Context(), "q", WorkerOptions{Limit: 1000}, job); err != nil || len(q.left()) > 0 {
			t.Errorf("error %v, left %v", err, q.left())
		}
	})
}

func TestSlowOnErrorDoesNotProlongAJobWithoutALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := numberedQueue(1)
		q.fail = func(action string) (int, string) {
			if action == changeVisibility {
				return http.StatusNotFound, `{"code":"receipt_superseded","detail":"No.","request_id":"1"}`
			}
			return 0, ""
		}
		o := WorkerOptions{Limit: 1, OnError: func(error) { time.Sleep(time.Minute) }}
		err := fakeClient(t, q).Work(t.Context(), "q", o, func(ctx context.Context, _ Delivery) error {
			if retry.Sleep(ctx, DefaultVisibility) {
				t.Error("the job was not told")
			}
			return ctx.Err()
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestLongJobDoesNotKeepOtherMessagesInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var finished atomic.Pointer[weak.Pointer[jobOutput]]
		job := func(_ context.Context, d Delivery) error {
			if d.MessageID == "0" {
				time.Sleep(5 * time.Second)
			} else {
				finished.Store(new(weak.Make(d.output)))
			}
			return nil
		}
		err := workOn(t, numberedQueue(2), WorkerOptions{Concurrency: 2}, job, func() {
			time.Sleep(time.Second)
			if runtime.GC(); finished.Load().Value() != nil {
				t.Error("the finished job is still in memory")
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestTimeLimitEndsAJobThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, hang := numberedQueue(2), make(chan struct{})
		defer close(hang)
		job := func(ctx context.Context, d Delivery) error {
			if d.MessageID == "0" {
				if <-hang; !errors.Is(context.Cause(ctx), ErrTimeLimit) {
					t.Errorf("the cause is %v", context.Cause(ctx))
				}
			}
			return nil
		}
		began := time.Now()
		err := fakeClient(t, q).Work(t.Context(), "q", WorkerOptions{Limit: 2, TimeLimit: time.Minute}, job)
		want := []string{fmt.Sprintf("%v, and has not returned", ErrTimeLimit)}
		if took := time.Since(began).Truncate(time.Second); err != nil || took != time.Minute+worker.LimitHangTime || !slices.Equal(q.messages[0].errors, want) {
			t.Errorf("error %v after %s, failures %q", err, took, q.messages[0].errors)
		}
		if !q.messages[1].deleted {
			t.Error("the next job has not got the slot")
		}
	})
}
