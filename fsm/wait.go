package fsm

import "github.com/fastqueue/fastqueue/fsm/fsmpb"

// A caller can wait for the end of a job or a set, for output, or for a deduplication key. The leader holds its query, and runs it again when a batch
// has changed its subject. Waiting is no part of the state.

// Subject is what a query waits for: the number of a job, or a deduplication key or the name of a set. Equal names in different
// queues only cause another look.
type Subject struct {
	Number uint64
	Name   string
}

// Changes says which waits a batch may have ended.
type Changes struct {
	Subjects []Subject
	Outputs  []uint64 // the numbers of the jobs with new output
	All      bool     // a queue was purged, or keeps its jobs for a shorter time
}

// publishChanges reports the changes of a batch that is committed.
func (f *FSM) publishChanges() {
	if counts := &f.state.newOutput; *counts != (outputCounts{}) {
		f.published.StoredOutput.Add(counts.stored)
		f.published.MissingOutput.Add(counts.missing)
		*counts = outputCounts{}
	}
	c := &f.state.changes
	if f.options.OnChange != nil && (c.All || len(c.Subjects)+len(c.Outputs) > 0) {
		f.options.OnChange(*c)
	}
	clear(c.Subjects)
	c.Subjects, c.Outputs, c.All = c.Subjects[:0], c.Outputs[:0], false
}

// SubjectOf returns what a query waits for. One for the end of a job must name it by its number, because its key can be free by then.
func SubjectOf(q *fsmpb.Query) Subject {
	if set := q.GetGetSet(); set != nil {
		return Subject{Name: set.Name}
	}
	return Subject{Number: q.GetPeekMessages().GetNumber(), Name: q.GetPeekMessages().GetKey()}
}
