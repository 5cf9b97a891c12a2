package fsm

import (
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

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
	for _, number := range [...]uint64{s.takenBy(q, text), s.newestWithKey(q, jobstate.IndexEntry{text, true}, except)} {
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
			s.addToIndex(q, m.Number, jobstate.IndexEntry{own.text, true})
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
	old := jobstate.TakenKey{k.Number, sent + int64(q.Rec.Settings.GetDeduplicationWindowS())*1000}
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
