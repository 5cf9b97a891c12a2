package client

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/retry"
	"github.com/fastqueue/fastqueue/client/internal/stream"
	"github.com/fastqueue/fastqueue/client/internal/worker"
)

// handlerTransport answers requests without a network, so that virtual time passes while they wait.
type handlerTransport struct{ http.Handler }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if q, _ := h.Handler.(*fakeQueue); r.URL.Path == "/v1/stream" && (q == nil || !q.isRevoked.Load()) {
		return openFakeStream(h.Handler, r)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// fakeMessage is ready from a time on; a handle is good for the last lease only.
type fakeMessage struct {
	id      string
	group   string
	ready   time.Time
	count   int
	handle  string
	worker  string
	errors  []string // of its returns
	deleted bool
}

// fakeQueue is a queue in virtual time behind the message Actions.
type fakeQueue struct {
	mu       sync.Mutex
	messages []*fakeMessage
	actions  []string // in their order, "ReceiveMessage+2" with two deletes
	sent     []string // follow-up messages, as "queue: body"
	fifo     bool
	fail     func(action string) (status int, body string)
	slow     time.Duration // of each request

	isRevoked atomic.Bool // it has answered 401, and opens no more streams
}

func (q *fakeQueue) add(ids ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, id := range ids {
		q.messages = append(q.messages, &fakeMessage{id: id, ready: time.Now()})
	}
}

// left returns the messages that were not deleted, with how often they were received.
func (q *fakeQueue) left() (left []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range q.messages {
		if !m.deleted {
			left = append(left, fmt.Sprintf("%s:%d", m.id, m.count))
		}
	}
	return left
}

func (q *fakeQueue) readyNow() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, m := range q.messages {
		if !m.deleted && !m.ready.After(time.Now()) {
			n++
		}
	}
	return n
}

func (q *fakeQueue) did(action string) (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, a := range q.actions {
		if a == action {
			n++
		}
	}
	return n
}

func (q *fakeQueue) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if q.isRevoked.Load() {
		says(http.StatusUnauthorized, `{"code":"unauthenticated","outcome":"not_applied"}`)(w, r)
		return
	}
	if r.Method == http.MethodGet {
		fmt.Fprintf(w, `{"name":"q","ready":%d,"leased":%d}`, q.readyNow(), len(q.leasedNow()))
		return
	}
	var in message
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &in)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	name := in.Action
	if n := len(in.DeleteReceiptHandles) + len(in.Entries); n > 0 {
		name += "+" + strconv.Itoa(n)
	}
	q.mu.Lock()
	q.actions = append(q.actions, name)
	status, text := 0, ""
	if q.fail != nil {
		status, text = q.fail(in.Action)
	}
	q.mu.Unlock()
	if status != 0 {
		q.isRevoked.Store(status == http.StatusUnauthorized)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, text) // the recorder does not fail
		return
	}
	time.Sleep(q.slow)
	answer, status := q.act(r.Context(), &in)
	b, err := json.Marshal(answer)
	if err != nil {
		panic(err)
	}
	w.WriteHeader(status)
	_, _ = w.Write(b) // the recorder does not fail
}

func (q *fakeQueue) act(ctx context.Context, in *message) (any, int) {
	single := messageEntry{ReceiptHandle: in.ReceiptHandle, VisibilityTimeout: in.VisibilityTimeout, messageReturn: in.messageReturn}
	switch in.Action {
	case "ReceiveMessage":
		return q.receive(ctx, in), http.StatusOK
	case deleteMessage, changeVisibility, returnMessage:
		if !q.change(in.Action, &single) {
			return stream.Problem{Code: CodeReceiptSuperseded, Outcome: string(NotApplied)}, http.StatusNotFound
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		for _, e := range in.Send {
			q.sent = append(q.sent, e.Queue+": "+e.MessageBody)
		}
		return map[string]string{"message": "ok"}, http.StatusOK
	case deleteMessage + "Batch", changeVisibility + "Batch", returnMessage + "Batch":
		out := map[string][]map[string]string{}
		for _, e := range in.Entries {
			list := "Failed"
			if q.change(strings.TrimSuffix(in.Action, "Batch"), &e) {
				list = "Successful"
			}
			out[list] = append(out[list], map[string]string{"Id": e.ID, "Code": CodeReceiptSuperseded})
		}
		return out, http.StatusOK
	}
	panic("unexpected action " + in.Action)
}

// change deletes a message, changes its lease or returns it.
func (q *fakeQueue) change(action string, e *messageEntry) bool {
	if action == deleteMessage {
		return q.delete(e.ReceiptHandle)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	m := q.leased(e.ReceiptHandle)
	if m == nil {
		return false
	}
	switch {
	case action == changeVisibility:
		m.ready = time.Now().Add(time.Duration(*e.VisibilityTimeout) * time.Second)
		return true
	case e.DelaySeconds != nil:
		m.ready = time.Now().Add(time.Duration(*e.DelaySeconds) * time.Second)
	case e.Error != "": // the settings of a new queue
		m.ready = time.Now().Add(time.Second << (m.count - 1))
	default:
		m.ready = time.Now()
	}
	m.errors = append(m.errors, e.Error)
	return true
}

func (q *fakeQueue) leased(handle string) *fakeMessage {
	i := slices.IndexFunc(q.messages, func(m *fakeMessage) bool { return m.handle == handle && !m.deleted })
	if i < 0 {
		return nil
	}
	return q.messages[i]
}

func (q *fakeQueue) delete(handle string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	m := q.leased(handle)
	if m == nil {
		return false
	}
	m.deleted = true
	return true
}

// receive waits in steps of virtual time.
func (q *fakeQueue) receive(ctx context.Context, in *message) any {
	var out struct {
		Time          int64          `json:"Time"` // when the leases began
		Messages      []Delivery     `json:"Messages"`
		DeleteResults []deleteResult `json:"DeleteResults"`
	}
	for _, h := range in.DeleteReceiptHandles {
		out.DeleteResults = append(out.DeleteResults, deleteResult{ReceiptHandle: h, Deleted: q.delete(h), Code: CodeMessageNotFound})
	}
	for end := time.Now().Add(time.Duration(in.WaitTimeSeconds) * time.Second); ; {
		q.mu.Lock()
		blocked := q.blocked()
		out.Time = time.Now().UnixMilli()
		for _, m := range q.messages {
			if m.deleted || m.ready.After(time.Now()) || len(out.Messages) == in.MaxNumberOfMessages || blocked[m.group] {
				continue
			}
			blocked[m.group] = q.fifo
			m.count++
			m.worker = in.Worker
			m.handle = fmt.Sprintf("%s/%d", m.id, m.count)
			m.ready = time.Now().Add(time.Duration(*in.VisibilityTimeout) * time.Second)
			out.Messages = append(out.Messages, Delivery{MessageID: m.id, ReceiptHandle: m.handle,
				SystemAttributes: map[string]string{"ApproximateReceiveCount": strconv.Itoa(m.count), "MessageGroupId": m.group}})
		}
		q.mu.Unlock()
		if len(out.Messages) > 0 || !time.Now().Before(end) || !retry.Sleep(ctx, 10*time.Millisecond) {
			return out
		}
	}
}

// blocked returns the groups of a FIFO queue that have leased or delayed messages.
func (q *fakeQueue) blocked() map[string]bool {
	groups := map[string]bool{}
	for _, m := range q.messages {
		if q.fifo && !m.deleted && m.ready.After(time.Now()) {
			groups[m.group] = true
		}
	}
	return groups
}

// workOn runs a worker on a fake queue in virtual time until the check returns, then stops it.
func workOn(t *testing.T, q *fakeQueue, o WorkerOptions, job func(context.Context, Delivery) error, check func()) error {
	t.Helper()
	c := fakeClient(t, q)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	result := make(chan error, 1)
	go func() { result <- c.Work(ctx, "q", o, job) }()
	check()
	stop()
	return <-result
}

func succeed(context.Context, Delivery) error { return nil }

func TestFinishedMessageIsDeletedDuringAReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a")
		job := func(context.Context, Delivery) error { time.Sleep(time.Second); return nil }
		err := workOn(t, q, WorkerOptions{Concurrency: 2}, job, func() {
			time.Sleep(2 * time.Second)
			if left := q.left(); len(left) != 0 {
				t.Errorf("%v is not deleted while a receive waits", left)
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestLeaseOfALongJobIsExtended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a")
		var runs atomic.Int64
		job := func(ctx context.Context, _ Delivery) error {
			runs.Add(1)
			time.Sleep(5 * time.Minute)
			return context.Cause(ctx)
		}
		err := workOn(t, q, WorkerOptions{Concurrency: 2, VisibilityTimeout: 20 * time.Second}, job, func() { time.Sleep(6 * time.Minute) })
		if err != nil || runs.Load() != 1 || len(q.left()) != 0 {
			t.Errorf("error %v, %d runs, left %v", err, runs.Load(), q.left())
		}
		if n := q.did("ChangeMessageVisibility"); n < 28 || n > 30 { // every 10 s for 5 minutes
			t.Errorf("the lease was extended %d times, want about 29", n)
		}
	})
}

func TestLostLeaseEndsTheJob(t *testing.T) {
	answers := map[string]func(string) (int, string){
		"somebody else has it": func(string) (int, string) {
			return 404, `{"code":"receipt_superseded","outcome":"not_applied"}`
		},
		"no answers": func(string) (int, string) { return 503, `{"code":"no_leader","outcome":"not_applied"}` },
	}
	for name, answer := range answers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := &fakeQueue{}
				q.add("a")
				q.fail = func(action string) (int, string) {
					if action == "ChangeMessageVisibility" {
						return answer(action)
					}
					return 0, ""
				}
				started := time.Now()
				var cause error
				var ended time.Duration
				job := func(ctx context.Context, _ Delivery) error {
					if cause == nil {
						<-ctx.Done()
						cause, ended = context.Cause(ctx), time.Since(started)
					}
					return cause
				}
				err := workOn(t, q, WorkerOptions{VisibilityTimeout: 20 * time.Second, Limit: 1}, job, func() { time.Sleep(time.Minute) })
				if err != nil || !errors.Is(cause, ErrLeaseLost) || ended > 20*time.Second {
					t.Errorf("error %v; the job's context ended after %s with %v", err, ended, cause)
				}
				if left := q.left(); len(left) != 1 {
					t.Errorf("left %v: a message whose job failed was deleted", left)
				}
			})
		})
	}
}

func TestFailedJobsAreReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a")
		start := time.Now()
		var runs []time.Duration
		var told atomic.Int64
		job := func(_ context.Context, d Delivery) error {
			if runs = append(runs, time.Since(start).Truncate(time.Second)); d.ReceiveCount() < 4 {
				return errors.New("not yet")
			}
			return nil
		}
		o := WorkerOptions{OnError: func(error) { told.Add(1) }}
		err := workOn(t, q, o, job, func() { time.Sleep(time.Minute) })
		if want := []time.Duration{0, time.Second, 3 * time.Second, 7 * time.Second}; err != nil || !slices.Equal(runs, want) {
			t.Errorf("error %v, runs at %v, want %v", err, runs, want)
		}
		if told.Load() != 3 || len(q.left()) != 0 {
			t.Errorf("OnError was called %d times, want 3; left %v", told.Load(), q.left())
		}
		if m := q.messages[0]; !slices.Equal(m.errors, []string{"not yet", "not yet", "not yet"}) || m.worker != workerName() {
			t.Errorf("the worker %q returned the message with %q", m.worker, m.errors)
		}
	})
}

// TestReturnIsRepeated stops the cluster while a job fails. The reason must not be lost.
func TestReturnIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a")
		back := time.Now().Add(20 * time.Second)
		q.fail = func(action string) (int, string) {
			if strings.HasPrefix(action, returnMessage) && time.Now().Before(back) {
				return 503, `{"code":"no_leader","outcome":"not_applied"}`
			}
			return 0, ""
		}
		job := func(context.Context, Delivery) error { return errors.New("broken") }
		err := workOn(t, q, WorkerOptions{}, job, func() { time.Sleep(25 * time.Second) })
		if m := q.messages[0]; err != nil || !slices.Contains(m.errors, "broken") || m.ready.Before(back) {
			t.Errorf("error %v; the message was returned with %q", err, m.errors)
		}
	})
}

func TestConcurrentReturnsShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 100 {
			q.add(strconv.Itoa(i))
		}
		job := func(context.Context, Delivery) error { time.Sleep(time.Second); return GiveUp(errors.New("broken")) }
		err := workOn(t, q, WorkerOptions{Concurrency: 100}, job, func() { time.Sleep(1500 * time.Millisecond) })
		requests := slices.DeleteFunc(q.actions, func(action string) bool { return !strings.HasPrefix(action, returnMessage) })
		if err != nil || len(requests) > 10 {
			t.Errorf("error %v, requests %v", err, requests)
		}
		for _, m := range q.messages {
			if !slices.Equal(m.errors, []string{"broken"}) {
				t.Errorf("message %s was returned with %q", m.id, m.errors)
			}
		}
	})
}

func TestJobsDecideAboutTheirMessages(t *testing.T) {
	broken := errors.New("broken")
	tests := []struct {
		name string
		err  error
		want ReturnOptions
	}{
		{"failure", broken, ReturnOptions{Error: "broken"}},
		{"retry later", RetryAfter(time.Minute, broken), ReturnOptions{Error: "broken", Delay: new(time.Minute)}},
		{"not now", RetryAfter(time.Minute, nil), ReturnOptions{Delay: new(time.Minute)}},
		{"hopeless", GiveUp(broken), ReturnOptions{Error: "broken", Dead: true}},
		{"hopeless without a reason", GiveUp(nil), ReturnOptions{Error: "the job gave up", Dead: true}},
		{"with more text", fmt.Errorf("order 7: %w", GiveUp(broken)), ReturnOptions{Error: "order 7: broken", Dead: true}},
		{"no text", errors.New(""), ReturnOptions{Error: "unknown error"}},
		{"not UTF-8", errors.New("a\xffb"), ReturnOptions{Error: "a\uFFFDb"}},
		{"long", errors.New("a" + strings.Repeat("é", MaxErrorBytes)), ReturnOptions{Error: "a" + strings.Repeat("é", MaxErrorBytes/2-1)}},
	}
	for _, test := range tests {
		if got := returnAfter(test.err); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
	if !errors.Is(GiveUp(broken), broken) || !errors.Is(RetryAfter(0, broken), broken) {
		t.Error("the job's error is hidden")
	}
}

func TestStoppedWorkerFinishesItsJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("short", "long", "never begun")
		job := func(ctx context.Context, d Delivery) error {
			if d.MessageID == "short" {
				time.Sleep(10 * time.Second)
				return context.Cause(ctx)
			}
			<-ctx.Done()
			return context.Cause(ctx)
		}
		var stopped time.Time
		err := workOn(t, q, WorkerOptions{Concurrency: 2, DrainTime: 15 * time.Second}, job, func() {
			time.Sleep(time.Second)
			stopped = time.Now()
		})
		if took := time.Since(stopped).Truncate(time.Second); err != nil || took != 15*time.Second {
			t.Errorf("ended with %v after %s, want after DrainTime", err, took)
		}
		if want := []string{"long:1", "never begun:0"}; !slices.Equal(q.left(), want) {
			t.Errorf("left %v, want %v", q.left(), want)
		}
		for _, m := range q.messages {
			if !m.deleted && (m.ready.After(time.Now()) || strings.Join(m.errors, "") != "") {
				t.Errorf("%s is not ready at once, or it failed with %q", m.id, m.errors)
			}
		}
	})
}

func TestWorkEndsOnlyAfterPermanentErrors(t *testing.T) {
	tests := []struct {
		status int
		body   string
		ends   bool
	}{
		{503, `{"code":"no_leader","outcome":"not_applied"}`, false},
		{503, `{"code":"timeout","outcome":"unknown"}`, false},
		{429, `{"code":"busy","outcome":"not_applied"}`, false},
		{409, `{"code":"limit_reached","outcome":"not_applied"}`, false},
		{500, `{"code":"internal","detail":"No.","request_id":"1"}`, false},
		{404, `{"code":"queue_not_found","detail":"No.","request_id":"1"}`, true},
		{401, `{"code":"unauthenticated","detail":"No.","request_id":"1"}`, true},
		{403, `{"code":"forbidden","detail":"No.","request_id":"1"}`, true},
	}
	for _, test := range tests {
		t.Run(fmt.Sprint(test.status, test.body), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := &fakeQueue{}
				q.add("a", "b")
				failures := 0
				q.fail = func(action string) (int, string) { // the request after the first receive
					if failures++; failures == 2 || test.ends && failures > 2 {
						return test.status, test.body
					}
					return 0, ""
				}
				err := workOn(t, q, WorkerOptions{}, succeed, func() { time.Sleep(time.Minute) })
				e, ok := errors.AsType[*Error](err)
				if test.ends != (err != nil) || test.ends && (!ok || e.Status != test.status) {
					t.Errorf("Work returned %v, want an error: %t", err, test.ends)
				}
				if !test.ends && len(q.left()) != 0 {
					t.Errorf("left %v: a delete that failed was not repeated", q.left())
				}
			})
		})
	}
}

func TestLimitEndsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("a", "b", "c", "d")
		c := fakeClient(t, q)
		var runs atomic.Int64
		count := func(context.Context, Delivery) error { runs.Add(1); return nil }
		if err := c.Work(t.Context(), "q", WorkerOptions{Limit: 3, Concurrency: 2}, count); err != nil || runs.Load() != 3 {
			t.Errorf("error %v after %d messages, want 3", err, runs.Load())
		}
		if err := c.Work(t.Context(), "q", WorkerOptions{Limit: 3}, count); err != nil || runs.Load() != 4 || len(q.left()) != 0 {
			t.Errorf("error %v after %d messages, left %v, want all 4 and an end", err, runs.Load(), q.left())
		}
	})
}

func TestLimitedWorkerWaitsOnlyForAWhile(t *testing.T) {
	for name, test := range map[string]struct {
		wait, want time.Duration
		isLeased   bool
	}{
		"an empty queue":            {},
		"with a wait":               {wait: 5 * time.Second, want: 5 * time.Second},
		"the job of another worker": {isLeased: true, want: 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			q, began := &fakeQueue{}, time.Now()
			if test.isLeased {
				q.messages = []*fakeMessage{{id: "a", ready: began.Add(time.Hour)}}
			}
			err := fakeClient(t, q).Work(t.Context(), "q", WorkerOptions{Limit: 1, Wait: test.wait}, succeed)
			if took := time.Since(began).Truncate(time.Second); err != nil || took != test.want {
				t.Errorf("%s: error %v after %s, want %s", name, err, took, test.want)
			}
		})
	}
}

// After a lost response, the retry of a delete finds no message. The worker has nothing left to do.
func TestWorkerAcceptsThatAMessageHasLeft(t *testing.T) {
	for outcome, wantErrors := range map[Outcome]int{Unknown: 0, NotApplied: 1} {
		reported := 0
		w := &consumer{Worker: &worker.Worker{}, o: WorkerOptions{OnError: func(error) { reported++ }}}
		err := w.retry("delete", false, func() error {
			return &Error{Status: http.StatusNotFound, Code: CodeMessageNotFound, Outcome: outcome}
		})
		if reported != wantErrors || (err == nil) != (wantErrors == 0) {
			t.Errorf("outcome %s: %d errors reported and %v returned, want %d", outcome, reported, err, wantErrors)
		}
	}
}
