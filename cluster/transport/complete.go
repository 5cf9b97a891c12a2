package transport

import "github.com/fastqueue/fastqueue/cluster/clusterpb"

// completers is the number of goroutines that add the messages to the receives of one member. They
// can wait for the disk, which must not delay the member's other responses. Each one waits while
// the outbox has a full frame, so their number also bounds the memory for a slow member.
const completers = 8

// incomplete is the response to a receive before Options.Complete.
type incomplete struct {
	id       uint64
	response *clusterpb.Response
}

// completeReceives runs until the stream ends.
func (e *exchange) completeReceives() {
	for next, ok := e.nextIncomplete(); ok; next, ok = e.nextIncomplete() {
		e.complete(next.response)
		e.enqueue(encodeResponse(next.response, next.id), 0)
	}
}

func (e *exchange) nextIncomplete() (next incomplete, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for !e.ended && (len(e.incomplete) == 0 || e.out.bytes > maxFrame) {
		e.mayComplete.Wait()
	}
	if e.ended {
		return next, false
	}
	next, e.incomplete[0] = e.incomplete[0], incomplete{}
	e.incomplete = e.incomplete[1:]
	return next, true
}
