package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// With IfExists_ONCE, a key is the ID of a workflow. A send is a duplicate of each job with the key
// that has run or still can: an open, dead, done or stopped one, and a dead letter. The deduplication
// window remembers a job that is not kept, and a trimmed one gets a window for the rest of its time.

// freesOnceKey reports whether a job with an outcome lets a send with IfExists_ONCE start another.
// A stopped job does not, or a repeated webhook would start an order that the customer has withdrawn.
func (m *message) freesOnceKey(outcome fsmpb.MessageState) bool {
	wasStopped := m.once && m.stop != noStop
	return (outcome == cancelled || outcome == expired) && !wasStopped
}

// earlierRun returns the job of which a send with IfExists_ONCE is a duplicate, or 0. except is a
// sender that is about to end. If that has the key itself, only open jobs count, so it can continue.
func (s *state) earlierRun(q *queue, n *fsmpb.NewMessage, key string, except uint64) uint64 {
	text := keyText(q.rec.Settings, n.Group, key)
	if m := s.openJob(q, text, except); m != nil {
		return m.number
	}
	if s.ending == (keyInQueue{q, text}) {
		return 0
	}
	for _, number := range [...]uint64{s.takenBy(q, text), s.newestWithKey(q, indexEntry{text, true}, except)} {
		if number == 0 || number == except {
			continue
		}
		if m, _ := s.storedOrFinished(q, number); !m.freesOnceKey(m.state) {
			return number
		}
	}
	for _, letters := range s.placesOf(q)[1:] {
		if m, ok := s.deadLetterOf(q, letters, &fsmpb.Receipt{Key: key, Group: n.Group}); ok {
			return m.number
		}
	}
	return 0
}

// ownKey returns the key of a job in its own queue, which is the source of a dead letter.
func (s *state) ownKey(q *queue, m *message) keyInQueue {
	home := q
	if source := s.queues[m.source]; source != nil {
		home = source
	}
	return keyInQueue{home, keyText(home.rec.Settings, m.group, s.content(q, m.number).Key)}
}

// forgetOnce lets the key of an ending job start another job. See freesOnceKey.
func (s *state) forgetOnce(q *queue, m *message) {
	own := s.ownKey(q, m)
	value, _ := s.batch.Get(store.KeyKey(own.queue.rec.Id, own.text)) // also if the window has just ended
	if k, _ := decodeKey(value); k.number == m.number && k.until != 0 {
		s.endWindow(own.queue, k.moment(), own.text)
		if own.queue == q { // the job has left its state, so endWindow can take the queue for empty
			s.addToIndex(q, m.number, indexEntry{own.text, true})
		}
	}
	if own.queue != q {
		s.removeNote(own.queue, m.number)
	}
}

// onceKeyOf returns the text of the key that must outlast a finished job if it is trimmed, or "".
// sent is the time of its send, or 0 if its window has ended.
func (s *state) onceKeyOf(q *queue, j finishedJob) (text string, sent int64) {
	if !j.once || j.until <= s.now || q.rec.Keys+q.rec.KeyIndex.GetEnded() == 0 {
		return "", 0
	}
	if j.flags.state() != done {
		if m, _ := s.storedOrFinished(q, j.number); m.freesOnceKey(m.state) {
			return "", 0
		}
	}
	if e, ok := s.indexEntryOf(q, j.number); ok { // saves reading the content
		return e.text, 0
	}
	var m message
	if q.rec.Settings.GetDeduplicatePerGroup() != 0 {
		m, _ = s.storedOrFinished(q, j.number)
	}
	content := s.content(q, j.number)
	return keyText(q.rec.Settings, m.group, content.Key), content.SentMs
}

// rememberOnce takes the key of a trimmed job, unless it has it for as long or another job has it.
func (s *state) rememberOnce(q *queue, text string, sent int64, k takenKey) {
	// Usually the job still has the window of its send. The timeline shows that cheaply, because it
	// is in about the order of trimming, while the keys are in no order.
	old := takenKey{k.number, sent + int64(q.rec.Settings.GetDeduplicationWindowS())*1000}
	isTaken := sent != 0 && k.moment().at == k.until && s.isInTimeline(q, old.moment(), text)
	if isTaken && old.moment() == k.moment() {
		s.batch.Set(store.KeyKey(q.rec.Id, text), k.encode())
		return
	}
	if !isTaken {
		var value []byte
		value, isTaken = s.batch.Get(store.KeyKey(q.rec.Id, text))
		old, _ = decodeKey(value)
	}
	if isTaken && (old.number != k.number || old.until >= k.until) {
		return
	}
	if isTaken {
		s.endWindow(q, old.moment(), text)
	}
	// After a change of deduplicate_per_group, the job's window can have another text.
	if _, exists := s.batch.Get(store.TimelineKey(q.rec.Id, byte(taken), k.until, k.number)); !exists {
		s.writeKey(q, text, k)
	}
}

// isInTimeline reports whether a job holds a key until some time in the second before a moment.
func (s *state) isInTimeline(q *queue, at moment, text string) bool {
	value, _ := s.batch.Get(store.TimelineKey(q.rec.Id, byte(taken), at.at, at.number))
	return string(value) == text
}
