package fsm

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A node erases a group with searches and deletes (httpd/internal/api/job/erasure.go).
// Each delete decides again whether its job may go, because the job can begin a commit after the search has seen it.

// The kinds of fsmpb.Remnant.
const (
	RemnantUnreadable = "unreadable" // a queue with jobs or schedules, which the caller may only look at
	RemnantNotices    = "notices"    // that wait for the queue on_dead
	RemnantSchedule   = "schedule"   // an ordinary one, which is configuration
	RemnantSet        = "set"        // its message has not been sent
)

const maxRemnants = 1_000

// erasurePauseSeconds is longer than the time between two commands of an erasure, even if the leader changes.
const erasurePauseSeconds = 60

// erase deletes a job, and keeps no finished job in its place. It deletes a note only for a receipt
// with Ended. Otherwise the job has moved since the search, and the node must look for it again.
// If the job was open, erase stores it in lastOpen.
func (s *state) erase(q *queue, r *fsmpb.Receipt, lastOpen *message) *fsmpb.Error {
	m, isOpen := s.find(q, r.Number)
	switch {
	case !isOpen && !isFinished(m.state) && (m.state != moved || !r.Ended):
		return reject(CodeMessageNotFound)
	case !isOpen:
	case m.cannotFinish():
		return reject(CodeCompensationsHeld)
	case s.isSpared(q, &m):
		return reject(CodeIsCompensation)
	case m.shielded:
		return reject(CodeServesSaga)
	default:
		*lastOpen = m
		s.cancel(q, &m, nil, "")
		s.countEnd(q, &m, &q.activity.Deleted)
	}
	if kept, ok := s.storedOrFinished(q, r.Number); ok {
		s.removeFinished(q, kept.finishedJob())
	}
	return noError
}

// pauseAfterErasure pauses the FIFO group of an erased job if it has more jobs. A large erasure takes
// several commands, and between them a worker would get a job whose predecessors have never run.
func (s *state) pauseAfterErasure(q *queue, erased *message) {
	if q.isFIFO() && erased.group != "" && s.group(q, hashOfGroup(erased.group)).rec.Ready > 0 {
		s.pauseBy(q, erased, &fsmpb.PauseRequest{Group: true, Seconds: erasurePauseSeconds})
	}
}

// addNotes adds the notes that the group's jobs have left in the queue of a page. A note has no
// content, but it has the job's errors, and can outlive the job.
func (s *jobSearch) addNotes(p page) {
	from := &jobSource{page: p, scanned: s.query.After, length: firstRefill}
	from.scan = func(after uint64, visit func(uint64, []byte) bool) {
		_, upper := store.States(p.queue.Id)
		s.v.scan(store.StateKey(p.queue.Id, after+1), upper, func(key, value []byte) bool {
			return visit(store.Number(key), value)
		})
	}
	from.check = func(number uint64) (m message, content *fsmpb.Message, _ []*fsmpb.Failure) {
		if m = s.v.messageState(p.queue.Id, number); m.state == moved && m.group == s.query.Filter.GetGroup() {
			content = &fsmpb.Message{}
		}
		return m, content, nil
	}
	s.sources = append(s.sources, from)
}

// remnants returns the first places in which a search cannot find the messages of a group.
func (v *View) remnants(by *caller, prefix, group string) (all []*fsmpb.Remnant) {
	add := func(isRemnant bool, kind, queue, name string) {
		if isRemnant && len(all) < maxRemnants {
			all = append(all, &fsmpb.Remnant{Kind: kind, Queue: queue, Name: name})
		}
	}
	readable := map[string]bool{} // of all visible queues
	v.scanQueues(prefix, by, fsmpb.Verb_LOOK, func(q *fsmpb.Queue) {
		readable[q.Name] = by.mayOn(fsmpb.Verb_RECEIVE, q.Name, q.SelfRegistered)
		held := jobsIn(q, nil) + q.Finished.GetCount() + q.Schedules.GetCount() + pendingNotices(q)
		add(!readable[q.Name] && held > 0, RemnantUnreadable, q.Name, "")
		add(readable[q.Name] && pendingNotices(q) > 0 && v.mayHaveNotice(q, group), RemnantNotices, q.Name, "")
	})
	lower, upper := store.SchedulesAfter("")
	v.scan(lower, upper, func(key, value []byte) bool {
		if hasTraces(value, [][]byte{appendText(nil, group)}) {
			r := get(v, key, &fsmpb.Schedule{})
			isVisible := strings.HasPrefix(r.Queue, prefix) && by.mayOn(fsmpb.Verb_LOOK, r.Queue, r.SelfRegistered)
			add(isVisible && r.Message.GetGroup() == group, RemnantSchedule, r.Queue, r.Name)
		}
		return true
	})
	lower, upper = store.SetsAfter("")
	for _, t := range list(v, lower, upper, func() *fsmpb.Set { return &fsmpb.Set{} }, -1) {
		if t.HasMessage && t.EndedMs == 0 && readable[t.Queue] && by.mayOn(fsmpb.Verb_RECEIVE, t.Queue, t.SelfRegistered) {
			add(get(v, store.SetMessageKey(t.Id), &fsmpb.NewMessage{}).GetGroup() == group, RemnantSet, t.Queue, t.Name)
		}
	}
	return all
}

// mayHaveNotice reports whether a waiting notice has a group, or there are too many to tell.
func (v *View) mayHaveNotice(q *fsmpb.Queue, group string) bool {
	if q.Notices.Bytes > maxPeekBytes {
		return true
	}
	lower, upper := store.Notices(q.Id)
	notices := list(v, lower, upper, func() *fsmpb.NewMessage { return &fsmpb.NewMessage{} }, -1)
	return slices.ContainsFunc(notices, func(n *fsmpb.NewMessage) bool { return n.Group == group })
}
