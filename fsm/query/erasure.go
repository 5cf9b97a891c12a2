package query

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The kinds of fsmpb.Remnant.
const (
	RemnantUnreadable = "unreadable" // a queue with jobs or schedules, which the caller may only look at
	RemnantNotices    = "notices"    // that wait for the queue on_dead
	RemnantSchedule   = "schedule"   // an ordinary one, which is configuration
	RemnantSet        = "set"        // its message has not been sent
)

const maxRemnants = 1_000

// addNotes adds the notes that the group's jobs have left in the queue of a page. A note has no
// content, but it has the job's errors, and can outlive the job.
func (s *jobSearch) addNotes(p page) {
	from := &jobSource{page: p, scanned: s.query.After, length: firstRefill}
	from.scan = func(after uint64, visit func(uint64, []byte) bool) {
		_, upper := store.States(p.queue.Id)
		s.v.Scan(store.StateKey(p.queue.Id, after+1), upper, func(key, value []byte) bool {
			return visit(store.Number(key), value)
		})
	}
	from.check = func(number uint64) (m jobstate.Message, content *fsmpb.Message, _ []*fsmpb.Failure) {
		if m = s.v.messageState(p.queue.Id, number); m.State == jobstate.Moved && m.Group == s.query.Filter.GetGroup() {
			content = &fsmpb.Message{}
		}
		return m, content, nil
	}
	s.sources = append(s.sources, from)
}

// remnants returns the first places in which a search cannot find the messages of a group.
func (v *View) remnants(by *access.Caller, prefix, group string) (all []*fsmpb.Remnant) {
	add := func(isRemnant bool, kind, queue, name string) {
		if isRemnant && len(all) < maxRemnants {
			all = append(all, &fsmpb.Remnant{Kind: kind, Queue: queue, Name: name})
		}
	}
	readable := map[string]bool{} // of all visible queues
	v.scanQueues(prefix, by, fsmpb.Verb_LOOK, func(q *fsmpb.Queue) {
		readable[q.Name] = by.MayOn(fsmpb.Verb_RECEIVE, q.Name, q.SelfRegistered)
		held := jobsIn(q, nil) + q.Finished.GetCount() + q.Schedules.GetCount() + queuestate.PendingNotices(q)
		add(!readable[q.Name] && held > 0, RemnantUnreadable, q.Name, "")
		add(readable[q.Name] && queuestate.PendingNotices(q) > 0 && v.mayHaveNotice(q, group), RemnantNotices, q.Name, "")
	})
	lower, upper := store.SchedulesAfter("")
	v.Scan(lower, upper, func(key, value []byte) bool {
		if hasTraces(value, traces{values: [][]byte{codec.AppendText(nil, group)}}) {
			r := Get(v, key, &fsmpb.Schedule{})
			isVisible := strings.HasPrefix(r.Queue, prefix) && by.MayOn(fsmpb.Verb_LOOK, r.Queue, r.SelfRegistered)
			add(isVisible && r.Message.GetGroup() == group, RemnantSchedule, r.Queue, r.Name)
		}
		return true
	})
	lower, upper = store.SetsAfter("")
	for _, t := range Records(v, lower, upper, func() *fsmpb.Set { return &fsmpb.Set{} }, -1) {
		if t.HasMessage && t.EndedMs == 0 && readable[t.Queue] && by.MayOn(fsmpb.Verb_RECEIVE, t.Queue, t.SelfRegistered) {
			add(Get(v, store.SetMessageKey(t.Id), &fsmpb.NewMessage{}).GetGroup() == group, RemnantSet, t.Queue, t.Name)
		}
	}
	return all
}

// mayHaveNotice reports whether a waiting notice has a group, or there are too many to tell.
func (v *View) mayHaveNotice(q *fsmpb.Queue, group string) bool {
	if q.Notices.Bytes > limits.MaxPeekBytes {
		return true
	}
	lower, upper := store.Notices(q.Id)
	notices := Records(v, lower, upper, func() *fsmpb.NewMessage { return &fsmpb.NewMessage{} }, -1)
	return slices.ContainsFunc(notices, func(n *fsmpb.NewMessage) bool { return n.Group == group })
}
