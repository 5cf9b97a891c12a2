package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A restart begins a job again with a new payload and no entries, so a loop can run forever under
// one ID. It deletes the old entries and links at once, which counts for maxMovedBytes. So nothing
// of an earlier turn is left that a later one could mistake for its own.

// metaAttribute has what a library knows of a body beyond its JSON, such as types.
const metaAttribute = "fastqueue.meta"

// withMeta replaces the attribute that describes the body. An empty meta only removes it.
func withMeta(attributes []*fsmpb.Attribute, meta string) []*fsmpb.Attribute {
	attributes = slices.DeleteFunc(attributes, func(a *fsmpb.Attribute) bool { return a.Name == metaAttribute })
	if meta == "" {
		return attributes
	}
	i := slices.IndexFunc(attributes, func(a *fsmpb.Attribute) bool { return a.Name > metaAttribute })
	if i < 0 {
		i = len(attributes)
	}
	return slices.Insert(attributes, i, &fsmpb.Attribute{Name: metaAttribute, Value: &fsmpb.Attribute_StringValue{StringValue: meta}})
}

// restartJob applies the restart of a worker. With an error, nothing changes.
func (s *state) restartJob(by *caller, q *queue, m *message, r *fsmpb.Restart) *fsmpb.Error {
	if m.source != "" { // its source needs the payload and the entries for a retry
		return reject(CodeRestartOfLetter)
	}
	if m.stop == stopCarried { // a whole turn had no wait that could take it
		s.endRun(q, m)
		s.recordStop(q, m, fsmpb.StepKind_RESTART, "restart")
		s.wake(q, m, s.now)
		return nil
	}
	stored := s.content(q, m.number)
	content := contentOf(stored.Content)
	keepsInput := m.hasWholeInput() && content.Body == r.Body
	content.Body = r.Body
	content.Attributes = withMeta(content.Attributes, r.Meta)
	stored.Content = s.encode(content)
	if err := tooLong(stored.Content, q.rec.Settings.GetMaxMessageBytes()); err != nil {
		return err
	}
	if r.Unreported && m.hasSends && s.wasDeliveredSends(q, m) {
		return reject(CodeSignalsUnreported)
	}
	var kept workflow
	for _, e := range s.unreadSignals(q, m, r.UnreadSignals) {
		kept.signals++
		kept.signalBytes += uint32(sizeOfStep(e))
	}
	if _, err := s.sendDuringRun(by, q, m, r.Send, &kept); err.GetCode() == CodeTooManyCopies {
		return reject(CodeTooManyMoves) // for which nodes repeat a return
	} else if err != nil {
		return err
	}
	unread := s.unreadSignals(q, m, r.UnreadSignals)
	isGivenUp := m.child == openChild && m.stop == stopRecorded // its parent may wait for its end
	isAwaited := s.keySuccessor(q, m) != 0
	if newer, ok := s.stored(q, m.replacedBy); isGivenUp || isAwaited || ok && newer.waitsFor == m.number {
		s.finish(q, m, cancelled, "")
		m.state = cancelled
		s.warnOfUnread(s.passOn(q, handover{stored, s.nextNumber, unread, s.setsOf(m)}))
		return nil
	}
	s.jobMayGrow(q)
	s.endRun(q, m)
	late := m.late
	s.clearTurn(q, m)
	m.keepsInput = keepsInput
	for _, e := range unread {
		s.appendStep(q, m, e) // a pending stop holds all, so that a backlog cannot delay it
	}
	m.limitLateSignals(late)
	s.replaceContent(q, m, stored)
	if !q.isFIFO() { // at its old position, a loop would keep all newer jobs from running
		m.position = s.nextNumber
		s.nextNumber++
	}
	m.readyMS = s.now
	s.enter(q, m, ready, 0)
	return nil
}

// clearTurn deletes what a job has collected since its send or its last restart.
func (s *state) clearTurn(q *queue, m *message) {
	if m.links > 0 {
		for _, child := range s.linkedChildren(m.number, 0, int(m.links)) {
			s.release(s.removeLink(q, m, child), child, false)
		}
	}
	if m.failed {
		s.storeFailures(q, m, nil)
	}
	s.storeTries(q, m, nil)
	s.deleteSlots(q, m.number, &m.workflow)
	next := control{restarts: m.restarts + 1, once: m.once}
	m.workflow = workflow{began: true, child: m.child, shielded: m.shielded, progressIn: m.progressIn, suspension: m.nextTurn(), control: next}
}
