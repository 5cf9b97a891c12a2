//go:build long

package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestResultsAndSets(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"result": resultIsStored, "largest": largestResultIsStored, "unfit": unfitResultRunsOnce, "progress": progressIsShown,
		"receive": receivedMessageHasOutput, "ends": waitTellsEndsApart, "rejected": waitIsRejected, "key": waitForKey, "typed": typedJobs,
		"set": setSendsItsMessage, "sealed": sealedSetMakesTheJobDead, "delete": setsAreDeleted, "missing": missingResult,
	})
}

func (s *scene) keep(body string) client.Ref {
	return s.send(client.Message{Body: body, Keep: time.Hour})
}

func resultIsStored(s *scene) {
	s.work(func(_ context.Context, d client.Delivery) error {
		if d.Body == "parent" {
			d.Send(s.q, client.Message{Body: "child", Key: "child", Keep: time.Hour})
		}
		d.SetResult("replaced")
		d.SetResult("<" + d.Body + ">\n")
		return nil
	})
	s.isDone(s.keep("plain"), "<plain>\n")
	s.isDone(s.keep("parent"), "<parent>\n")
	until(s.T, "the follow-up job is done", func() bool {
		var results []string
		for job, err := range s.Peek(s.ctx, s.q, client.Filter{State: client.Finished}) {
			s.must(nil, err)
			results = append(results, job.Result)
		}
		return slices.Contains(results, "<child>\n")
	})
}

// JSON needs six bytes for each of its bytes.
func largestResultIsStored(s *scene) {
	largest := strings.Repeat("\x01", client.MaxResultBytes)
	s.work(func(_ context.Context, d client.Delivery) error { d.SetResult(largest); return nil })
	s.isDone(s.keep("x"), largest)
}

func unfitResultRunsOnce(s *scene) {
	var runs atomic.Int64
	results := map[string]string{"too large": strings.Repeat("x", client.MaxResultBytes+1), "UTF-8": "\xff"}
	s.work(func(_ context.Context, d client.Delivery) error {
		runs.Add(1)
		d.SetResult(results[d.Body])
		return nil
	})
	for reason := range results {
		s.send(client.Message{Body: reason})
		s.isDead(s.keep(reason), 1, reason)
	}
	until(s.T, "only the kept jobs are left", func() bool { return checked(s.Queue(s.ctx, s.q)).MessageCount == 2 })
	if runs.Load() != 4 {
		s.Errorf("4 jobs have run %d times", runs.Load())
	}
}

func progressIsShown(s *scene) {
	seen, see := context.WithCancel(s.ctx)
	defer see()
	s.work(func(_ context.Context, d client.Delivery) error {
		err := d.SetProgress("3 of 4")
		<-seen.Done()
		return err
	})
	job, err := s.Wait(s.ctx, s.q, s.keep("x"), client.WaitOptions{OnProgress: func(job client.Peeked) {
		if job.Progress == "3 of 4" {
			see()
		}
	}})
	if err != nil || job.State != client.Done {
		s.Errorf("got %+v, %v", job, err)
	}
}

func receivedMessageHasOutput(s *scene) {
	m := s.keep("x")
	got, err := s.Receive(s.ctx, s.q, client.ReceiveOptions{SystemAttributes: true})
	if err != nil || len(got) != 1 || !got[0].IsKept() {
		s.Fatalf("got %+v, %v", got, err)
	}
	handle := got[0].ReceiptHandle
	s.must(nil, s.ReportProgress(s.ctx, s.q, handle, time.Hour, "half"))
	s.must(nil, s.ChangeVisibility(s.ctx, s.q, handle, time.Hour))
	s.fails(client.CodeInvalid, s.DeleteWithResult(s.ctx, s.q, handle, strings.Repeat("x", client.MaxResultBytes+1)))
	if job, err := s.PeekOne(s.ctx, s.q, m); err != nil || job.Progress != "half" || job.HasEnded() {
		s.Errorf("got %+v, %v", job, err)
	}
	s.must(nil, s.DeleteWithResult(s.ctx, s.q, handle, "42"))
	s.isDone(m, "42")
}

func waitTellsEndsApart(s *scene) {
	cancelled := s.keep("x")
	s.must(nil, s.Cancel(s.ctx, s.q, cancelled))
	job := s.wait(cancelled)
	if e, ok := errors.AsType[*client.NotDoneError](job.Err()); !ok || e.State != client.Cancelled {
		s.Errorf("got %v", job.Err())
	}
	s.work(func(_ context.Context, d client.Delivery) error {
		return client.RetryAfter(0, fmt.Errorf("attempt %d", d.ReceiveCount()))
	})
	s.isDead(s.keep("x"), 2, "is dead: attempt 2")
}

func waitIsRejected(s *scene) {
	wait := func(queue string, m client.Ref) error { return errorOf(s.Wait(s.ctx, queue, m, client.WaitOptions{})) }
	notKept := s.send(client.Message{Body: "x"})
	if err := wait(s.q, notKept); err == nil || !strings.Contains(err.Error(), "not kept") {
		s.Errorf("a job that is not kept: %v", err)
	}
	s.fails(client.CodeMessageNotFound, wait(s.q, client.ByID("00000000-0000-0000-0000-000000999999")))
	s.fails(client.CodeMessageNotFound, wait(s.q, client.ByKey("free")))
	s.fails(client.CodeQueueNotFound, wait("missing", notKept))
	s.fails(client.CodeInvalid, errorOf(s.WaitForKey(s.ctx, s.q, notKept)))
	if err := wait(s.q, client.ByReceipt("h")); err == nil || !strings.Contains(err.Error(), "ByID or ByKey") {
		s.Errorf("a receipt: %v", err)
	}
}

func waitForKey(s *scene) {
	found := make(chan string, 1)
	go func() {
		job, err := s.WaitForKey(s.ctx, s.q, client.ByKey("k"))
		found <- fmt.Sprint(job.Body, " ", err)
	}()
	short, cancel := context.WithTimeout(s.ctx, 1200*time.Millisecond) // the node has responded once
	defer cancel()
	if _, err := s.WaitForKey(short, s.q, client.ByKey("k")); err != context.DeadlineExceeded {
		s.Errorf("before the send: %v", err)
	}
	s.send(client.Message{Body: "x", Key: "k"})
	if got := <-found; got != "x <nil>" {
		s.Errorf("got %s", got)
	}
}

func typedJobs(s *scene) {
	type division struct{ A, B float64 }
	s.work(client.JSONJob(func(_ context.Context, _ client.Delivery, in division) (float64, error) { return in.A / in.B, nil }))
	divide := func(a, b float64) client.Ref { return s.keep(checked(client.JSONMessage(division{a, b})).Body) }
	half := divide(1, 2)
	if got, err := client.JSONResult[float64](s.ctx, s.Client, s.q, half); err != nil || got != 0.5 {
		s.Errorf("got %v, %v", got, err)
	}
	if _, err := client.JSONResult[string](s.ctx, s.Client, s.q, half); err == nil {
		s.Error("a number was decoded as a string")
	}
	s.isDead(s.keep("no JSON"), 1, "invalid payload")
	_, err := client.JSONResult[float64](s.ctx, s.Client, s.q, divide(1, 0))
	if e, ok := errors.AsType[*client.NotDoneError](err); !ok || !strings.Contains(e.Reason, "invalid result") {
		s.Errorf("infinity: %v", err)
	}
	if _, err := client.JSONMessage(func() {}); err == nil {
		s.Error("a function was encoded")
	}
}

func missingResult(s *scene) {
	s.work(func(context.Context, client.Delivery) error { return nil })
	job := s.keep("1")
	if got, err := client.JSONResult[int](s.ctx, s.Client, s.q, job); err == nil {
		s.Errorf("no result was decoded as %d", got)
	}
	s.must(client.JSONResult[*int](s.ctx, s.Client, s.q, job))
	s.must(client.JSONResult[struct{}](s.ctx, s.Client, s.q, job))
}

func setSendsItsMessage(s *scene) {
	s.must(s.CreateSet(s.ctx, s.q, client.SetSettings{Queue: s.q, Message: &client.Message{Body: "end", Keep: time.Hour}}))
	s.fails(client.CodeSetExists, errorOf(s.CreateSet(s.ctx, s.q, client.SetSettings{Queue: s.q})))
	s.send(client.Message{Body: "parent", Set: s.q})
	s.send(client.Message{Body: "broken", Set: s.q})
	s.must(nil, s.Cancel(s.ctx, s.q, s.send(client.Message{Body: "unwanted", Set: s.q})))
	if set, err := s.SealSet(s.ctx, s.q); err != nil || !set.Sealed || set.Open != 2 || set.Ended != nil {
		s.Errorf("got %+v, %v", set, err)
	}
	s.work(func(_ context.Context, d client.Delivery) error {
		switch counts, ok := d.SetCounts(); {
		case ok:
			d.SetResult(fmt.Sprint(counts))
		case d.Body == "parent":
			d.Send(s.q, client.Message{Body: "child", Set: d.Set()})
		case d.Body == "broken":
			return client.GiveUp(errors.New("broken"))
		}
		return nil
	})
	set, err := s.WaitForSet(s.ctx, s.q, nil)
	want := client.SetCounts{Name: s.q, Total: 4, Done: 2, Dead: 1, Cancelled: 1}
	if err != nil || set.SetCounts != want || set.Status != "ended" {
		s.Fatalf("got %+v, %v", set, err)
	}
	s.isDone(client.ByID(set.MessageID), fmt.Sprint(want))
}

func sealedSetMakesTheJobDead(s *scene) {
	s.must(s.CreateSet(s.ctx, s.q, client.SetSettings{Queue: s.q}))
	s.must(s.SealSet(s.ctx, s.q))
	s.fails(client.CodeSetSealed, errorOf(s.Send(s.ctx, s.q, client.Message{Body: "x", Set: s.q})))
	s.work(func(_ context.Context, d client.Delivery) error {
		d.Send(s.q, client.Message{Body: "late", Set: s.q})
		return nil
	})
	s.isDead(s.keep("no member"), 1, "rejected: 409 set_sealed")
}

func setsAreDeleted(s *scene) {
	join := func() client.Ref {
		s.must(s.CreateSet(s.ctx, s.q, client.SetSettings{Queue: s.q}))
		return s.send(client.Message{Body: "x", Set: s.q, Keep: time.Hour})
	}
	stays := join()
	listed := false
	for set, err := range s.Sets(s.ctx) {
		s.must(nil, err)
		listed = listed || set.Name == s.q && set.Open == 1
	}
	if !listed {
		s.Error("the list does not have the set")
	}
	_, err := s.WaitForSet(s.ctx, s.q, func(client.Set) { s.must(s.DeleteSet(s.ctx, s.q)) })
	s.fails(client.CodeSetNotFound, err)
	s.fails(client.CodeSetNotFound, errorOf(s.Set(s.ctx, s.q)))
	s.fails(client.CodeSetNotFound, errorOf(s.Send(s.ctx, s.q, client.Message{Body: "x", Set: s.q})))

	goes := join()
	if set, err := s.CancelSet(s.ctx, s.q); err != nil || len(set.Tasks) != 1 {
		s.Errorf("got %+v, %v", set, err)
	}
	if job := s.wait(goes); job.State != client.Cancelled {
		s.Errorf("the member of the cancelled set is %s", job.State)
	}
	if job, err := s.PeekOne(s.ctx, s.q, stays); err != nil || job.State != client.Ready {
		s.Errorf("the member of the deleted set is %s, %v", job.State, err)
	}
}
