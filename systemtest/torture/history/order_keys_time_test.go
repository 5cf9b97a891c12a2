package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// TestFindingsAboutOrderKeysAndTime tests the guarantees I15 to I20.
func TestFindingsAboutOrderKeysAndTime(t *testing.T) {
	testStories(t, []storyTest{
		{"a higher priority comes first", func(s *story) {
			s.sendTo("fair", "a", "1", "g", 0)
			s.sendTo("fair", "b", "2", "h", 5)
			s.work("fair", 1, &Delivery{Body: "b", MessageID: "2", Count: 1}, &Delivery{Body: "a", MessageID: "1", Count: 1})
		}, ""},
		{"a higher priority comes last in one response", func(s *story) {
			s.sendTo("fair", "a", "1", "g", 0)
			s.sendTo("fair", "b", "2", "h", 5)
			s.work("fair", 1, &Delivery{Body: "a", MessageID: "1", Count: 1}, &Delivery{Body: "b", MessageID: "2", Count: 1})
		}, Order},
		{"a higher priority has to wait", func(s *story) {
			s.sendTo("fair", "a", "1", "g", 0)
			s.sendTo("fair", "b", "2", "h", 5)
			s.work("fair", 1, &Delivery{Body: "a", MessageID: "1", Count: 1})
			s.work("fair", 2, &Delivery{Body: "b", MessageID: "2", Count: 1})
		}, Order},
		{"groups take turns", func(s *story) {
			s.sendTo("fair", "a", "1", "g", 0)
			s.sendTo("fair", "b", "2", "h", 0)
			s.work("fair", 1, &Delivery{Body: "b", MessageID: "2", Count: 1})
			s.work("fair", 2, &Delivery{Body: "a", MessageID: "1", Count: 1})
		}, ""},
		{"overtaken in its group", func(s *story) {
			s.sendTo("fair", "a", "1", "g", 0)
			s.sendTo("fair", "b", "2", "g", 0)
			s.work("fair", 1, &Delivery{Body: "b", MessageID: "2", Count: 1})
			s.work("fair", 2, &Delivery{Body: "a", MessageID: "1", Count: 1})
		}, Order},
		{"a FIFO group in order", func(s *story) {
			s.sendTo("fifo", "a", "1", "g", 0)
			s.sendTo("fifo", "b", "2", "g", 0)
			s.sendTo("fifo", "c", "3", "h", 0)
			s.receivesFrom("fifo", "a", "1", 1, 1, 1.1)
			s.receivesFrom("fifo", "c", "3", 1, 2, 2.1)
			s.work("fifo", 7, &Delivery{Body: "a", MessageID: "1", Count: 2}, &Delivery{Body: "b", MessageID: "2", Count: 1})
			s.work("fifo", 8, &Delivery{Body: "c", MessageID: "3", Count: 2})
		}, ""},
		{"a FIFO group goes on after a failed attempt", func(s *story) {
			s.sendTo("fifo", "a", "1", "g", 0)
			s.sendTo("fifo", "b", "2", "g", 0)
			s.returned(s.receivesFrom("fifo", "a", "1", 1, 1, 1.1), 2, 2.1, Return{Failed: true, State: client.Ready})
			s.work("fifo", 3, &Delivery{Body: "b", MessageID: "2", Count: 1})
			s.work("fifo", 4, &Delivery{Body: "a", MessageID: "1", Count: 2})
		}, GroupOrder},
		{"two consumers of a FIFO group", func(s *story) {
			s.sendTo("fifo", "a", "1", "g", 0)
			s.sendTo("fifo", "b", "2", "g", 0)
			d := s.receivesFrom("fifo", "a", "1", 1, 1, 1.1)
			s.work("fifo", 3, &Delivery{Body: "b", MessageID: "2", Count: 1})
			s.delete(d, 4, 5, OK)
		}, GroupShared},
		{"a FIFO group goes on after a delete", func(s *story) {
			s.sendTo("fifo", "a", "1", "g", 0)
			s.sendTo("fifo", "b", "2", "g", 0)
			s.work("fifo", 1, &Delivery{Body: "a", MessageID: "1", Count: 1})
			s.work("fifo", 1.25, &Delivery{Body: "b", MessageID: "2", Count: 1})
		}, ""},
		{"a duplicate within the window", func(s *story) {
			s.job("fair", "a", "1", 0, 0.1, false)
			s.job("fair", "b", "1", 5, 5.1, true)
			s.job("fair", "c", "3", 12, 12.1, false)
			s.work("fair", 13, &Delivery{Body: "a", MessageID: "1"}, &Delivery{Body: "c", MessageID: "3"})
		}, ""},
		{"stored although the key was taken", func(s *story) {
			s.job("fair", "a", "1", 0, 0.1, false)
			s.job("fair", "b", "2", 5, 5.1, false)
			s.work("fair", 13, &Delivery{Body: "a", MessageID: "1"}, &Delivery{Body: "b", MessageID: "2"})
		}, Unique},
		{"two slow sends with one key", func(s *story) {
			s.job("fair", "a", "2", 0, 20, false)
			s.job("fair", "b", "1", 1, 2, false)
			s.work("fair", 21, &Delivery{Body: "b", MessageID: "1"}, &Delivery{Body: "a", MessageID: "2"})
		}, ""},
		{"a duplicate is stored", func(s *story) {
			s.job("fair", "a", "1", 0, 0.1, false)
			s.job("fair", "b", "1", 5, 5.1, true)
			s.work("fair", 13, &Delivery{Body: "a", MessageID: "1"}, &Delivery{Body: "b", MessageID: "2"})
		}, Unique},
		{"a duplicate names another message", func(s *story) {
			s.job("fair", "a", "1", 0, 0.1, false)
			s.job("fair", "b", "7", 5, 5.1, true)
			s.work("fair", 13, &Delivery{Body: "a", MessageID: "1"})
		}, Unique},
		{"a key is never free", func(s *story) {
			s.job("fair", "a", "1", 0, 0.1, false)
			s.job("fair", "b", "1", 60, 60.1, true)
			s.work("fair", 61, &Delivery{Body: "a", MessageID: "1"})
		}, Unique},
		{"a unique job comes again after its delete", func(s *story) {
			s.job("unique", "a", "1", 0, 0.1, false)
			s.job("unique", "b", "1", 0, 0.2, true)
			s.work("unique", 1, &Delivery{Body: "a", MessageID: "1"})
			s.job("unique", "c", "3", 2, 2.1, false)
			s.cancel(3, 4, OK)
			s.cancel(5, 6, Rejected).Code = client.CodeMessageNotFound
		}, ""},
		{"a unique job exists twice", func(s *story) {
			s.job("unique", "a", "1", 0, 0.1, false)
			s.job("unique", "b", "2", 0.2, 0.3, false)
			s.work("unique", 1, &Delivery{Body: "a", MessageID: "1"}, &Delivery{Body: "b", MessageID: "2"})
		}, Unique},
		{"the key of a deleted job is still taken", func(s *story) {
			s.job("unique", "a", "1", 0, 0.1, false)
			s.work("unique", 1, &Delivery{Body: "a", MessageID: "1"})
			s.job("unique", "b", "1", 2, 2.1, true)
		}, Unique},
		{"received after it was canceled", func(s *story) {
			s.job("unique", "a", "1", 0, 0.1, false)
			s.cancel(0.2, 0.3, OK)
			s.work("unique", 1, &Delivery{Body: "a", MessageID: "1"})
		}, Unique},
		{"a unique job is lost", func(s *story) {
			s.job("unique", "a", "1", 0, 0.1, false)
			s.cancel(0.2, 0.3, Rejected).Code = client.CodeMessageNotFound
		}, Unique},
		{"a cancel with unknown outcome removes a later job", func(s *story) {
			s.cancel(0, 0.1, Unknown)
			s.job("unique", "a", "1", 1, 1.1, false)
			s.cancel(2, 2.1, Rejected).Code = client.CodeMessageNotFound
		}, ""},
		{"received from a paused queue", func(s *story) {
			s.limited(Limits{Paused: true})
			s.send("a", "1", OK)
			s.work("q", 2, &Delivery{Body: "a", MessageID: "1"})
		}, Limit},
		{"a paused queue returns nothing", func(s *story) {
			s.limited(Limits{Paused: true})
			s.send("a", "1", OK)
			s.receives(2, 3)
			s.work("q", 21, &Delivery{Body: "a", MessageID: "1", Count: 1})
		}, ""},
		{"a queue without limits returns nothing", func(s *story) {
			s.limited(Limits{})
			s.send("a", "1", OK)
			s.receives(2, 3)
			s.work("q", 21, &Delivery{Body: "a", MessageID: "1", Count: 1})
		}, Empty},
		{"as many leases as allowed", func(s *story) {
			s.limited(Limits{MaxLeased: 1})
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			s.work("q", 2, &Delivery{Body: "a", MessageID: "1"})
			s.work("q", 3, &Delivery{Body: "b", MessageID: "2"})
		}, ""},
		{"more leases than allowed", func(s *story) {
			s.limited(Limits{MaxLeased: 1})
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			d := s.receive("a", "1", 0.6, 0.7) // before the limit
			s.work("q", 2, &Delivery{Body: "b", MessageID: "2"})
			s.delete(d, 3, 4, OK)
		}, Limit},
		{"more deliveries than allowed", func(s *story) {
			s.limited(Limits{PerSecond: 1})
			for i, body := range []string{"a", "b", "c", "d"} {
				s.send(body, body, OK)
				s.work("q", 2+float64(i)/10, &Delivery{Body: body, MessageID: body})
			}
		}, Limit},
		{"a delivery in every second", func(s *story) {
			s.limited(Limits{PerSecond: 1})
			for i, body := range []string{"a", "b", "c"} {
				s.send(body, body, OK)
				s.work("q", 2+float64(i)*0.9, &Delivery{Body: body, MessageID: body})
			}
		}, ""},
		{"two deliveries within a second", func(s *story) {
			s.limited(Limits{PerSecond: 1})
			for i, body := range []string{"a", "b"} {
				s.send(body, body, OK)
				s.work("q", 2.7+float64(i)*0.6, &Delivery{Body: body, MessageID: body})
			}
		}, Limit},
		{"disappeared after its retention", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			s.work("short-lived", 70)
		}, ""},
		{"disappeared after its retention, and nobody had to empty the queue", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			s.work("q", 70)
		}, ""},
		{"disappeared before its retention, and nobody had to empty the queue", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			s.work("q", 50)
		}, Lost},
		{"disappeared before its retention", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			s.work("short-lived", 50)
		}, Lost},
		{"disappeared between a receive and its delete", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			d := &Delivery{Body: "a", MessageID: "1"}
			s.receives(59, 59.5, d)
			d.Of.Queue = "short-lived"
			s.delete(d, 60, 61, Rejected).Code = client.CodeMessageNotFound
		}, ""},
		{"received long after its retention", func(s *story) {
			s.sendTo("short-lived", "a", "1", "", 0)
			s.work("short-lived", 120, &Delivery{Body: "a", MessageID: "1"})
		}, Expiry},
		{"a schedule", func(s *story) { s.schedule(6, 1.001, 2.001, 3.02, 4.001, 5) }, ""},
		{"a schedule after an outage", func(s *story) {
			s.h.AddFault(s.span(0, 60))
			s.schedule(6, 1.001, 3.002, 4.001, 5)
		}, ""},
		{"a late message of a schedule", func(s *story) {
			s.h.AddFault(s.span(0, 60))
			s.schedule(6, 1.001, 3.001, 3.002, 4.001, 5)
		}, ""},
		{"a schedule sends twice", func(s *story) { s.schedule(6, 1.001, 2.001, 2.002, 3.001, 4.001, 5) }, Planned},
		{"a schedule sends no message", func(s *story) { s.schedule(6, 1.001, 2.001, 4.001, 5) }, Planned},
		{"a schedule has stopped", func(s *story) { s.schedule(4, 1.001, 2.001, 3.001) }, Planned},
		{"follow-up jobs exist", func(s *story) {
			s.followUp()
			s.work("q", 8, &Delivery{Body: "b", MessageID: "2"}, &Delivery{Body: "c", MessageID: "3"})
		}, ""},
		{"follow-up jobs do not exist, and neither does the delete", func(s *story) {
			s.followUp()
			s.work("q", 8, &Delivery{Body: "a", MessageID: "1"})
		}, ""},
		{"a delete without its follow-up jobs", (*story).followUp, FollowUp},
		{"a follow-up job is missing", func(s *story) {
			s.followUp()
			s.work("q", 8, &Delivery{Body: "b", MessageID: "2"})
		}, FollowUp},
		{"follow-up jobs without the delete", func(s *story) {
			s.followUp()
			s.work("q", 8, &Delivery{Body: "b", MessageID: "2"}, &Delivery{Body: "c", MessageID: "3"})
			s.work("q", 9, &Delivery{Body: "a", MessageID: "1"})
		}, FollowUp},
	})
}
