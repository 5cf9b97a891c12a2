package client

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
)

// progressQueue is a fakeQueue that records the progress of renewals, and can reject it.
type progressQueue struct {
	*fakeQueue
	reject http.HandlerFunc // nil: accept

	reports  sync.Mutex
	progress []string
}

var progressField = regexp.MustCompile(`"Progress":"(\w*)"`)

func (q *progressQueue) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // it is in memory
	r.Body = io.NopCloser(bytes.NewReader(body))
	found := progressField.FindAllSubmatch(body, -1)
	q.reports.Lock()
	for _, field := range found {
		q.progress = append(q.progress, string(field[1]))
	}
	q.reports.Unlock()
	if q.reject != nil && found != nil {
		q.reject(w, r)
		return
	}
	q.fakeQueue.ServeHTTP(w, r)
}

// work runs each job once. It fails the test if the worker reports an error, or leaves a message.
func (q *progressQueue) work(t *testing.T, visibility time.Duration, job func(context.Context, Delivery) error) {
	c := fakeClient(t, q)
	jobs := len(q.messages)
	o := WorkerOptions{Concurrency: jobs, Limit: jobs, VisibilityTimeout: visibility, OnError: func(err error) { t.Error(err) }}
	if err := c.Work(t.Context(), "q", o, job); err != nil || len(q.left()) > 0 {
		t.Errorf("error %v; left %q", err, q.left())
	}
}

// reportOften reports 1,000 times a second for ten seconds, and then nothing for ten more.
func reportOften(ctx context.Context, d Delivery) error {
	for i := 1; i <= 10_000; i++ {
		if err := d.SetProgress(strconv.Itoa(i)); err != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	retry.Sleep(ctx, 10*time.Second)
	return context.Cause(ctx)
}

func TestProgressIsWrittenOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &progressQueue{fakeQueue: numberedQueue(1)}
		q.work(t, time.Hour, reportOften)
		if n := len(q.progress); n < 10 || n > 11 || q.did(changeVisibility) != n || q.progress[n-1] != "10000" {
			t.Errorf("%d renewals with the progress %q", q.did(changeVisibility), q.progress)
		}
	})
}

func TestRejectedProgressCostsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &progressQueue{fakeQueue: numberedQueue(5), reject: func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(70 * time.Millisecond) // so that renewals with and without progress share requests
			says(http.StatusBadRequest, `{"code":"invalid","outcome":"not_applied"}`)(w, r)
		}}
		q.slow = 70 * time.Millisecond
		if q.work(t, 4*time.Second, reportOften); len(q.progress) == 0 {
			t.Error("the worker has sent no progress")
		}
	})
}

func TestInvalidProgressIsAnError(t *testing.T) {
	var d Delivery
	if err := d.SetProgress("\xff"); err == nil || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("got %v, want an error about UTF-8", err)
	}
}

func TestLongProgressKeepsItsEnd(t *testing.T) {
	var d Delivery
	if err := d.SetProgress(strings.Repeat("€", 400) + "end"); err != nil {
		t.Fatal(err)
	}
	if got, _ := d.output.ownProgress(); got != strings.Repeat("€", 340)+"end" {
		t.Errorf("the progress is %q, want the last 1,023 bytes", got)
	}
}

func TestOutputOutsideOfWorkPanics(t *testing.T) {
	received := Delivery{ReceiptHandle: "h"}
	for instead, call := range map[string]func(){
		"DeleteWithResult": func() { received.SetResult("x") },
		"ReportProgress":   func() { _ = received.SetProgress("x") },
	} {
		func() {
			defer func() {
				if text, _ := recover().(string); !strings.Contains(text, instead) {
					t.Errorf("the panic %q does not name %s", text, instead)
				}
			}()
			call()
		}()
	}
}
