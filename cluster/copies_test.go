package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// With limits.MaxSubscribers, a log entry has room for the copies of this many small messages.
const publishedPerEntry = 17

// createCrowdedTopic creates the topic q with the most subscribers. Only "all" has room for more than one message, and the
// others miss the rest.
func (c *testCluster) createCrowdedTopic(fifo uint32) {
	create := func(name string, s *fsmpb.QueueSettings) {
		s.Fifo, s.DeduplicationWindowS = fifo, 300
		c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: name, Settings: s}}})
	}
	create("q", &fsmpb.QueueSettings{Topic: 1})
	create("all", &fsmpb.QueueSettings{Topics: []string{"q"}, MaxLength: 1_000, VisibilityTimeoutS: 30})
	inParallel(limits.MaxSubscribers-1, func(i int) {
		create(fmt.Sprint("listener", i), &fsmpb.QueueSettings{Topics: []string{"q"}, MaxLength: 1, DeleteWhenIdleS: 3_600})
	})
}

func inParallel(n int, f func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

func numbersUpTo(n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprint(i+1))
	}
	return bodies
}

// publishBatch sends the numbers from 1 with an idempotency key.
func publishBatch(n int) *fsmpb.Command {
	c := sendCommand("q", "")
	send := c.GetSendMessage()
	send.Messages, send.IdempotencyKey = nil, &fsmpb.IdempotencyKey{Key: "k", RequestHash: []byte("hash")}
	for i := range n {
		send.Messages = append(send.Messages, sendOperation(i+1).Send)
	}
	return c
}

func sentOf(r *fsmpb.Result, count int) (all []string) {
	for _, m := range fsm.SentMessages(r.GetSend(), count) {
		all = append(all, fmt.Sprint(m.Number, " ", m.Duplicate, " ", m.Error.GetCode()))
	}
	return all
}

func TestBatchForATopicTakesSeveralEntries(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		const count = 3 * publishedPerEntry
		t := c.t
		c.createCrowdedTopic(0)
		batch := func() *fsmpb.Command {
			command := publishBatch(count)
			messages := command.GetSendMessage().Messages
			messages[1].Set, messages[20].Key, messages[40].Key, messages[45].Set = "invalid", "same", "same", "invalid"
			return command
		}
		first := c.propose(0, batch())
		var numbers []uint64
		for i, m := range fsm.SentMessages(first.GetSend(), count) {
			if m.Duplicate != (i == 40) || (m.Error != nil) != (i == 1 || i == 45) || m.Duplicate && m.Number != numbers[19] {
				t.Errorf("message %d has the result %+v", i+1, m)
			}
			if m.Error == nil && !m.Duplicate {
				numbers = append(numbers, m.Number)
			}
		}
		if !slices.IsSorted(numbers) || len(slices.Compact(numbers)) != count-3 || first.Replayed == fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
			t.Errorf("the result is %v", first)
		}
		again := c.propose(0, batch())
		if !slices.Equal(sentOf(again, count), sentOf(first, count)) || again.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
			t.Errorf("a retry has the result\n%v, want\n%v", again, first)
		}
		want := slices.DeleteFunc(numbersUpTo(count), func(body string) bool { return body == "2" || body == "41" || body == "46" })
		if got := c.receive(0, "all", 100, 0); !slices.Equal(got, want) {
			t.Errorf("the subscriber has %q", got)
		}
	})
}

// The node of the first attempt fails after the first part of the batch.
func TestRetryCompletesABatchForATopic(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		const count = 2*publishedPerEntry + 1
		t := c.t
		c.createCrowdedTopic(0)
		part, err := c.nodes[0].proposeAlone(t.Context(), publishBatch(count))
		if err != nil || part.GetSend().Stored != publishedPerEntry {
			t.Fatalf("the first part has the result %v, %v", part, err)
		}
		late, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		_, err = c.nodes[0].sendRest(late, publishBatch(count), part)
		if e, _ := errors.AsType[*errcode.Error](err); e == nil || !e.Unknown {
			t.Errorf("after a part was sent, the error is %#v", err)
		}
		c.stop(0)
		c.start(0)
		whole := c.propose(0, publishBatch(count)).GetSend()
		if got := c.receive(0, "all", 100, 0); whole.Stored != count || whole.Numbers[0] != part.GetSend().First || !slices.Equal(got, numbersUpTo(count)) {
			t.Errorf("the result is %v, and the subscriber has %q", whole, got)
		}
	})
}

// Libraries report the failed messages of a partly stored batch as not applied.
func TestLateAttemptStoresNoRejectedRest(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		const count = publishedPerEntry + 2
		c.createCrowdedTopic(0)
		for _, room := range []uint64{publishedPerEntry, count} {
			update := &fsmpb.UpdateQueue{Name: "all", MaxLength: &room}
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: update}})
			sent := c.propose(0, publishBatch(count)).GetSend()
			if sent.Stored != publishedPerEntry || len(sent.Exceptions) != 2 {
				c.t.Errorf("with room for %d messages, the result is %v", room, sent)
			}
		}
		if got := c.receive(0, "all", 100, 0); !slices.Equal(got, numbersUpTo(publishedPerEntry)) {
			c.t.Errorf("the subscriber has %q", got)
		}
	})
}

func TestMergedSendsToATopicKeepTheirOrder(t *testing.T) {
	t.Parallel()
	for _, session := range []string{"", "client"} {
		virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
			const count = 3 * publishedPerEntry
			c.createCrowdedTopic(1)
			var parts []<-chan partResult
			for number := 1; number <= count; number++ {
				o := sendOperation(number)
				o.Send.Group = "g"
				parts = append(parts, c.merge(0, session, o, testDeadline))
			}
			for i, part := range parts {
				if r := <-part; r.err != nil || r.doubt || r.results[0].Error != nil {
					c.t.Fatalf("send %d of the session %q has the result %+v", i+1, session, r)
				}
			}
			if got := c.receive(0, "all", 100, 0); !slices.Equal(got, numbersUpTo(count)) {
				c.t.Errorf("with the session %q the subscriber has %q", session, got)
			}
		})
	}
}

// The deadline of a merged command passes while its first result is on its way. Each part learns what has happened to it.
func TestPartsThatAreNotPutOffKeepTheirResults(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		t, n, deadline := c.t, c.nodes[0], time.Now().Add(time.Minute)
		c.createCrowdedTopic(0)
		c.createQueue(0, "plain")
		var parts []part
		results := make([]partResult, 4)
		for i, p := range []struct {
			queue string
			sends int
		}{{"plain", 1}, {"q", publishedPerEntry - 1}, {"q", 2}, {"q", 1}} {
			operations := &fsmpb.Part{Queue: p.queue, Operations: slices.Repeat([]*fsmpb.Operation{sendOperation(0)}, p.sends)}
			parts = append(parts, part{Part: operations, deadline: deadline, done: func(all []*fsmpb.OperationResult, doubt bool, err *errcode.Error) {
				results[i] = partResult{all, doubt, err}
				time.Sleep(time.Until(deadline))
			}})
		}
		n.merger.proposeParts(admin, lane{sends: true, numbered: true}, parts)
		if results[0].err != nil || results[1].err != nil || len(results[1].results) != publishedPerEntry-1 {
			t.Errorf("the parts that were applied have the results %+v", results[:2])
		}
		if half, none := results[2].err, results[3].err; half == nil || !half.Unknown || none == nil || none.Unknown {
			t.Errorf("the part that was applied in half has the error %#v, and the one that was put off %#v", half, none)
		}
		if got := c.receive(0, "all", 100, 0); len(got) != publishedPerEntry {
			t.Errorf("the subscriber has %d messages", len(got))
		}
	})
}

// Single sends, follow-up jobs and schedules share log entries, and nobody notices that these are full.
func TestCommandsThatArePutOffSucceed(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 1, nil, func(c *virtualCluster) {
		const each = publishedPerEntry + 3
		c.createCrowdedTopic(0)
		c.createQueue(0, "jobs")
		message, planned := sendOperation(0).Send, c.nodes[0].FSM().Now()+5_000
		var jobs []uint64
		for i := range each {
			jobs = append(jobs, c.propose(0, sendCommand("jobs", "job")).GetSend().First)
			c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: &fsmpb.Schedule{
				Name: fmt.Sprint("s", i), Queue: "q", Cron: "0 12 1 7 *", TimeZone: "UTC", NextMs: planned, Message: message,
			}}}})
		}
		inParallel(3*each, func(i int) {
			switch i % 3 {
			case 0:
				c.send(0, "q", "single")
			case 1:
				c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: "s0"}}})
			default:
				c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{
					Queue: "jobs", Receipts: []*fsmpb.Receipt{{Number: jobs[i/3]}}, Send: []*fsmpb.QueuedMessage{{Queue: "q", Message: message}},
				}}})
			}
		})
		time.Sleep(10 * time.Second)
		if got, _ := c.nodes[0].FSM().ReadyMessages("all"); got != 4*each {
			c.t.Errorf("the subscriber has %d messages, want %d", got, 4*each)
		}
	})
}
