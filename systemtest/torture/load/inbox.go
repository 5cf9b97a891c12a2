package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// An inbox is a key that gets sends with IfExistsSignal. Its job reads the payload and one signal,
// restarts, and reads another signal. The other messages must pass to its successors.

const (
	inboxesQueue = "inboxes"
	inboxSends   = 8 // for each key
	openInboxes  = 3

	restartedSuffix = " restarted" // of the payload after a restart
	echoSuffix      = " echo"      // of a payload whose job sends to its own key
	deadlySuffix    = " deadly"    // of a message whose job dies, and stays dead
)

type inboxSender struct {
	*worker
	keys int
}

// step fills one inbox. Half of them get their messages faster than a job reads them. In the
// others, the sends race with the waits, restarts and ends of the jobs.
func (w *inboxSender) step(ctx context.Context) {
	defer nodes.Pause(ctx, w.upTo(visitPause))
	if open, err := w.countOpenInboxes(ctx); err != nil || open >= openInboxes {
		return
	}
	w.keys++
	isSlow, dies, isCancelled := w.keys%2 == 0, w.keys%16 == 1, w.keys%8 == 6
	m := client.Message{Key: fmt.Sprint("inbox-", w.keys), IfExists: client.IfExistsSignal}
	count := inboxSends
	if dies {
		count = 2
	}
	for i := 0; i < count && ctx.Err() == nil; i++ {
		m.Body = w.token()
		if dies {
			m.Body += deadlySuffix
		} else if i == 0 && !isCancelled {
			m.Body += echoSuffix
		}
		w.post(ctx, m, isCancelled)
		if isSlow {
			nodes.Pause(ctx, w.upTo(visitPause))
		}
	}
	if isCancelled {
		w.confirms(ctx, "cancel an inbox", messageCodes(), func(ctx context.Context) error {
			return w.api.Cancel(ctx, inboxesQueue, client.ByKey(m.Key))
		})
	}
}

// post records a send before its request, too, because a handler can outlast its killed worker.
func (w *worker) post(ctx context.Context, m client.Message, isCancelled bool) {
	s := history.InboxSend{Cancelled: isCancelled}
	s.Value, s.Outcome = m.Body, history.Unknown
	w.history.AddInboxSend(s)
	send := func(ctx context.Context, key client.SendOption) error {
		sent, err := w.api.Send(ctx, inboxesQueue, m, key)
		if err == nil {
			s.Job = sent.MessageID
		}
		return err
	}
	s.Signal = w.repeatWithKey(ctx, "send to an inbox", m.Body, send)
	w.history.AddInboxSend(s)
}

func (l *Load) countOpenInboxes(ctx context.Context) (int64, error) {
	q, err := l.allNodes.Queue(ctx, inboxesQueue)
	return q.Ready + q.Leased + q.Delayed, err
}

func (s *stepWorker) runInbox(ctx context.Context, d client.Delivery) error {
	s.endIfKilled()
	if strings.HasSuffix(d.Body, deadlySuffix) {
		return client.GiveUp(errPlanned)
	}
	time.Sleep(rand.N(visitPause / 2)) // sends meet a running job
	body, err := client.WaitFor[string](ctx, d, client.MessageSignal, history.WaitTime)
	if client.IsFailure(err) {
		body = history.TimedOut
	} else if err != nil {
		return err
	}
	// Even a short round needs a send between a delivery and its restart or delete.
	if strings.Contains(d.Body, echoSuffix) {
		s.endIfKilled()
		w := &worker{Load: s.Load, api: s.allNodes, random: rand.New(rand.NewPCG(rand.Uint64(), 0))}
		w.post(ctx, client.Message{Body: s.token(), Key: d.Key(), IfExists: client.IfExistsSignal}, false)
	}
	read := func(index int, body string) {
		place := history.InboxPlace{Job: d.MessageID, Index: index}
		s.history.AddInboxRead(history.InboxRead{InboxPlace: place, At: time.Now(), Body: body})
	}
	if rand.IntN(4) == 0 { // the node has another path for an end with follow-up jobs
		d.Send(bookingsQueue, client.Message{Body: s.secret})
	}
	if strings.HasSuffix(d.Body, restartedSuffix) {
		read(2, body)
		s.mayDie()
		return nil
	}
	read(0, d.Body)
	read(1, body)
	s.mayDie()
	return d.Restart(ctx, d.Body+restartedSuffix)
}

// readDeadInboxes records the messages that dead jobs hold. It fails while other jobs are left.
func (l *Load) readDeadInboxes(ctx context.Context) error {
	start := time.Now()
	if open, err := l.countOpenInboxes(ctx); err != nil {
		return err
	} else if open > 0 {
		return fmt.Errorf("%d jobs in %s have not ended", open, inboxesQueue)
	}
	for job, err := range l.allNodes.Peek(ctx, inboxesQueue, client.Filter{State: client.Dead}) {
		if err == nil {
			job, err = l.allNodes.PeekOne(ctx, inboxesQueue, client.ByID(job.MessageID))
		}
		if err != nil {
			return err
		}
		if !strings.HasSuffix(job.Body, deadlySuffix) {
			return nodes.Permanent(fmt.Errorf("the inbox %s has died: %+v", job.MessageID, job.Failures))
		}
		bodies := []string{job.Body}
		for _, e := range job.Steps {
			bodies = append(bodies, e.Value)
		}
		for i, body := range bodies {
			place := history.InboxPlace{Job: job.MessageID, Index: i}
			l.history.AddInboxRead(history.InboxRead{InboxPlace: place, Body: body, Held: true})
		}
	}
	l.history.SetInboxesDrained(start)
	return nil
}
