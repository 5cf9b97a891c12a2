package stream

import (
	"context"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// goroutineBytes is the memory of a goroutine that waits for the leader.
const goroutineBytes = 16 << 10

// shortestLeaderWait lets a node that was suspended hear from its leader again.
const shortestLeaderWait = 250 * time.Millisecond

// heartbeat is the JSON of Heartbeat. It shows that the client is alive, and asks which of its jobs it has lost or should interrupt.
type heartbeat struct {
	numbered
	Queue   string                     `json:"QueueName"`
	Handles decode.BoundedList[string] `json:"ReceiptHandles"`
	Worker  string                     `json:"Worker"` // for the lists, if the stream has no subscription
}

// heartbeat responds from the state of this node if that is current and finds nothing wrong. Otherwise it asks the leader, because the
// state may be older than a lease, a cancellation or a credential. It waits for an election, and then its error makes the worker move.
func (w *writes) heartbeat(in *heartbeat) {
	st, f, contact := w.st, w.frame, w.st.hub.Node.Contact()
	if (in.Queue != "" || len(in.Handles) > 0) && !decode.IsQueueName(in.Queue) {
		st.fail(in.Number, invalidQueueName(in.Queue))
		return
	}
	if len(in.Worker) > limits.MaxWorkerBytes {
		st.fail(in.Number, errLongWorker)
		return
	}
	isListed := st.noteHeld(in.Queue, len(in.Handles), w.deadline.Add(-wire.RequestTime))
	if len(in.Handles) == 0 && contact.Silence < contact.Election && st.hasSubscription() { // its long polls check the credential
		st.answerIdle(f, in.Number)
		return
	}
	query, err := w.heartbeatQuery(in)
	if err != nil {
		st.fail(in.Number, err)
		return
	}
	wait := wire.RequestTime
	if !contact.Current {
		// A worker that has come during the silence may find no leader at any node, so it must not move on quickly.
		if contact.Silence < time.Since(st.opened) {
			wait = min(wait, max(contact.Election-contact.Silence, shortestLeaderWait))
		}
	} else if result, err := st.caller.ReadStale(st.ctx, query); err == nil && isAllWell(result.GetLostLeases()) {
		st.answerHeartbeat(in, nil, isListed)
		return
	}
	if !f.held.Grow(f.held.N + goroutineBytes + int64(len(in.Handles))*wire.FieldBytes) {
		st.fail(in.Number, wire.BodyError(wire.ErrBodiesFull, wire.MaxBodyBytes, st.hub.Bodies))
		return
	}
	f.users.Add(1)
	go func() {
		defer f.release()
		defer st.recover()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(st.ctx), wait)
		defer cancel()
		result, err := st.caller.Read(ctx, query)
		if err != nil {
			st.fail(in.Number, err)
			return
		}
		st.answerHeartbeat(in, result.GetLostLeases(), isListed)
	}()
}

// answerHeartbeat writes the result of a heartbeat whose leases have been checked. leases can be nil.
func (st *stream) answerHeartbeat(in *heartbeat, leases *fsmpb.LostLeases, isListed bool) {
	if jobs := len(in.Handles) - len(leases.GetPositions()); jobs > 0 && !isListed {
		st.noteDraining(in, jobs)
	}
	st.respond(1, func(b []byte) []byte {
		b = beginResult(b, in.Number)
		if lost := leases.GetPositions(); len(lost) > 0 {
			b = append(append(b, `,"Lost":`...), wire.Encoded(lost)...)
		}
		if interrupt := leases.GetInterrupt(); len(interrupt) > 0 {
			b = append(append(b, `,"Interrupt":`...), wire.Encoded(interrupt)...)
		}
		return append(b, '}')
	})
}

func isAllWell(l *fsmpb.LostLeases) bool { return len(l.GetPositions())+len(l.GetInterrupt()) == 0 }

func (st *stream) hasSubscription() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.subscriptions) > 0
}

// answerIdle responds to the heartbeat of a worker without jobs. If no other operation would wait, it needs no goroutine for that.
func (st *stream) answerIdle(f *frame, number uint64) {
	if len(f.operations) > 1 {
		st.succeed(number)
		return
	}
	b := append(st.beginFrame(make([]byte, 0, 80)), `,"Results":[{"Number":`...)
	st.write(append(strconv.AppendUint(b, number, 10), "}]}"...))
	st.closeOperation()
}

func (w *writes) heartbeatQuery(in *heartbeat) (*fsmpb.Query, error) {
	if len(in.Handles) == 0 {
		check := &fsmpb.CheckPrincipal{}
		if in.Queue != "" {
			check.Right = &fsmpb.Right{Verb: fsmpb.Verb_RECEIVE, Pattern: in.Queue}
		}
		return &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: check}}, nil
	}
	receipts := make([]*fsmpb.Receipt, len(in.Handles))
	for i, handle := range in.Handles {
		var err error
		if receipts[i], err = w.receipt(handle); err != nil {
			return nil, err
		}
	}
	return &fsmpb.Query{Op: &fsmpb.Query_CheckLeases{CheckLeases: &fsmpb.CheckLeases{Queue: in.Queue, Receipts: receipts}}}, nil
}
