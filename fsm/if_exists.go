package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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

const byWindow = fsmpb.IfExists_BY_WINDOW

// replacement is the part of a message's state that only IfExists uses.
type replacement struct {
	position   uint64 // among the ready messages; 0: its number
	replacedBy uint64 // number of the newer job; 0: none. Only jobs that are leased or finished, or have steps
	waitsFor   uint64 // number of the leased job that this one has replaced; 0: none
	dueMS      int64  // while it waits: when its own delay ends
}

// untilLeaseEnds is the delay of a job that waits for a lease. Its timer only fires if the clock jumps by 20 years.
var untilLeaseEnds = 2 * MaxDelay.Milliseconds()

// isReplaced reports whether a job is cancelled when its lease ends.
func (m *message) isReplaced() bool { return m.replacedBy != 0 && !m.hasSteps() }

func replaces(n *fsmpb.NewMessage) bool {
	return n.GetIfExists() == fsmpb.IfExists_REPLACE || n.GetIfExists() == fsmpb.IfExists_UPDATE
}

// yieldToNewer turns a follow-up job into a duplicate if it would replace the job that has replaced its parent. That job has
// the newer payload.
func (s *state) yieldToNewer(q *queue, n *fsmpb.NewMessage, parent *message) {
	if !replaces(n) {
		return
	}
	newer := cmp.Or(s.keySuccessor(q, parent), parent.replacedBy)
	if newer == 0 {
		return
	}
	if holder := s.openJob(q, keyText(q.rec.Settings, n.Group, q.keyOf(n)), parent.number); holder != nil && holder.number == newer {
		n.IfExists = fsmpb.IfExists_IGNORE
	}
}

// takeOver gives a new job its key, and lets it replace the older job if there is one. It returns the time for message.at, which is
// readyAt unless the older job changes it.
func (s *state) takeOver(q *queue, m *message, how fsmpb.IfExists, a admission, readyAt int64) int64 {
	switch older := a.older; {
	case older == nil || older.state == dead:
	case older.outlastsReplacement() && !endsAtOnce(older, q):
		m.waitsFor = older.number
	default:
		if m.waitsFor = older.waitsFor; how == fsmpb.IfExists_UPDATE {
			if at := cmp.Or(older.dueMS, older.at); older.deliveries == 0 || at < readyAt {
				readyAt = at
			}
			m.position = older.ready().number
		}
		if how == fsmpb.IfExists_UPDATE && older.state == ready {
			m.readyMS, m.left = s.firstReadyMS(q, older), s.group(q, hashOfGroup(older.group))
		}
		older.replacedBy, m.guestOf = m.number, s.joinAsGuest(q, m, s.setsOf(older))
		s.finish(q, older, cancelled, "")
	}
	s.freeKey(q, keyText(q.rec.Settings, m.group, a.key))
	m.once, m.kept = how == fsmpb.IfExists_ONCE, how == fsmpb.IfExists_AS_SIGNAL
	if m.once {
		s.takeKey(q, m, a.key, q.rec.Settings.GetDeduplicationWindowS())
		s.protect(q, s.now+int64(q.rec.Settings.GetDeduplicationWindowS())*1000)
	} else {
		s.takeKey(q, m, a.key, 0)
	}
	if m.waitsFor == 0 {
		if how <= fsmpb.IfExists_UPDATE && s.mustAwaitKey(q, m) {
			return s.awaitKey(q, m, readyAt)
		}
		return readyAt
	}
	running := s.listed(q, m.waitsFor)
	s.markReplaced(q, &running, m.number)
	m.dueMS = max(readyAt, s.now)
	return s.now + untilLeaseEnds
}

// outlastsReplacement reports whether the replacement of a job waits for its end.
func (m *message) outlastsReplacement() bool {
	return m.state == leased || m.hasSteps() && m.waitsFor == 0
}

// freeKey takes a key away from the job that has it. The key still finds that job through the index.
func (s *state) freeKey(q *queue, text string) {
	switch k := s.takenKey(q, text); {
	case k.number == 0:
	case k.until != 0:
		s.endWindow(q, k.moment(), text)
	default:
		holder := s.listed(q, k.number)
		s.freeUnique(q, &holder)
		s.addToIndex(q, holder.number, indexEntry{text, false})
		s.storeState(q, &holder)
	}
}

// endWait lets the job that waits for the lease of an older one go on. It may have been cancelled or returned in the meantime.
func (s *state) endWait(q *queue, older *message, outcome fsmpb.MessageState) {
	m, ok := s.stored(q, older.replacedBy)
	if isInterrupted := outcome == cancelled && q.isInterruptible(older); older.hasSteps() && !isInterrupted {
		older.replacedBy = 0
	}
	if !ok || m.waitsFor != older.number {
		return
	}
	s.leave(q, &m)
	if outcome == cancelled {
		m.guestOf = s.joinAsGuest(q, &m, s.setsOf(older))
	}
	m.waitsFor = 0
	s.enter(q, &m, delayed, s.now) // a dead job or a compensation can still be in its way
}

// enterWhenDue ends the wait of a replacement that has left its state. Its own delay still applies.
func (s *state) enterWhenDue(q *queue, m *message) {
	m.at, m.waitsFor, m.dueMS = max(m.dueMS, s.now), 0, 0
	if m.at > s.now {
		s.enter(q, m, delayed, m.at)
	} else {
		s.enter(q, m, ready, 0)
	}
}
