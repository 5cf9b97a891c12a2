package jobstate

import (
	"encoding/binary"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

const (
	OutputHead      = 0 // the number of that page
	OutputHeadBytes = 2 << 10
	OutputPageBytes = 32 << 10
	// OutputBreakBytes is what a gap or a new attempt weighs in addition to its text.
	OutputBreakBytes = 32
)

// liveOutput is the part of a message's state for its output. It is zero until the first write.
type liveOutput struct {
	End     uint64 // the position after the newest byte
	Base    uint64 // the position at which the latest delivery has begun
	Bytes   uint32 // the weight of all pages; 0: there are none
	Attempt uint32
	Repeats bool // the next run begins a new attempt
}

// BeginRun runs for each delivery.
func (o *liveOutput) BeginRun() {
	if o.End == 0 {
		return
	}
	if o.Repeats {
		o.Attempt++
	}
	o.Base, o.Repeats = o.End, true
}

// EndRun notes that a run has neither failed nor been cut off.
func (o *liveOutput) EndRun() { o.Repeats = false }

func (o *liveOutput) appendTo(b []byte) []byte {
	for _, v := range [...]uint64{o.End, o.Base, uint64(o.Bytes), uint64(o.Attempt), codec.BitIf(o.Repeats, 1)} {
		b = binary.AppendUvarint(b, v)
	}
	return b
}

// cut reads what appendTo wrote, and returns the rest.
func (o *liveOutput) cut(b []byte) (rest []byte, ok bool) {
	var v [5]uint64
	rest, ok = codec.CutNumbers(b, v[:])
	*o = liveOutput{End: v[0], Base: v[1], Bytes: uint32(v[2]), Attempt: uint32(v[3]), Repeats: v[4] != 0}
	return rest, ok
}

// HasEntriesOrOutput reports whether the store has step records or output of a job.
func (m *Message) HasEntriesOrOutput() bool { return m.Entries > 0 || m.Live.Bytes > 0 }

// continuesChunks reports whether a chunk has the attempt of the last one, and follows it without a gap.
func continuesChunks(chunks []*fsmpb.OutputChunk, next *fsmpb.OutputChunk) bool {
	if len(chunks) == 0 {
		return false
	}
	last := chunks[len(chunks)-1]
	return last.Attempt == next.Attempt && last.End+uint64(len(next.Text)) == next.End
}

// WeightAfter returns what a chunk adds to the weight of a job's output.
func WeightAfter(chunks []*fsmpb.OutputChunk, next *fsmpb.OutputChunk) uint32 {
	if continuesChunks(chunks, next) {
		return uint32(len(next.Text))
	}
	return uint32(len(next.Text)) + OutputBreakBytes
}

// AppendChunk adds a copy of a chunk to a list, if possible as a part of the last one.
func AppendChunk(chunks []*fsmpb.OutputChunk, next *fsmpb.OutputChunk) []*fsmpb.OutputChunk {
	if !continuesChunks(chunks, next) {
		chunks = append(chunks, &fsmpb.OutputChunk{Attempt: next.Attempt})
	}
	last := chunks[len(chunks)-1]
	last.End, last.Text = next.End, append(last.Text, next.Text...)
	return chunks
}

// OutputPages returns the numbers of the pages that a head lists, and last that of the head.
func OutputPages(head *fsmpb.OutputPage) (pages []uint64) {
	for i := range head.Ends {
		pages = append(pages, head.Dropped+1+uint64(i))
	}
	return append(pages, OutputHead)
}
