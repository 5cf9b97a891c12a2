package history

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func TestFindings(t *testing.T) {
	tests := []storyTest{
		{"no violation", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
			s.send("b", "2", Rejected)
		}, ""},
		{"a send with unknown outcome is stored", func(s *story) {
			s.send("a", "", Unknown)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
		}, ""},
		{"a delete with unknown outcome is applied", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, Unknown)
		}, ""},
		{"received again after the lease expired", func(s *story) {
			s.send("a", "1", OK)
			s.receive("a", "1", 1, 2)
			s.delete(s.receive("a", "1", 6, 7), 7, 8, OK)
		}, ""},
		{"a receive during the delete", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 7, 9, OK)
			s.receive("a", "1", 8, 8.5)
		}, ""},
		{"never received", func(s *story) { s.send("a", "1", OK) }, Lost},
		{"received and lost without a delete", func(s *story) {
			s.send("a", "1", OK)
			s.receive("a", "1", 1, 2)
		}, Lost},
		{"lost after a rejected delete", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, Rejected)
		}, Lost},
		{"received after its delete", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
			s.receive("a", "1", 20, 21)
		}, Redelivered},
		{"leased twice", func(s *story) {
			s.send("a", "1", OK)
			s.receive("a", "1", 1, 2)
			s.delete(s.receive("a", "1", 2, 3), 3, 4, OK)
		}, DoubleLease},
		{"leased twice, and the first receive ends last", func(s *story) {
			s.send("a", "1", OK)
			s.receive("a", "1", 2, 3)
			s.delete(s.receive("a", "1", 1, 3.5), 4, 5, OK)
		}, DoubleLease},
		{"an extended lease expires early", func(s *story) {
			s.send("a", "1", OK)
			s.change(s.receive("a", "1", 1, 2), 3, 4, 20*time.Second, OK)
			s.delete(s.receive("a", "1", 9, 10), 11, 12, OK)
		}, DoubleLease},
		{"a lease expires early after an extension with unknown outcome", func(s *story) {
			s.send("a", "1", OK)
			s.change(s.receive("a", "1", 1, 2), 3, 4, 20*time.Second, Unknown)
			s.delete(s.receive("a", "1", 9, 10), 11, 12, OK)
		}, ""},
		{"a returned message", func(s *story) {
			s.send("a", "1", OK)
			s.change(s.receive("a", "1", 1, 2), 2, 2.5, 0, Unknown)
			s.delete(s.receive("a", "1", 2.6, 3), 3, 4, OK)
		}, ""},
		{"received although the return was rejected", func(s *story) {
			s.send("a", "1", OK)
			s.change(s.receive("a", "1", 1, 2), 2, 2.5, 0, Rejected)
			s.delete(s.receive("a", "1", 2.6, 3), 3, 4, OK)
		}, DoubleLease},
		{"received before the delay is over", func(s *story) {
			s.send("a", "1", OK).Delay = 10 * time.Second
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
		}, DoubleLease},
		{"never sent", func(s *story) { s.receive("a", "1", 1, 2) }, Unsent},
		{"received after a rejected send", func(s *story) {
			s.send("a", "", Rejected)
			s.receive("a", "1", 1, 2)
		}, Unsent},
		{"another ID than acknowledged", func(s *story) {
			s.send("a", "2", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
		}, Unsent},
		{"another body than before", func(s *story) {
			s.send("a", "1", OK)
			s.receive("a", "1", 1, 2)
			s.delete(s.receive("b", "1", 7, 8), 8, 9, OK)
		}, Unsent},
		{"stored twice", func(s *story) {
			s.send("a", "", Unknown)
			s.receive("a", "1", 1, 2)
			s.receive("a", "2", 1, 2)
		}, Duplicate},
		{"deleted with an old receipt", func(s *story) {
			s.send("a", "1", OK)
			old := s.receive("a", "1", 1, 2)
			s.receive("a", "1", 8, 9)
			s.delete(old, 10, 11, OK)
		}, OldReceipt},
		{"deleted with an old receipt before the new one was used", func(s *story) {
			s.send("a", "1", OK)
			old, holder := s.receive("a", "1", 1, 2), s.receive("a", "1", 8, 9)
			s.delete(old, 10, 11, OK)
			s.delete(holder, 12, 13, Rejected)
		}, OldReceipt},
		{"an old receipt finds the message deleted", func(s *story) {
			s.send("a", "1", OK)
			old, holder := s.receive("a", "1", 1, 2), s.receive("a", "1", 8, 9)
			s.delete(holder, 9, 10, OK)
			s.delete(old, 9.5, 11, OK)
		}, ""},
		{"deleted with a receipt that is old by its receive count", func(s *story) {
			s.send("a", "1", OK)
			old := s.counted("a", "1", 1, 1, 7)
			s.counted("a", "1", 2, 6.5, 7)
			s.delete(old, 10, 11, OK)
		}, OldReceipt},
		{"lease changed with an old receipt", func(s *story) {
			s.send("a", "1", OK)
			old := s.receive("a", "1", 1, 2)
			last := s.receive("a", "1", 8, 9)
			s.change(old, 10, 11, time.Minute, OK)
			s.delete(last, 12, 13, OK)
		}, OldReceipt},
		{"a delete does not find the message", func(s *story) {
			s.send("a", "", Unknown)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, Rejected).Code = client.CodeMessageNotFound
		}, WrongRejection},
		{"a delete does not find the message after one with unknown outcome", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			s.delete(d, 2, 3, Unknown)
			s.delete(d, 3, 4, Rejected).Code = client.CodeMessageNotFound
		}, ""},
		{"the same receive count twice", func(s *story) {
			s.send("a", "1", OK)
			s.counted("a", "1", 1, 1, 2)
			s.delete(s.counted("a", "1", 1, 8, 9), 9, 10, OK)
		}, Count},
		{"a lower receive count", func(s *story) {
			s.send("a", "1", OK)
			s.counted("a", "1", 2, 1, 2)
			s.delete(s.counted("a", "1", 1, 8, 9), 9, 10, Unknown)
			s.h.AddFault(s.span(1, 2))
		}, Count},
		{"a gap in the receive counts", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.counted("a", "1", 2, 1, 2), 2, 3, OK)
		}, Count},
		{"a gap that a failed receive explains", func(s *story) {
			s.send("a", "1", OK)
			s.h.AddFailure(&Failure{s.span(0, 1), "q"})
			s.delete(s.counted("a", "1", 2, 1, 2), 2, 3, OK)
		}, ""},
		{"a return without an error does not count", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{State: client.Ready})
			s.delete(s.counted("a", "1", 1, 4, 5), 5, 6, OK)
		}, ""},
		{"a return without an error counts", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{State: client.Ready})
			s.delete(s.counted("a", "1", 2, 4, 5), 5, 6, OK)
		}, Count},
		{"a long poll gets the message after a return without an error", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 1.1), 1.1, 1.2, Return{State: client.Ready})
			s.returned(s.counted("a", "1", 1, 0.8, 1.3), 1.3, 1.4, Return{Failed: true, State: client.Ready})
			s.delete(s.counted("a", "1", 2, 1.4, 1.5), 1.5, 1.6, OK)
		}, ""},
		{"a return without an error counts during a fault", func(s *story) {
			s.send("a", "1", OK)
			s.h.AddFault(s.span(0, 9))
			s.returned(s.counted("a", "1", 1, 1, 1.1), 1.1, 1.2, Return{State: client.Ready})
			s.delete(s.counted("a", "1", 2, 1.3, 1.4), 1.5, 1.6, OK)
		}, Count},
		{"a failed attempt does not count", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{Failed: true, State: client.Ready})
			s.delete(s.counted("a", "1", 1, 4, 5), 5, 6, OK)
		}, Count},
		{"dead after the last attempt, and returned by an operator", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{Failed: true, State: client.Ready})
			s.returned(s.counted("a", "1", 2, 4, 5), 5, 6, Return{Failed: true, State: client.Dead})
			s.restart("1", 2, 7, 8, OK)
			s.delete(s.counted("a", "1", 1, 9, 10), 10, 11, OK)
		}, ""},
		{"dead after one attempt", func(s *story) {
			s.send("a", "1", OK)
			d := s.counted("a", "1", 1, 1, 2)
			s.returned(d, 2, 3, Return{Failed: true, State: client.Dead})
			s.delete(d, 10, 11, OK)
		}, Death},
		{"dead after an expired lease", func(s *story) {
			s.send("a", "1", OK)
			s.counted("a", "1", 1, 1, 2)
			s.restart("1", 1, 7, 8, OK)
			s.delete(s.counted("a", "1", 1, 9, 10), 10, 11, OK)
		}, Death},
		{"dead because a worker gave up", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{Failed: true, Dead: true, State: client.Dead})
			s.restart("1", 1, 7, 8, OK)
			s.delete(s.counted("a", "1", 1, 9, 10), 10, 11, OK)
		}, ""},
		{"too many attempts", func(s *story) {
			s.send("a", "1", OK)
			s.counted("a", "1", 1, 1, 2)
			s.returned(s.counted("a", "1", 2, 9, 10), 10, 11, Return{Failed: true, State: client.Ready})
			s.delete(s.counted("a", "1", 3, 12, 13), 13, 14, OK)
		}, Death},
		{"a dead message is received", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{Dead: true, State: client.Dead})
			s.delete(s.counted("a", "1", 1, 20, 21), 21, 22, OK)
		}, DoubleLease},
		{"a dead message exists until its delete", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			s.inventory("1")
			s.delete(d, 60, 61, OK)
		}, ""},
		{"missing before its delete", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			s.inventory()
			s.delete(d, 60, 61, OK)
		}, Lost},
		{"in the queue after its delete", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
			s.inventory("1")
		}, Redelivered},
		{"in the queue twice", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			s.inventory("1", "2")
			s.delete(d, 60, 61, OK)
		}, Duplicate},
		{"a backup during the send and one during the delete", func(s *story) {
			s.send("a", "1", OK)
			s.backup(0.1, 0.2)
			s.delete(s.receive("a", "1", 1, 2), 3, 6, OK)
			s.backup(4, 5, "1")
			s.backup(4, 5)
		}, ""},
		{"a confirmed message is missing in a backup", func(s *story) {
			s.send("a", "1", OK)
			s.backup(0.6, 0.7)
			s.delete(s.receive("a", "1", 1, 2), 3, 4, OK)
		}, Lost},
		{"a deleted message is in a backup", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 3, 4, OK)
			s.backup(5, 6, "1")
		}, Redelivered},
		{"wrong order in one response", func(s *story) {
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			for _, d := range s.receives(1, 2, &Delivery{Body: "b", MessageID: "2"}, &Delivery{Body: "a", MessageID: "1"}) {
				s.delete(d, 2, 3, OK)
			}
		}, Order},
		{"overtaken", func(s *story) {
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			s.delete(s.counted("b", "2", 1, 1, 2), 2, 3, OK)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Order},
		{"a later message is received first, after a failed receive", func(s *story) {
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			s.h.AddFailure(&Failure{s.span(0, 1), "q"})
			s.delete(s.counted("b", "2", 1, 1, 2), 2, 3, OK)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, ""},
		{"two receives at the same time", func(s *story) {
			s.send("a", "1", OK)
			s.send("b", "2", OK)
			s.delete(s.counted("b", "2", 1, 1, 2), 2, 3, OK)
			s.delete(s.counted("a", "1", 1, 1, 4), 4, 5, OK)
		}, ""},
		{"a ready message is not received", func(s *story) {
			s.send("a", "1", OK)
			s.receives(1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Empty},
		{"an empty receive that has timed out after its deletes", func(s *story) {
			s.send("a", "1", OK)
			s.h.AddReceive(&Receive{Span: s.span(1, 5.1), Queue: "q", HasDeletes: true})
			s.delete(s.counted("a", "1", 1, 6, 7), 7, 8, OK)
		}, ""},
		{"an empty receive with deletes that had time left", func(s *story) {
			s.send("a", "1", OK)
			s.h.AddReceive(&Receive{Span: s.span(1, 4.9), Queue: "q", HasDeletes: true})
			s.delete(s.counted("a", "1", 1, 6, 7), 7, 8, OK)
		}, Empty},
		{"an empty receive without deletes that has timed out", func(s *story) {
			s.send("a", "1", OK)
			s.h.AddReceive(&Receive{Span: s.span(1, 5.1), Queue: "q"})
			s.delete(s.counted("a", "1", 1, 6, 7), 7, 8, OK)
		}, Empty},
		{"an empty receive after a task has ended", func(s *story) {
			s.send("a", "1", OK)
			s.task(Task{Delete: true, Ended: true, Complete: true}, 0.5, 0.9)
			s.receives(1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Empty},
		{"an empty receive whose message a task has deleted", func(s *story) {
			s.send("a", "1", OK)
			s.task(Task{Delete: true, Ended: true, Complete: true}, 1.5, 3)
			s.receives(1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, ""},
		{"an empty receive during the send", func(s *story) {
			s.send("a", "1", OK)
			s.receives(0.2, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, ""},
		{"created twice", func(s *story) {
			s.operation(Create, "1", 1, 2, false, OK)
			s.operation(Create, "2", 3, 4, false, OK)
		}, NotLinearizable},
		{"a stale read", func(s *story) {
			s.operation(Create, "1", 1, 2, false, OK)
			s.operation(Update, "2", 3, 4, true, OK)
			s.operation(Read, "1", 5, 6, true, OK)
		}, NotLinearizable},
		{"a late deletion with unknown outcome", func(s *story) {
			s.operation(Create, "1", 1, 2, false, OK)
			s.operation(Remove, "", 3, 4, false, Unknown)
			s.operation(Read, "1", 5, 6, true, OK)
			s.operation(Read, "", 7, 8, false, OK)
		}, ""},
		{"missing without a deletion", func(s *story) {
			s.operation(Create, "1", 1, 2, false, OK)
			s.operation(Remove, "", 3, 4, false, Rejected)
			s.operation(Read, "", 7, 8, false, OK)
		}, NotLinearizable},
		{"moved to another queue", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{To: "r", State: client.Ready})
			s.delete(s.receivesFrom("r", "a", "1", 1, 4, 5), 5, 6, OK)
		}, ""},
		{"received from the old queue after a move", func(s *story) {
			s.send("a", "1", OK)
			s.returned(s.counted("a", "1", 1, 1, 2), 2, 3, Return{To: "r", State: client.Ready})
			s.delete(s.counted("a", "1", 1, 4, 5), 5, 6, OK)
		}, Moved},
		{"in two queues", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			i := s.inventory("1")
			i.Messages["r"] = i.Messages["q"]
			s.delete(d, 60, 61, OK)
		}, Duplicate},
		{"moved to the dead-letter queue", func(s *story) {
			s.send("a", "1", OK).Queue = "mortal"
			s.receivesFrom("mortal", "a", "1", 1, 1, 2)
			s.receivesFrom("mortal", "a", "1", 2, 8, 9)
			s.delete(s.receivesFrom("letters", "a", "1", 3, 15, 16), 16, 17, OK)
		}, ""},
		{"moved to the dead-letter queue too early", func(s *story) {
			s.send("a", "1", OK).Queue = "mortal"
			s.receivesFrom("mortal", "a", "1", 1, 1, 2)
			s.delete(s.receivesFrom("letters", "a", "1", 2, 15, 16), 16, 17, OK)
		}, Death},
		{"dead in place although there is a dead-letter queue", func(s *story) {
			s.send("a", "1", OK).Queue = "mortal"
			d := s.receivesFrom("mortal", "a", "1", 1, 1, 2)
			s.returned(d, 2, 3, Return{Dead: true, State: client.Dead})
			s.delete(d, 16, 17, OK)
		}, Death},
		{"deleted by a task", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{Delete: true, Ended: true, Complete: true, Done: 1}, 1, 2)
			s.inventory()
		}, ""},
		{"received after its delete by a task", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{Delete: true, Ended: true, Complete: true, Done: 1}, 1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Redelivered},
		{"more messages missing than a task deleted", func(s *story) {
			s.labelled("a", "1")
			s.labelled("b", "2")
			s.task(Task{Delete: true, Ended: true, Done: 1}, 1, 2)
		}, Lost},
		{"lost by a task that moves messages", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{To: "r", Ended: true, Complete: true, Done: 1}, 1, 2)
		}, Lost},
		{"received from the old queue after a task has moved it", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{To: "r", Ended: true, Complete: true, Done: 1}, 1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Moved},
		{"a task that was cancelled", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{To: "r", Ended: true}, 1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, ""},
		{"returned twice by a task", func(s *story) {
			s.labelled("a", "1")
			s.task(Task{Ended: true, Complete: true, Done: 2}, 1, 2)
			s.delete(s.counted("a", "1", 1, 3, 4), 4, 5, OK)
		}, Repeated},
		{"an API key works until it is revoked", func(s *story) {
			k := s.revoked(1, 2)
			s.send("a", "1", OK).Key = k
			d := s.receive("a", "1", 1.1, 3)
			d.Of.Key = k
			late := s.delete(d, 3, 4, Rejected)
			late.Key, late.Code = k, client.CodeUnauthenticated
			s.delete(d, 4, 5, OK)
		}, ""},
		{"a send with a revoked key succeeds", func(s *story) {
			s.send("a", "1", OK).Key = s.revoked(-2, -1)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
		}, Revoked},
		{"a message of unknown outcome was sent with a revoked key", func(s *story) {
			s.send("a", "", Unknown).Key = s.revoked(-2, -1)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK)
		}, Revoked},
		{"a receive with a revoked key succeeds", func(s *story) {
			s.send("a", "1", OK)
			d := s.receive("a", "1", 1, 2)
			d.Of.Key = s.revoked(0, 0.5)
			s.delete(d, 2, 3, OK)
		}, Revoked},
		{"a delete with a revoked key succeeds", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, OK).Key = s.revoked(0, 1)
		}, Revoked},
		{"a delete of unknown outcome with a revoked key removes the message", func(s *story) {
			s.send("a", "1", OK)
			s.delete(s.receive("a", "1", 1, 2), 2, 3, Unknown).Key = s.revoked(0, 1)
		}, Lost},
		{"a valid key is rejected", func(s *story) {
			early := s.send("a", "", Rejected)
			early.Key, early.Code = s.revoked(1, 2), client.CodeForbidden
		}, Denied},
		{"an unexpected response", func(s *story) { s.h.AddFinding(Unexpected, "418") }, Unexpected},
	}
	testStories(t, tests)
}
