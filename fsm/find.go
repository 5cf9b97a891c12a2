package fsm

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// findJobs looks for an ID or a key in the queues after a name. A page ends after MaxPeekExamined queues, or when it is large.
func (v *View) findJobs(by *caller, c *fsmpb.FindJobs) *fsmpb.QueryResult {
	out, examined, size, last := &fsmpb.FoundJobs{}, 0, 0, ""
	lower, upper := store.QueuesAfter(c.After)
	v.scan(lower, upper, func(key, value []byte) bool {
		name := store.QueueName(key)
		if !by.may(fsmpb.Verb_SEND, name) && !by.may(fsmpb.Verb_RECEIVE, name) {
			return true
		}
		if examined == MaxPeekExamined || size >= MaxReceiveBytes {
			out.Next = last
			return false
		}
		q := &fsmpb.Queue{}
		if err := decode(value, q); err != nil {
			v.f.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		examined, last = examined+1, name
		if m := v.jobIn(by, q, c); m != nil {
			out.Jobs, size = append(out.Jobs, m), size+proto.Size(m)
		}
		return true
	})
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Found{Found: out}}
}

// jobIn returns the job of a query if it is in this queue and the caller may see it, or nil. A job that has moved is found where it
// is now.
func (v *View) jobIn(by *caller, q *fsmpb.Queue, c *fsmpb.FindJobs) *fsmpb.PeekedMessage {
	m, err := v.named(by, q, &fsmpb.PeekMessages{Number: c.Number, Key: c.Key, Group: c.Group, Ended: true})
	if err != nil || m.Queue != "" {
		return nil
	}
	m.Queue = q.Name
	return m
}
