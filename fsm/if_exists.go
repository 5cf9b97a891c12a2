package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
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
		older.ReplacedBy = m.Number
		guests{s, q}.takeOver(m, older)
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
		s.addToIndex(q, holder.Number, jobstate.IndexEntry{Text: text, Ended: false})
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
	if outcome == jobstate.Cancelled && !s.hasLevel(guestListLevel) { // see passToWaiting
		guests{s, q}.takeOver(&m, older)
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

// With IfExists_ONCE, a key is the ID of a workflow. A send is a duplicate of each job with the key
// that has run or still can: an open, dead, done or stopped one, and a dead letter. The deduplication
// window remembers a job that is not kept, and a trimmed one gets a window for the rest of its time.

// earlierRun returns the job of which a send with IfExists_ONCE is a duplicate, or 0. except is a
// sender that is about to end. If that has the key itself, only open jobs count, so it can continue.
func (s *state) earlierRun(q *queue, n *fsmpb.NewMessage, key string, except uint64) uint64 {
	text := jobstate.KeyText(q.Rec.Settings, n.Group, key)
	if m := s.openJob(q, text, except); m != nil {
		return m.Number
	}
	if s.ending == (keyInQueue{q, text}) {
		return 0
	}
	for _, number := range [...]uint64{s.takenBy(q, text), s.newestWithKey(q, jobstate.IndexEntry{Text: text, Ended: true}, except)} {
		if number == 0 || number == except {
			continue
		}
		if m, _ := s.storedOrFinished(q, number); !m.FreesOnceKey(m.State) {
			return number
		}
	}
	for _, letters := range s.placesOf(q)[1:] {
		if m, ok := s.deadLetterOf(q, letters, &fsmpb.Receipt{Key: key, Group: n.Group}); ok {
			return m.Number
		}
	}
	return 0
}

// ownKey returns the key of a job in its own queue, which is the source of a dead letter.
func (s *state) ownKey(q *queue, m *jobstate.Message) keyInQueue {
	home := q
	if source := s.queues[m.Source]; source != nil {
		home = source
	}
	return keyInQueue{home, jobstate.KeyText(home.Rec.Settings, m.Group, s.content(q, m.Number).Key)}
}

// forgetOnce lets the key of an ending job start another job. See FreesOnceKey.
func (s *state) forgetOnce(q *queue, m *jobstate.Message) {
	own := s.ownKey(q, m)
	value, _ := s.Batch.Get(store.KeyKey(own.queue.Rec.Id, own.text)) // also if the window has just ended
	if k, _ := jobstate.DecodeTakenKey(value); k.Number == m.Number && k.Until != 0 {
		s.endWindow(own.queue, k.Moment(), own.text)
		if own.queue == q { // the job has left its state, so endWindow can take the queue for empty
			s.addToIndex(q, m.Number, jobstate.IndexEntry{Text: own.text, Ended: true})
		}
	}
	if own.queue != q {
		s.removeNote(own.queue, m.Number)
	}
}

// onceKeyOf returns the text of the key that must outlast a finished job if it is trimmed, or "".
// sent is the time of its send, or 0 if its window has ended.
func (s *state) onceKeyOf(q *queue, j jobstate.FinishedJob) (text string, sent int64) {
	if !j.Once || j.Until <= s.Now || q.Rec.Keys+q.Rec.KeyIndex.GetEnded() == 0 {
		return "", 0
	}
	if j.Flags.State() != jobstate.Done {
		if m, _ := s.storedOrFinished(q, j.Number); m.FreesOnceKey(m.State) {
			return "", 0
		}
	}
	if e, ok := s.indexEntryOf(q, j.Number); ok { // saves reading the content
		return e.Text, 0
	}
	var m jobstate.Message
	if q.Rec.Settings.GetDeduplicatePerGroup() != 0 {
		m, _ = s.storedOrFinished(q, j.Number)
	}
	content := s.content(q, j.Number)
	return jobstate.KeyText(q.Rec.Settings, m.Group, content.Key), content.SentMs
}

// rememberOnce takes the key of a trimmed job, unless it has it for as long or another job has it.
func (s *state) rememberOnce(q *queue, text string, sent int64, k jobstate.TakenKey) {
	// Usually the job still has the window of its send. The timeline shows that cheaply, because it
	// is in about the order of trimming, while the keys are in no order.
	old := jobstate.TakenKey{Number: k.Number, Until: sent + int64(q.Rec.Settings.GetDeduplicationWindowS())*1000}
	isTaken := sent != 0 && k.Moment().At == k.Until && s.isInTimeline(q, old.Moment(), text)
	if isTaken && old.Moment() == k.Moment() {
		s.Batch.Set(store.KeyKey(q.Rec.Id, text), k.Encode())
		return
	}
	if !isTaken {
		var value []byte
		value, isTaken = s.Batch.Get(store.KeyKey(q.Rec.Id, text))
		old, _ = jobstate.DecodeTakenKey(value)
	}
	if isTaken && (old.Number != k.Number || old.Until >= k.Until) {
		return
	}
	if isTaken {
		s.endWindow(q, old.Moment(), text)
	}
	// After a change of deduplicate_per_group, the job's window can have another text.
	if _, exists := s.Batch.Get(store.TimelineKey(q.Rec.Id, byte(jobstate.Taken), k.Until, k.Number)); !exists {
		s.writeKey(q, text, k)
	}
}

// isInTimeline reports whether a job holds a key until some time in the second before a moment.
func (s *state) isInTimeline(q *queue, at jobstate.Moment, text string) bool {
	value, _ := s.Batch.Get(store.TimelineKey(q.Rec.Id, byte(jobstate.Taken), at.At, at.Number))
	return string(value) == text
}
