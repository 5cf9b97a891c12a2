package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// peekOutput returns the output of a job after a position. It needs the same permissions as the
// result does (see follow). A job that has died into a dead-letter queue shows what it had written
// until then, because the caller may have no permission for the work of that queue.
func (v *View) peekOutput(by *caller, q *fsmpb.Queue, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	number := c.Number
	if c.Key != "" {
		found, err := v.named(by, q, c)
		if err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
		number = found.Number
	}
	result, isWhole, err := v.followOutput(by, q, number, c.GetOutputAfter())
	if !isWhole && v.r == nil {
		v.freeze() // it may have moved, or lost its oldest page, between two reads
		result, _, err = v.followOutput(by, q, number, c.GetOutputAfter())
	}
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: result}}
}

// followOutput is follow for output. It reads the content only of a job that has written nothing.
// It also reports whether it has found all records that it has looked for.
func (v *View) followOutput(by *caller, first *fsmpb.Queue, number, after uint64) (*fsmpb.PeekResult, bool, *fsmpb.Error) {
	for q, notes := first, 0; q != nil && notes <= MaxDeadLetterChain; notes++ {
		m := v.messageState(q.Id, number)
		if m.state != moved && m.live.end == 0 {
			content := v.Message(q.Id, number)
			if content == nil {
				break
			}
			if !m.stored {
				m.extras = extrasOf(content)
			}
			m.sender = content.Sender
		}
		if err := by.lacks(fsmpb.Verb_RECEIVE, q.Name); err != nil && m.sender != by.id {
			return nil, true, err
		}
		job := &fsmpb.PeekedMessage{Number: number, State: m.state, KeepS: keepOf(q, &m)}
		if m.state == moved {
			if q = get(v, store.QueueKey(m.output), &fsmpb.Queue{}); m.flags&diedHere == 0 {
				continue
			}
			job.State, job.Queue = dead, m.output
		} else if q != first {
			job.Queue = q.Name
		}
		r := outputReader{position: after, end: m.live.end}
		isWhole := after >= r.end || m.state != moved && m.live.bytes == 0 || r.readPages(v, q.GetId(), number)
		r.add(&fsmpb.OutputChunk{Attempt: m.live.attempt, End: r.end}) // the newest bytes may be lost
		hasEnded := job.State >= dead && r.position >= r.end
		return &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{job}, Output: r.chunks, OutputEnded: hasEnded}, isWhole, nil
	}
	return nil, false, reject(CodeMessageNotFound)
}

// outputReader collects the chunks for one response.
type outputReader struct {
	position uint64 // the end of the newest chunk
	end      uint64 // of the job's output. Its pages can have more, because they are read later
	chunks   []*fsmpb.OutputChunk
	weight   uint32
}

func (r *outputReader) isFull() bool { return r.weight >= MaxOutputWriteBytes || r.position >= r.end }

// readPages adds the chunks of the pages after the position. It returns false if a page is missing.
func (r *outputReader) readPages(v *View, queue, number uint64) bool {
	head := get(v, store.LiveOutputKey(queue, number, outputHead), &fsmpb.OutputPage{})
	if head == nil {
		return false
	}
	for i, pageNumber := range outputPages(head) {
		page := head
		if pageNumber != outputHead {
			if head.Ends[i] <= r.position || r.isFull() {
				continue
			}
			if page = get(v, store.LiveOutputKey(queue, number, pageNumber), &fsmpb.OutputPage{}); page == nil {
				return false
			}
		}
		for _, chunk := range page.Chunks {
			r.add(chunk)
		}
	}
	return true
}

// add adds the part of a chunk between the position and the end.
func (r *outputReader) add(c *fsmpb.OutputChunk) {
	start, end := c.End-uint64(len(c.Text)), min(c.End, r.end)
	if r.isFull() || end <= r.position || start > end || start == end && c.End > r.end {
		return
	}
	part := &fsmpb.OutputChunk{Attempt: c.Attempt, End: end, Text: lastBytes(c.Text[:end-start], end-r.position)}
	r.weight += weightAfter(r.chunks, part)
	r.chunks, r.position = appendChunk(r.chunks, part), end
}
