package query

import (
	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// peekOutput returns the output of a job after a position. It needs the same permissions as the
// result does (see follow). A job that has died into a dead-letter queue shows what it had written
// until then, because the caller may have no permission for the work of that queue.
func (v *View) peekOutput(by *access.Caller, q *fsmpb.Queue, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	number := c.Number
	if c.Key != "" {
		found, err := v.named(by, q, c)
		if err != nil {
			return &fsmpb.QueryResult{Error: err}
		}
		number = found.Number
	}
	result, isWhole, err := v.followOutput(by, q, number, c.GetOutputAfter())
	if !isWhole && v.frozen == nil {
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
func (v *View) followOutput(by *access.Caller, first *fsmpb.Queue, number, after uint64) (*fsmpb.PeekResult, bool, *fsmpb.Error) {
	for q, notes := first, 0; q != nil && notes <= limits.MaxDeadLetterChain; notes++ {
		m := v.messageState(q.Id, number)
		if m.State != jobstate.Moved && m.Live.End == 0 {
			content := v.Message(q.Id, number)
			if content == nil {
				break
			}
			if !m.Stored {
				m.Extras = jobstate.ExtrasOf(content)
			}
			m.Sender = content.Sender
		}
		if err := by.Lacks(fsmpb.Verb_RECEIVE, q.Name); err != nil && m.Sender != by.ID {
			return nil, true, err
		}
		job := &fsmpb.PeekedMessage{Number: number, State: m.State, KeepS: jobstate.KeepOf(q, &m)}
		if m.State == jobstate.Moved {
			if q = Get(v, store.QueueKey(m.Output), &fsmpb.Queue{}); m.Flags&jobstate.DiedHere == 0 {
				continue
			}
			job.State, job.Queue = jobstate.Dead, m.Output
		} else if q != first {
			job.Queue = q.Name
		}
		r := outputReader{position: after, end: m.Live.End}
		isWhole := after >= r.end || m.State != jobstate.Moved && m.Live.Bytes == 0 || r.readPages(v, q.GetId(), number)
		r.add(&fsmpb.OutputChunk{Attempt: m.Live.Attempt, End: r.end}) // the newest bytes may be lost
		hasEnded := job.State >= jobstate.Dead && r.position >= r.end
		return &fsmpb.PeekResult{Messages: []*fsmpb.PeekedMessage{job}, Output: r.chunks, OutputEnded: hasEnded}, isWhole, nil
	}
	return nil, false, errcode.Reject(errcode.MessageNotFound)
}

// outputReader collects the chunks for one response.
type outputReader struct {
	position uint64 // the end of the newest chunk
	end      uint64 // of the job's output. Its pages can have more, because they are read later
	chunks   []*fsmpb.OutputChunk
	weight   uint32
}

func (r *outputReader) isFull() bool {
	return r.weight >= limits.MaxOutputWriteBytes || r.position >= r.end
}

// readPages adds the chunks of the pages after the position. It returns false if a page is missing.
func (r *outputReader) readPages(v *View, queue, number uint64) bool {
	head := Get(v, store.LiveOutputKey(queue, number, jobstate.OutputHead), &fsmpb.OutputPage{})
	if head == nil {
		return false
	}
	for i, pageNumber := range jobstate.OutputPages(head) {
		page := head
		if pageNumber != jobstate.OutputHead {
			if head.Ends[i] <= r.position || r.isFull() {
				continue
			}
			if page = Get(v, store.LiveOutputKey(queue, number, pageNumber), &fsmpb.OutputPage{}); page == nil {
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
	part := &fsmpb.OutputChunk{Attempt: c.Attempt, End: end, Text: codec.LastBytes(c.Text[:end-start], end-r.position)}
	r.weight += jobstate.WeightAfter(r.chunks, part)
	r.chunks, r.position = jobstate.AppendChunk(r.chunks, part), end
}
