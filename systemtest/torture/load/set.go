package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	membersQueue       = "members"
	mortalMembersQueue = "mortal-members" // its dead members move to deadMembersQueue
	deadMembersQueue   = "dead-members"
	setMessagesQueue   = "set-messages"

	maxMembers = 6 // of a set, without follow-up jobs
)

// The body of a member has the name of its set as its second word, and its only way to end as the last one.
const (
	endsDone      = "done"
	endsDead      = "dead"
	endsCancelled = "cancelled"
	endsAsParent  = "parent" // it is done, and its follow-up job joins the set
)

func followUpOf(parent string) string { return parent + " " + endsDone }

func (w *worker) anyMembersQueue() string {
	return []string{membersQueue, mortalMembersQueue}[w.random.IntN(2)]
}

// createResultQueues creates the queues for kept jobs and sets. Only workers end their jobs, however often leases expire.
func (l *Load) createResultQueues(ctx context.Context) error {
	for _, name := range []string{keptQueue, deadMembersQueue, membersQueue, mortalMembersQueue, setMessagesQueue} {
		settings := client.QueueSettings{VisibilityTimeout: int64(Lease.Seconds()), DeduplicationWindow: 24 * 3_600}
		switch name {
		case keptQueue:
			settings.KeepFinished = int64(queueKeep.Seconds())
		case mortalMembersQueue:
			settings.MaxAttempts, settings.DeadLetterQueue = 1_000, deadMembersQueue
		}
		if err := l.cluster.CreateQueue(ctx, name, settings); err != nil {
			return err
		}
	}
	return nil
}

// runSet creates a set, sends its members and seals it. Members of all sets end before and after the seal.
func (w *worker) runSet(ctx context.Context) {
	name := fmt.Sprint("set-", w.bodies.Add(1))
	created := w.untilDone(ctx, "create a set", func(ctx context.Context) error {
		_, err := w.api.CreateSet(ctx, name, client.SetSettings{Queue: setMessagesQueue, Message: &client.Message{Body: w.secret + " " + name}})
		return ignoreIf(hasCode(err, client.CodeSetExists), err) // an earlier attempt succeeded
	})
	if created.End.IsZero() {
		return
	}
	set := &history.Set{Counts: client.SetCounts{Name: name}}
	for range w.random.IntN(maxMembers + 1) {
		if !w.sendMember(ctx, set) {
			return
		}
	}
	var waiter sync.WaitGroup
	api := w.anyClient()
	waiter.Go(func() { w.awaitSet(ctx, api, name) })
	if w.random.IntN(2) == 0 {
		w.serveSets(ctx)
	}
	set.Sealed = w.untilDone(ctx, "seal a set", func(ctx context.Context) error {
		_, err := w.api.SealSet(ctx, name)
		return err
	})
	w.history.AddSet(set)
	for range 3 { // for the members, their follow-up jobs and the message
		nodes.Pause(ctx, w.upTo(resultPause))
		w.serveSets(ctx)
	}
	waiter.Wait()
}

// sendMember repeats a send with its deduplication key until it is confirmed, or returns false. Some members are kept.
func (w *worker) sendMember(ctx context.Context, set *history.Set) bool {
	end := []string{endsDone, endsDead, endsCancelled, endsAsParent}[w.random.IntN(4)]
	m := client.Message{Set: set.Counts.Name, Key: fmt.Sprint("member-", w.bodies.Add(1)), Keep: time.Duration(w.random.IntN(2)) * time.Minute}
	m.Body = strings.Join([]string{w.secret, m.Set, m.Key, end}, " ")
	set.Members = append(set.Members, m.Body)
	switch end {
	case endsDone:
		set.Counts.Done++
	case endsDead:
		set.Counts.Dead++
	case endsCancelled:
		set.Counts.Cancelled++
	case endsAsParent:
		set.Counts.Done += 2
		set.Members = append(set.Members, followUpOf(m.Body))
	}
	set.Counts.Total = int64(len(set.Members))
	queue := w.anyMembersQueue()
	return !w.untilDone(ctx, "send a member", func(ctx context.Context) error {
		_, err := w.api.Send(ctx, queue, m)
		return err
	}).End.IsZero()
}

func (w *worker) awaitSet(ctx context.Context, api *client.Client, name string) {
	var set client.Set
	span, inTime, err := await(ctx, func(ctx context.Context) (err error) {
		set, err = api.WaitForSet(ctx, name, nil)
		return err
	})
	if !inTime {
		return
	}
	if outcome, _ := w.outcomeOf("wait for a set", err, nil); outcome == history.OK {
		w.history.AddSetEnd(&history.SetEnd{Span: span, Name: name, MessageID: set.MessageID, Counts: set.SetCounts})
	}
}

// serveSets receives the messages of sets that have ended, and then ends the members that are ready.
func (w *worker) serveSets(ctx context.Context) {
	messages, span := w.take(ctx, setMessagesQueue)
	for _, d := range messages {
		counts, _ := d.SetCounts() // the check reports counts that are missing
		w.history.AddSetEnd(&history.SetEnd{Span: span, Name: lastWord(d.Body), MessageID: d.MessageID, Counts: counts, Delivered: true})
		_, err := w.request(ctx, func(ctx context.Context) error { return w.api.Delete(ctx, setMessagesQueue, d.ReceiptHandle) })
		w.outcomeOf("delete the message of a set", err, messageCodes())
	}
	for _, queue := range []string{membersQueue, mortalMembersQueue} {
		members, _ := w.take(ctx, queue)
		for _, d := range members {
			span, err := w.request(ctx, func(ctx context.Context) error { return w.endMember(ctx, queue, d) })
			outcome, code := w.outcomeOf("end a member", err, messageCodes())
			if messageCodes()[code] && lastWord(d.Body) == endsDead { // a retry finds that the member has moved
				outcome = history.Unknown
			}
			w.history.AddMemberEnd(d.Body, span.Start, outcome)
		}
	}
}

func (w *worker) endMember(ctx context.Context, queue string, d client.Delivery) error {
	switch lastWord(d.Body) {
	case endsDead:
		_, err := w.api.Return(ctx, queue, client.ByReceipt(d.ReceiptHandle), client.ReturnOptions{Dead: true})
		return err
	case endsCancelled:
		return w.api.Cancel(ctx, queue, client.ByID(d.MessageID))
	case endsAsParent:
		next := client.Message{Body: followUpOf(d.Body), Set: strings.Fields(d.Body)[1]}
		return w.api.Delete(ctx, queue, d.ReceiptHandle, client.FollowUp{Queue: w.anyMembersQueue(), Message: next})
	}
	return w.api.Delete(ctx, queue, d.ReceiptHandle)
}

// finishSets ends all members and receives the messages of all sets, after the workers have stopped.
func (l *Load) finishSets(ctx context.Context) error {
	w := &worker{Load: l, api: l.allNodes, random: rand.New(rand.NewPCG(l.o.Seed, 0))}
	return nodes.Until(ctx, drainLimit, "all members of sets have ended", func() error {
		w.serveSets(ctx)
		for set, err := range l.allNodes.Sets(ctx) { // one with a cancelled member ends a little later
			if err != nil {
				return err
			}
			if set.Queue == setMessagesQueue && set.Status == "sealed" {
				return fmt.Errorf("set %s has not ended", set.Name)
			}
		}
		// membersQueue comes twice, because a late delete in the other queue can send it a follow-up job.
		for _, name := range []string{membersQueue, mortalMembersQueue, membersQueue, setMessagesQueue} {
			q, err := l.allNodes.Queue(ctx, name)
			if err != nil {
				return err
			}
			if open := q.Ready + q.Leased + q.Delayed; open > 0 {
				return fmt.Errorf("%s contains %d messages", name, open)
			}
		}
		return nil
	})
}
