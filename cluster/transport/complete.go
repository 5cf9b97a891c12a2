package transport

import "github.com/fastqueue/fastqueue/cluster/clusterpb"

// completers is the number of goroutines that add the messages to the receives of one member. They
// can wait for the disk, which must not delay the member's other responses. Each one waits while
// the outbox has a full frame, so their number also bounds the memory for a slow member.
const completers = 8

// completersPerQueue leaves some completers to the other queues while one backlog comes from disk.
const completersPerQueue = completers / 2

// incomplete is the response to a receive before Options.Complete.
type incomplete struct {
	id, queue uint64
	response  *clusterpb.Response
}

// incompletes are the receives that wait for a completer. The mutex of their exchange guards them.
type incompletes struct {
	ready []incomplete
	// admitted counts the receives of each queue that are ready or with a completer.
	admitted map[uint64]int
	// held has the further receives of each queue.
	held map[uint64][]incomplete
}

// add reports whether the receive is ready for a completer.
func (w *incompletes) add(r incomplete) bool {
	if w.admitted == nil {
		w.admitted, w.held = map[uint64]int{}, map[uint64][]incomplete{}
	}
	if w.admitted[r.queue] == completersPerQueue {
		w.held[r.queue] = append(w.held[r.queue], r)
		return false
	}
	w.admitted[r.queue]++
	w.ready = append(w.ready, r)
	return true
}

// finish gives the place of a completed receive to the next one of its queue.
func (w *incompletes) finish(queue uint64) {
	if held := w.held[queue]; len(held) > 0 {
		w.ready, w.held[queue] = append(w.ready, held[0]), held[1:]
		held[0] = incomplete{}
	} else if w.admitted[queue]--; w.admitted[queue] == 0 {
		delete(w.admitted, queue)
		delete(w.held, queue)
	}
}

// completeReceives runs until the stream ends.
func (e *exchange) completeReceives() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for !e.ended {
		ready := e.incomplete.ready
		if len(ready) == 0 || e.out.bytes > maxFrame {
			e.mayComplete.Wait()
			continue
		}
		next := ready[0]
		ready[0], e.incomplete.ready = incomplete{}, ready[1:]
		e.mu.Unlock()
		e.complete(next.response)
		e.enqueue(encodeResponse(next.response, next.id), 0)
		e.mu.Lock()
		e.incomplete.finish(next.queue)
	}
}
