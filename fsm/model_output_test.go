package fsm

import (
	"fmt"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// modelOutput has all output of a job in one list. The speaker writes too little for a job to
// lose its oldest, so TestOutputKeepsItsNewestText covers that.
type modelOutput struct {
	chunks    []*fsmpb.OutputChunk
	bytes     int
	base, end uint64
	attempt   uint32
	continues bool // the latest run has neither failed nor been cut off
}

func (o *modelOutput) deliver() {
	if !o.continues {
		o.attempt++
	}
	o.base, o.continues = o.end, false
}

func (m *model) writeOutput(q *modelQueue, r *fsmpb.Receipt, o *fsmpb.Output) {
	x, _ := m.received(q, r)
	if x == nil || o == nil {
		return
	}
	live := &x.live
	start := live.base + o.Offset
	end := start + uint64(len(o.Text))
	if end <= live.end {
		return
	}
	if live.end == 0 {
		earlier := slices.DeleteFunc(slices.Clone(x.failures), func(f *fsmpb.Failure) bool { return f.Delivery == x.deliveries })
		live.attempt, live.continues = max(x.attempts, uint32(len(earlier))+1), false
	}
	text := strings.ToValidUTF8(string(o.Text[max(start, live.end)-start:]), "")
	live.end = end
	t, schedules := m.quotaOf(q), int64(0)
	for _, other := range m.queues {
		if m.quotaOf(other) == t && m.level >= outputRoomLevel {
			schedules += other.scheduleBytes()
		}
	}
	if text == "" || t.GetMaxBytes() > 0 && 2*(m.usageOf(t).OpenBytes-schedules) >= t.MaxBytes-schedules {
		return
	}
	last := len(live.chunks) - 1
	if last < 0 || live.chunks[last].Attempt != live.attempt || live.chunks[last].End != end-uint64(len(text)) {
		live.chunks, last = append(live.chunks, &fsmpb.OutputChunk{Attempt: live.attempt}), last+1
		live.bytes += 32
	}
	live.chunks[last].End, live.chunks[last].Text = end, append(live.chunks[last].Text, text...)
	live.bytes += len(text)
}

const outputOfJob = "output of %d/%d: up to %d, %x"

func (q *modelQueue) outputLines() (lines []string) {
	for _, x := range slices.Concat(q.messages, q.finished) {
		if x.live.end != 0 {
			lines = append(lines, fmt.Sprintf(outputOfJob, q.id, x.number, x.live.end, encode(&fsmpb.OutputPage{Chunks: x.live.chunks})))
		}
	}
	return lines
}

func (s *stored) addOutput(queue uint64, m jobstate.Message) {
	read := func(page uint64) *fsmpb.OutputPage {
		value, _ := s.r.Get(store.LiveOutputKey(queue, m.Number, page))
		return decoded(s.t, value, &fsmpb.OutputPage{})
	}
	all := &fsmpb.OutputPage{}
	for _, page := range jobstate.OutputPages(read(jobstate.OutputHead)) {
		for _, c := range read(page).Chunks {
			all.Chunks = jobstate.AppendChunk(all.Chunks, c)
		}
	}
	s.note(outputOfJob, queue, m.Number, m.Live.End, encode(all))
}

// addOutput gives output to some writes of a command.
func (s *speaker) addOutput(t *rapid.T, c *fsmpb.Command) {
	output := func() *fsmpb.Output {
		if !oneIn(t, "output", 3) {
			return nil
		}
		text := strings.Repeat("a€", one(t, "length of the output", []int{1, 0, 2, 30, 600}))
		return &fsmpb.Output{Offset: one(t, "offset", []uint64{0, 4, 2, 8, 128, 3_000}), Text: []byte(text)}
	}
	changes, returns := c.GetChangeVisibility().GetChanges(), c.GetReturnMessage().GetReturns()
	if d := c.GetDeleteMessage(); d != nil {
		d.Output = output()
	}
	for _, part := range c.GetMerged().GetParts() {
		for _, o := range part.Operations {
			switch {
			case o.Change != nil:
				changes = append(changes, o.Change)
			case o.Return != nil:
				returns = append(returns, o.Return)
			case o.Delete != nil:
				o.Output = output()
			}
		}
	}
	for _, change := range changes {
		change.Output = output()
	}
	for _, r := range returns {
		r.Output = output()
	}
}
