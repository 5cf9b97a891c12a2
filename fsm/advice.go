package fsm

import (
	"cmp"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Below keysLevel, some rules of keys and sets can lose or repeat work, and the request that meets
// one gets a warning. From then on, only adviseNewerJob remains. Nothing here changes the state.

// adviseFollowUps looks at the results of the jobs that sender has sent.
func (s *state) adviseFollowUps(sender *message, jobs []*fsmpb.QueuedMessage, sent []*fsmpb.SendResult) {
	if s.hasLevel(keysLevel) {
		return
	}
	for i, f := range jobs {
		s.adviseMissingSet(sender, f.Message.GetSet())
		if len(sent[i].GetExceptions()) == 0 || f.Message.GetIfExists() == fsmpb.IfExists_AS_SIGNAL {
			continue
		}
		original := sent[i].Exceptions[0].Duplicate
		if original == sender.number && isAloneInQueue(jobs, i) {
			s.warn(WarnOwnKeyDropped, f.Queue)
		}
		if t := s.sets.byName[f.Message.GetSet()]; t != nil && original != sender.number {
			m, exists := s.find(s.queues[f.Queue], original)
			if exists && m.state != dead && m.set != t.rec.Id {
				s.warn(WarnDuplicateOutsideSet, t.rec.Name)
			}
		}
	}
}

// isAloneInQueue reports whether no other job goes to the queue of job i. That tells a poller from a
// crawler, which sends all links of a page and wants the link to the page itself dropped.
func isAloneInQueue(jobs []*fsmpb.QueuedMessage, i int) bool {
	for j, f := range jobs {
		if j != i && f.Queue == jobs[i].Queue {
			return false
		}
	}
	return true
}

// adviseMissingSet warns if a follow-up or child job names a set that does not exist.
func (s *state) adviseMissingSet(sender *message, name string) {
	if name != "" && s.sets.byName[name] == nil && !s.hasLostSet(sender) {
		s.warn(WarnSetMissing, name)
	}
}

// adviseNewerJob warns if a retry revives a job whose key a newer job has used. A job that is not
// in the index has no key, or still holds it.
func (s *state) adviseNewerJob(q, to *queue, m *message) {
	e, ok := s.indexEntryOf(q, m.number)
	if _, _, isReservation := e.reservation(); !ok || isReservation || to.rec.Name != cmp.Or(m.source, q.rec.Name) {
		return
	}
	if s.keySuccessor(q, m) != 0 { // the newer job has not begun
		return
	}
	value, _ := s.batch.Get(store.KeyKey(to.rec.Id, e.text))
	holder, _ := decodeKey(value)
	open := s.newestWithKey(to, indexEntry{e.text, false}, 0)
	ended := s.newestWithKey(to, indexEntry{e.text, true}, 0)
	if newest := max(holder.number, open, ended); newest > m.number {
		s.warn(WarnNewerJobHasKey, MessageID(newest))
	}
}

// adviseOtherJob warns if a cancel by key is about to leave another open job with that key. The job
// that a replacement waits for is expected to go on.
func (s *state) adviseOtherJob(q *queue, m *message, named *fsmpb.Receipt) {
	open := indexEntry{text: keyText(q.rec.Settings, named.Group, named.Key)}
	if other := s.newestWithKey(q, open, m.number); other != 0 && other != m.waitsFor {
		s.warn(WarnKeyHasMoreJobs, MessageID(other))
	}
}
