package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// With IfExists, a job takes its key until it ends, whatever the deduplication window. If the key names an open job, IGNORE stores
// nothing, and REPLACE and UPDATE make sure that the newest payload runs, and runs last:
//
//   - An older job that is ready or delayed is cancelled. With UPDATE, the new job gets its time, its position and the turn
//     of its group, so that a steady stream of changes cannot put the job off, not even in a long queue. If a return has delayed
//     the older job, the new one waits at most for its own delay.
//   - An older job that is leased goes on. The new job is delayed until that lease ends. Unless it ends with a delete, the older
//     job is cancelled (see stateAfter). Its follow-up jobs cannot replace the new job.
//   - A job with steps is never replaced, because nobody would undo them. It goes on, and the new job waits until it ends,
//     dies or moves.
//   - In an interruptible queue, the older job is also stopped (interruption.go).
//
// A send replaces only the one job that its key names. Sends without IfExists, moves and operators can leave other open jobs with
// that key, which go on. ONCE and AS_SIGNAL have files of their own.

func replaces(n *fsmpb.NewMessage) bool {
	return n.GetIfExists() == fsmpb.IfExists_REPLACE || n.GetIfExists() == fsmpb.IfExists_UPDATE
}

// yieldToNewer turns a follow-up job into a duplicate if it would replace the job that has replaced its parent. That job has
// the newer payload.
func (s *state) yieldToNewer(q *queue, n *fsmpb.NewMessage, parent *jobstate.Message) {
	if !replaces(n) {
		return
	}
	newer := cmp.Or(s.keySuccessor(q, parent), parent.ReplacedBy)
	if newer == 0 {
		return
	}
	if holder := s.openJob(q, jobstate.KeyText(q.Rec.Settings, n.Group, q.KeyOf(n)), parent.Number); holder != nil && holder.Number == newer {
		n.IfExists = fsmpb.IfExists_IGNORE
	}
}

// takeOver gives a new job its key, and lets it replace the older job if there is one. It returns the time for jobstate.Message.At, which is
// readyAt unless the older job changes it.
func (s *state) takeOver(q *queue, m *jobstate.Message, how fsmpb.IfExists, a admission, readyAt int64) int64 {
	switch older := a.older; {
	case older == nil || older.State == jobstate.Dead:
	case older.OutlastsReplacement() && !endsAtOnce(older, q):
		m.WaitsFor = older.Number
	default:
		if m.WaitsFor = older.WaitsFor; how == fsmpb.IfExists_UPDATE {
			if at := cmp.Or(older.DueMS, older.At); older.Deliveries == 0 || at < readyAt {
				readyAt = at
			}
			m.Position = older.Ready().Number
		}
		if how == fsmpb.IfExists_UPDATE && older.State == jobstate.Ready {
			m.ReadyMS, m.Left = s.firstReadyMS(q, older), s.group(q, jobstate.HashOfGroup(older.Group))
		}
		older.ReplacedBy, m.GuestOf = m.Number, s.joinAsGuest(q, m, s.setsOf(older))
		s.finish(q, older, jobstate.Cancelled, "")
	}
	s.freeKey(q, jobstate.KeyText(q.Rec.Settings, m.Group, a.key))
	m.Once, m.Kept = how == fsmpb.IfExists_ONCE, how == fsmpb.IfExists_AS_SIGNAL
	if m.Once {
		s.takeKey(q, m, a.key, q.Rec.Settings.GetDeduplicationWindowS())
		s.protect(q, s.Now+int64(q.Rec.Settings.GetDeduplicationWindowS())*1000)
	} else {
		s.takeKey(q, m, a.key, 0)
	}
	if m.WaitsFor == 0 {
		if how <= fsmpb.IfExists_UPDATE && s.mustAwaitKey(q, m) {
			return s.awaitKey(q, m, readyAt)
		}
		return readyAt
	}
	running := s.listed(q, m.WaitsFor)
	s.markReplaced(q, &running, m.Number)
	m.DueMS = max(readyAt, s.Now)
	return s.Now + jobstate.UntilLeaseEnds
}

// freeKey takes a key away from the job that has it. The key still finds that job through the index.
func (s *state) freeKey(q *queue, text string) {
	switch k := s.takenKey(q, text); {
	case k.Number == 0:
	case k.Until != 0:
		s.endWindow(q, k.Moment(), text)
	default:
		holder := s.listed(q, k.Number)
		s.freeUnique(q, &holder)
		s.addToIndex(q, holder.Number, jobstate.IndexEntry{text, false})
		s.storeState(q, &holder)
	}
}

// endWait lets the job that waits for the lease of an older one go on. It may have been cancelled or returned in the meantime.
func (s *state) endWait(q *queue, older *jobstate.Message, outcome fsmpb.MessageState) {
	m, ok := s.stored(q, older.ReplacedBy)
	if isInterrupted := outcome == jobstate.Cancelled && q.IsInterruptible(older); older.HasSteps() && !isInterrupted {
		older.ReplacedBy = 0
	}
	if !ok || m.WaitsFor != older.Number {
		return
	}
	s.leave(q, &m)
	if outcome == jobstate.Cancelled {
		m.GuestOf = s.joinAsGuest(q, &m, s.setsOf(older))
	}
	m.WaitsFor = 0
	s.enter(q, &m, jobstate.Delayed, s.Now) // a dead job or a compensation can still be in its way
}

// enterWhenDue ends the wait of a replacement that has left its state. Its own delay still applies.
func (s *state) enterWhenDue(q *queue, m *jobstate.Message) {
	m.At, m.WaitsFor, m.DueMS = max(m.DueMS, s.Now), 0, 0
	if m.At > s.Now {
		s.enter(q, m, jobstate.Delayed, m.At)
	} else {
		s.enter(q, m, jobstate.Ready, 0)
	}
}
