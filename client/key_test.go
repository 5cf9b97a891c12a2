package client_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestKeysAndSettings(t *testing.T) {
	runScenes(t, map[string]func(*scene){
		"replace": leasedJobIsReplaced, "ended": keyFindsItsEndedJob, "after": filterHasABeginning,
		"rate": groupShowsItsLimit, "ensure": queueIsEnsured, "fill": setIsFilledOnce, "moved": deadLetterIsNoMember,
	})
}

func (s *scene) receive() client.Delivery {
	s.Helper()
	got, err := s.Receive(s.ctx, s.q, client.ReceiveOptions{Wait: 20 * time.Second, History: true})
	if s.must(nil, err); len(got) != 1 {
		s.Fatal("no message")
	}
	return got[0]
}

func (s *scene) peek(m client.Ref) client.Peeked {
	s.Helper()
	job, err := s.PeekOne(s.ctx, s.q, m)
	s.must(nil, err)
	return job
}

func leasedJobIsReplaced(s *scene) {
	s.fails(client.CodeInvalid, errorOf(s.Send(s.ctx, s.q, client.Message{Body: "x", IfExists: client.IfExistsIgnore})))
	older := s.send(client.Message{Body: "1", Key: "k"})
	d := s.receive()
	newer := s.peek(s.send(client.Message{Body: "2", Key: "k", IfExists: client.IfExistsUpdate}))
	if by := s.peek(older).ReplacedBy; newer.WaitsFor != d.MessageID || by != newer.MessageID {
		s.Errorf("the new job waits for %q, and the old one is replaced by %q", newer.WaitsFor, by)
	}
	sent, err := s.Send(s.ctx, s.q, client.Message{Body: "3", Key: "k", IfExists: client.IfExistsIgnore}, client.IdempotencyKey(s.q))
	if err != nil || sent != (client.Sent{MessageID: newer.MessageID, Duplicate: true}) {
		s.Errorf("got %+v, %v", sent, err)
	}
}

func keyFindsItsEndedJob(s *scene) {
	s.must(s.UpdateQueue(s.ctx, s.q, client.QueueUpdate{DeduplicationWindow: new(int64(0))}))
	key := client.ByKey(s.q)
	s.send(client.Message{Body: "x", Key: s.q, Keep: time.Hour})
	s.must(nil, s.DeleteWithResult(s.ctx, s.q, s.receive().ReceiptHandle, "42"))
	s.fails(client.CodeMessageNotFound, errorOf(s.PeekOne(s.ctx, s.q, key)))
	s.isDone(key.OrEnded(), "42")
	var queues []string
	for job, err := range s.Find(s.ctx, key) {
		s.must(nil, err)
		queues = append(queues, job.Queue)
	}
	if strings.Join(queues, " ") != s.q {
		s.Errorf("found in %q", queues)
	}
	s.must(nil, s.Cancel(s.ctx, s.q, key.OrEnded()))
	s.fails(client.CodeMessageNotFound, errorOf(s.PeekOne(s.ctx, s.q, key.OrEnded())))
}

func filterHasABeginning(s *scene) {
	sent := s.peek(s.send(client.Message{Body: "x"})).Sent
	for after, want := range map[time.Duration]int{-time.Minute: 1, time.Minute: 0} {
		n := 0
		for _, err := range s.Peek(s.ctx, s.q, client.Filter{SentAfter: sent.Add(after)}) {
			s.must(nil, err)
			n++
		}
		if n != want {
			s.Errorf("%d messages after %s, want %d", n, after, want)
		}
	}
}

func groupShowsItsLimit(s *scene) {
	s.must(s.UpdateQueue(s.ctx, s.q, client.QueueUpdate{MaxPerPeriodPerGroup: new(int64(1)), RatePeriod: new(int64(3600))}))
	s.send(client.Message{Body: "1", Group: "g"})
	s.send(client.Message{Body: "2", Group: "g"})
	s.receive()
	for g, err := range s.Groups(s.ctx, s.q) {
		if err != nil || g.LimitedUntil == nil || time.Until(*g.LimitedUntil) < 50*time.Minute {
			s.Errorf("got %+v, %v", g, err)
		}
		return
	}
	s.Error("no group")
}

func queueIsEnsured(s *scene) {
	settings := client.QueueSettings{MaxAttempts: 3, RetryDelay: -1, MaxPerPeriod: 5, Tags: map[string]string{"a": "1", "b": "2"}}
	for range 2 {
		if q, err := s.EnsureQueue(s.ctx, s.q+"-new", settings); err != nil || q.Warning != "" || q.Name != s.q+"-new" {
			s.Errorf("got %+v, %v", q, err)
		}
	}
	if q, err := s.EnsureQueue(s.ctx, s.q, settings); err != nil || !strings.Contains(q.Warning, "max_attempts: 2 -> 3") {
		s.Errorf("got %+v, %v", q, err)
	}
	settings = client.QueueSettings{DeadLetterQueue: s.q + "-dead"}
	for i, isMissing := range []bool{true, true, false} { // a new queue, and then the existing one
		if !isMissing {
			checked(s.EnsureQueue(s.ctx, settings.DeadLetterQueue, client.QueueSettings{}))
		}
		q, err := s.EnsureQueue(s.ctx, s.q+"-mortal", settings)
		if err != nil || strings.Contains(q.Warning, "no queue "+settings.DeadLetterQueue) != isMissing {
			s.Errorf("call %d: warning %q, error %v", i+1, q.Warning, err)
		}
	}
}

// The first run fails between two members, and the third one comes after the seal.
func setIsFilledOnce(s *scene) {
	crash := errors.New("crash")
	for run, want := range []error{crash, nil, nil} {
		_, err := s.FillSet(s.ctx, s.q, client.SetSettings{Queue: s.q}, func() error {
			if s.send(client.Message{Body: "1", Key: "1", Set: s.q, Keep: time.Hour}); run != 1 {
				return crash
			}
			s.send(client.Message{Body: "2", Key: "2", Set: s.q})
			return nil
		})
		if err != want {
			s.Fatalf("run %d: got %v, want %v", run, err, want)
		}
	}
	s.fails(client.CodeSetExists, errorOf(s.FillSet(s.ctx, s.q, client.SetSettings{Queue: "orders"}, nil)))
	s.must(nil, s.DeleteWithResult(s.ctx, s.q, s.receive().ReceiptHandle, "42"))
	s.must(s.Return(s.ctx, s.q, client.ByReceipt(s.receive().ReceiptHandle), client.ReturnOptions{Error: "no", Dead: true}))
	var ends []string
	for job, err := range s.SetJobs(s.ctx, s.q, s.q) {
		s.must(nil, err)
		ends = append(ends, string(job.State)+" "+job.Result)
	}
	if set, err := s.Set(s.ctx, s.q); err != nil || set.Total != 2 || strings.Join(ends, ",") != "done 42,dead " {
		s.Errorf("the set is %+v with the jobs %q: %v", set, ends, err)
	}
}

// A refund that is done must not look like a member that is done.
func deadLetterIsNoMember(s *scene) {
	source := &scene{s.T, s.Client, s.ctx, s.q + "-source"}
	s.must(s.CreateQueue(s.ctx, source.q, client.QueueSettings{MaxAttempts: 1, DeadLetterQueue: s.q}))
	s.must(s.CreateSet(s.ctx, s.q, client.SetSettings{Queue: source.q}))
	source.send(client.Message{Body: "x", Set: s.q, Keep: time.Hour})
	s.must(s.Return(s.ctx, source.q, client.ByReceipt(source.receive().ReceiptHandle), client.ReturnOptions{Error: "no"}))
	d := s.receive()
	s.must(nil, s.DeleteWithResult(s.ctx, s.q, d.ReceiptHandle, "refunded"))
	s.isDone(client.ByID(d.MessageID), "refunded")
	for job, err := range s.SetJobs(s.ctx, s.q, s.q) {
		s.Errorf("got %+v, %v", job, err)
	}
}
