package fsm

import (
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// output compares the pages of a job's output with its state.
func (v *queueVerifier) output(m *message) {
	if m.live.bytes == 0 {
		return
	}
	head := v.outputPage(m, outputHead)
	if head == nil {
		return
	}
	fits, weight, end := v.q.rec.HadOutput && len(head.Ends) == len(head.Weights), head.Weight, uint64(0)
	for i, number := range outputPages(head) {
		page := head
		if number != outputHead {
			page = v.outputPage(m, number)
		}
		for _, c := range page.GetChunks() {
			fits = fits && c.End >= end+uint64(len(c.Text)) && c.Attempt <= m.live.attempt && utf8.Valid(c.Text)
			end = c.End
		}
		if fits && number != outputHead {
			fits, weight = end == head.Ends[i], weight+head.Weights[i]
		}
	}
	v.must(fits && weight == m.live.bytes && end <= m.live.end, m, "has a state that does not fit its output")
}

// outputPage reads a page that must exist, or returns nil.
func (v *queueVerifier) outputPage(m *message, number uint64) *fsmpb.OutputPage {
	key, page := store.LiveOutputKey(v.id, m.number, number), &fsmpb.OutputPage{}
	value, ok := v.Get(key)
	if v.must(ok, m, "has lost a part of its output"); !ok {
		return nil
	}
	if v.reached.pages++; !v.decodes(key, value, page) {
		return nil
	}
	return page
}
