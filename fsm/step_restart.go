package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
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
func (s *state) restartJob(by *access.Caller, q *queue, m *jobstate.Message, r *fsmpb.Restart) *fsmpb.Error {
	if m.Source != "" { // its source needs the payload and the entries for a retry
		return errcode.Reject(errcode.RestartOfLetter)
	}
	if m.Stop == jobstate.StopCarried { // a whole turn had no wait that could take it
		s.endRun(q, m)
		s.recordStop(q, m, fsmpb.StepKind_RESTART, "restart")
		s.wake(q, m, s.Now)
		return nil
	}
	stored := s.content(q, m.Number)
	content := codec.ContentOf(stored.Content)
	keepsInput := m.HasWholeInput() && content.Body == r.Body
	content.Body = r.Body
	content.Attributes = withMeta(content.Attributes, r.Meta)
	stored.Content = s.Encode(content)
	if err := tooLong(stored.Content, q.Rec.Settings.GetMaxMessageBytes()); err != nil {
		return err
	}
	if r.Unreported && m.HasSends && s.wasDeliveredSends(q, m) {
		return errcode.Reject(errcode.SignalsUnreported)
	}
	var kept jobstate.Workflow
	for _, e := range s.unreadSignals(q, m, r.UnreadSignals) {
		kept.Signals++
		kept.SignalBytes += uint32(jobstate.SizeOfStep(e))
	}
	if _, err := s.sendDuringRun(by, q, m, r.Send, &kept); err.GetCode() == errcode.TooManyCopies {
		return errcode.Reject(errcode.TooManyMoves) // for which nodes repeat a return
	} else if err != nil {
		return err
	}
	unread := s.unreadSignals(q, m, r.UnreadSignals)
	isGivenUp := m.Child == jobstate.OpenChild && m.Stop == jobstate.StopRecorded // its parent may wait for its end
	isAwaited := s.keySuccessor(q, m) != 0
	if newer, ok := s.stored(q, m.ReplacedBy); isGivenUp || isAwaited || ok && newer.WaitsFor == m.Number {
		sets := s.setsOf(q, m)
		s.finish(q, m, jobstate.Cancelled, "")
		m.State = jobstate.Cancelled
		s.warnOfUnread(s.passOn(q, handover{stored, s.nextNumber, unread, sets}))
		return nil
	}
	s.quotas.JobMayGrow(&q.Queue)
	s.endRun(q, m)
	late := m.Late
	s.clearTurn(q, m)
	m.KeepsInput = keepsInput
	for _, e := range unread {
		s.appendStep(q, m, e) // a pending stop holds all, so that a backlog cannot delay it
	}
	m.LimitLateSignals(late)
	s.replaceContent(q, m, stored)
	if !q.IsFIFO() { // at its old position, a loop would keep all newer jobs from running
		m.Position = s.nextNumber
		s.nextNumber++
	}
	m.ReadyMS = s.Now
	s.enter(q, m, jobstate.Ready, 0)
	return nil
}

// clearTurn deletes what a job has collected since its send or its last restart.
func (s *state) clearTurn(q *queue, m *jobstate.Message) {
	if m.Links > 0 {
		for _, child := range s.linkedChildren(m.Number, 0, int(m.Links)) {
			s.release(s.removeLink(q, m, child), child, false)
		}
	}
	if m.Failed {
		s.storeFailures(q, m, nil)
	}
	s.storeTries(q, m, nil)
	s.deleteSlots(q, m.Number, &m.Workflow)
	next := jobstate.Control{Restarts: m.Restarts + 1, Once: m.Once}
	m.Workflow = jobstate.Workflow{Began: true, Child: m.Child, Shielded: m.Shielded, ProgressIn: m.ProgressIn, Suspension: m.NextTurn(), Control: next}
}
