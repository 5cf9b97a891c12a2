package stream

import (
	"fmt"
	"strconv"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// streamPeek is the JSON of PeekMessage on a stream, which reads one message.
type streamPeek struct {
	numbered
	Queue string `json:"QueueName"`
	wire.OnePeek
}

// peek starts to read a message or to wait for it. Like a subscription, it is not an open operation, and has no result if the stream ends
// first.
func (st *stream) peek(in *streamPeek) {
	query, err := in.Single(in.Queue)
	switch polls := st.hub.Polls; {
	case !decode.IsQueueName(in.Queue):
		err = invalidQueueName(in.Queue)
	case err == nil && !polls.TryTake(st.caller.ID, 1):
		err = &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
			"This node has reached its limit of waits and long polls: %d for all users, and %d for one who is alone. Retry later or use another node.", polls.Max, polls.MaxPerUser())}
	}
	if err != nil {
		st.fail(in.Number, err)
		return
	}
	st.closeOperation()
	go st.awaitPeek(in.Number, query)
}

func (st *stream) awaitPeek(number uint64, query *fsmpb.Query) {
	defer st.recover()
	defer st.hub.Polls.Release(st.caller.ID, 1)
	var held quota.HeldMemory
	defer held.Release()
	messages, err := st.peeked(query, &held)
	if !st.take(1) {
		return
	}
	if err != nil {
		st.fail(number, err)
		return
	}
	defer st.closeOperation()
	b := append(st.beginFrame(make([]byte, 0, held.Text+80)), `,"Results":[{"Number":`...)
	b = append(append(strconv.AppendUint(b, number, 10), `,"Messages":`...), wire.Encoded(messages)...)
	st.write(append(b, "}]}"...))
	if st.hub.Node.Draining() { // its next wait would end at once, too
		st.end(errMove)
	}
}

// peeked runs a query, and returns the field Messages of its result.
func (st *stream) peeked(query *fsmpb.Query, held *quota.HeldMemory) (any, error) {
	result, err := st.hub.Peek(st.ctx, &st.caller, query)
	if err != nil {
		return nil, err
	}
	if after := query.GetPeekMessages().OutputAfter; after != nil {
		found, err := wire.PeekedOutput(st.ctx, st.hub.Responses, st.caller.ID, *after, result, held)
		return found.Messages, err
	}
	found, err := wire.Peeked(st.ctx, st.hub.Responses, st.caller.ID, result, held)
	return found.Messages, err
}
