package client

import (
	"context"
	"errors"
	"fmt"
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

// The second queue is full for 150 seconds, then the third one for 30, and then the first one is missing.
func TestWorkerNamesTheQueueThatRejects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := &fakeQueue{}, time.Now()
		q.fail = func(action string) (int, string) {
			const body = `{"code":%q,"outcome":"not_applied","detail":"Nothing was changed, because Send[%d] cannot be sent. Why."}`
			switch since := time.Since(began); {
			case action != deleteMessage:
				return 0, ""
			case since < 150*time.Second:
				return 429, fmt.Sprintf(body, CodeQueueFull, 1)
			case since < 180*time.Second:
				return 429, fmt.Sprintf(body, CodeQueueFull, 2)
			}
			return 404, fmt.Sprintf(body, CodeQueueNotFound, 0)
		}
		q.add("a")
		job := func(_ context.Context, d Delivery) error {
			for _, queue := range []string{"emails", "stock", "bills"} {
				d.Send(queue, Message{Body: "b"})
			}
			return nil
		}
		var lines []string
		o := WorkerOptions{OnError: func(err error) { lines = append(lines, err.Error()) }}
		err := workOn(t, q, o, job, func() { time.Sleep(190 * time.Second) })
		waits := func(queue string) string {
			return "job of message a keeps its lease, and is waiting for room in " + queue + " for its follow-up jobs: Why."
		}
		want := []string{waits("stock"), waits("stock"), waits("stock"), waits("bills"),
			"job of message a is dead: follow-up message to emails rejected: 404 queue_not_found: Why."}
		if err != nil || len(lines) < len(want) || !slices.Equal(lines[:len(want)], want) {
			t.Errorf("error %v; the log has %q", err, lines)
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
