package client

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFollowUpsAreSentWithTheDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{}
		q.add("works", "fails once")
		job := func(_ context.Context, d Delivery) error {
			d.Send("emails", Message{Body: d.MessageID})
			d.Send("bills", Message{Body: d.MessageID})
			if d.MessageID == "fails once" && d.ReceiveCount() == 1 {
				return errors.New("broken")
			}
			return nil
		}
		err := workOn(t, q, WorkerOptions{}, job, func() { time.Sleep(10 * time.Second) })
		if want := []string{"emails: works", "bills: works", "emails: fails once", "bills: fails once"}; err != nil || !slices.Equal(q.sent, want) {
			t.Errorf("error %v; sent %q, want %q", err, q.sent, want)
		}
		if q.did(deleteMessage) != 2 || len(q.left()) > 0 {
			t.Errorf("requests %q; left %q", q.actions, q.left())
		}
	})
}

// The delete with Overflow gets what the stream of an older node says, and the others a full queue for a minute.
func TestJobWaitsForRoomOnAnOlderCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began, deletes := &fakeQueue{}, time.Now(), 0
		q.fail = func(action string) (int, string) {
			if action != deleteMessage || time.Since(began) > time.Minute {
				return 0, ""
			}
			if deletes++; deletes == 2 {
				return 400, `{"code":"invalid","outcome":"not_applied","detail":"Overflow is not a field of this request."}`
			}
			return 429, `{"code":"queue_full","outcome":"not_applied"}`
		}
		q.add("a")
		job := func(_ context.Context, d Delivery) error {
			d.Send("emails", Message{Body: "b"})
			return nil
		}
		o := WorkerOptions{Concurrency: 2, VisibilityTimeout: 10 * time.Second}
		err := workOn(t, q, o, job, func() { time.Sleep(2 * time.Minute) })
		if err != nil || !slices.Equal(q.sent, []string{"emails: b"}) || q.messages[0].count != 1 || deletes > 40 {
			t.Errorf("error %v; sent %q after %d runs and %d deletes", err, q.sent, q.messages[0].count, deletes)
		}
	})
}

func TestJobsWithoutFollowUpsShareDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &fakeQueue{slow: time.Millisecond}
		for i := range 100 {
			q.add(strconv.Itoa(i))
		}
		job := func(_ context.Context, d Delivery) error {
			time.Sleep(time.Second)
			if d.MessageID == "7" {
				d.Send("emails", Message{Body: "b"})
			}
			return nil
		}
		err := workOn(t, q, WorkerOptions{Concurrency: 100}, job, func() { time.Sleep(1500 * time.Millisecond) })
		deletes := slices.DeleteFunc(q.actions, func(action string) bool { return !strings.HasPrefix(action, deleteMessage) })
		if err != nil || len(deletes) > 10 || len(q.left()) > 0 || len(q.sent) != 1 {
			t.Errorf("error %v; %d deletes; left %q; sent %q", err, len(deletes), q.left(), q.sent)
		}
	})
}

func TestFollowUpsOutsideOfWork(t *testing.T) {
	made := Delivery{Body: "of a unit test"}
	made.Send("emails", Message{Body: "b"})
	defer func() {
		if recover() == nil {
			t.Error("a message of Receive accepted a follow-up message that nobody sends")
		}
	}()
	received := Delivery{ReceiptHandle: "h"}
	received.Send("emails", Message{Body: "b"})
}
