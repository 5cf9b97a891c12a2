package httpd

import (
	"fmt"
	"strconv"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// streamPeek is the JSON of PeekMessage on a stream, which reads one message.
type streamPeek struct {
	numbered
	Queue string `json:"QueueName"`
	onePeek
}

// peek starts to read a message or to wait for it. Like a subscription, it is not an open operation, and has no result if the stream ends
// first.
func (st *stream) peek(in *streamPeek) {
	query, err := in.single(in.Queue)
	switch polls := st.server.polls; {
	case !isQueueName(in.Queue):
		err = invalidQueueName(in.Queue)
	case err == nil && !polls.tryTake(st.caller.ID, 1):
		err = &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
			"This node has reached its limit of waits and long polls: %d for all users, and %d for one. Retry later or use another node.", polls.max, polls.maxPerUser())}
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
	defer st.server.polls.release(st.caller.ID, 1)
	var held heldMemory
	defer held.release()
	found, err := st.server.peek(st.ctx, &st.caller, query, &held)
	if !st.take(1) {
		return
	}
	if err != nil {
		st.fail(number, err)
		return
	}
	defer st.closeOperation()
	b := append(st.beginFrame(make([]byte, 0, held.text+80)), `,"Results":[{"Number":`...)
	b = append(append(strconv.AppendUint(b, number, 10), `,"Messages":`...), encoded(found.Messages)...)
	st.write(append(b, "}]}"...))
	if st.server.node.Draining() { // its next wait would end at once, too
		st.end(errMove)
	}
}
