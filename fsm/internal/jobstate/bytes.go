package jobstate

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// OpenBytes returns what a job in a list counts, whatever this command has added to it so far.
func (m *Message) OpenBytes() int64 {
	return limits.JobOverhead + int64(m.Size) + int64(m.ListedSteps) + int64(m.Live.Bytes)
}

// FinishedBytes returns what a finished job counts. A note counts nothing.
func (m *Message) FinishedBytes(resultBytes int) int64 {
	if m.State == Moved {
		return 0
	}
	return limits.JobOverhead + int64(m.Weight()+resultBytes) + int64(m.Live.Bytes)
}

// BytesOfNew returns what a new job with this content counts for quotas.
func BytesOfNew(content []byte) int64 { return limits.JobOverhead + int64(len(content)) }

// ReadFinishedBytes is Message.FinishedBytes for a stored job.
func ReadFinishedBytes(r txn.Scanner, queue uint64, m *Message) int64 {
	if m.Flags&LargeResult == 0 {
		return m.FinishedBytes(len(m.Output))
	}
	result, _ := r.Get(store.OutputKey(queue, m.Number))
	return m.FinishedBytes(len(result))
}

// WeightOfTries returns what the counted tries of steps add to the size of a job.
func WeightOfTries(all []*fsmpb.Try) (bytes uint32) {
	for _, t := range all {
		bytes += uint32(len(t.Name) + len(t.Error) + tryOverhead)
	}
	return bytes
}

// Each write of a try rewrites the record. Beyond MaxTriesBytes, it therefore keeps only
// ShortTryErrorBytes of further errors.
const (
	MaxTriesBytes      = 64 << 10
	ShortTryErrorBytes = 64
	tryOverhead        = 48 // like limits.StepOverhead
)

// One log entry rewrites at most MaxRewrittenBytes of the records of tries above SmallTriesBytes. Nodes
// repeat the other operations of a stream, as they do with moves.
const (
	SmallTriesBytes   = 8 << 10
	MaxRewrittenBytes = 4 << 20
)
