package httpd

import (
	"context"
	"strconv"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// goroutineBytes is the memory of a goroutine that waits for the leader.
const goroutineBytes = 16 << 10

// heartbeat is the JSON of Heartbeat. It shows that the client is alive, and asks which of its jobs it has lost.
type heartbeat struct {
	numbered
	Queue   string              `json:"QueueName"`
	Handles boundedList[string] `json:"ReceiptHandles"`
}

// heartbeat responds from the state of this node if that finds nothing wrong. Otherwise it asks the leader, because the state may be
// older than a lease or a credential.
func (w *writes) heartbeat(in *heartbeat) {
	st, f, deadline := w.st, w.frame, w.deadline
	if (in.Queue != "" || len(in.Handles) > 0) && !isQueueName(in.Queue) {
		st.fail(in.Number, invalidQueueName(in.Queue))
		return
	}
	if len(in.Handles) == 0 && st.hasSubscription() { // its long polls check the credential
		st.answerIdle(f, in.Number)
		return
	}
	query, err := w.heartbeatQuery(in)
	if err != nil {
		st.fail(in.Number, err)
		return
	}
	if result, err := st.caller.ReadStale(st.ctx, query); err == nil && len(result.GetLostLeases().GetPositions()) == 0 {
		st.succeed(in.Number)
		return
	}
	if !f.held.grow(f.held.n + goroutineBytes + int64(len(in.Handles))*fieldBytes) {
		st.fail(in.Number, st.server.bodyError(errBodiesFull, maxBodyBytes))
		return
	}
	f.users.Add(1)
	go func() {
		defer f.release()
		defer st.recover()
		ctx, cancel := context.WithDeadline(context.WithoutCancel(st.ctx), deadline)
		defer cancel()
		result, err := st.caller.Read(ctx, query)
		if err != nil {
			st.fail(in.Number, err)
			return
		}
		st.respond(1, func(b []byte) []byte {
			b = beginResult(b, in.Number)
			if lost := result.GetLostLeases().GetPositions(); len(lost) > 0 {
				b = append(append(b, `,"Lost":`...), encoded(lost)...)
			}
			return append(b, '}')
		})
	}()
}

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
