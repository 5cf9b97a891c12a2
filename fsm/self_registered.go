package fsm

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Anybody can register where registration is open, so such users get a part of the cluster for
// themselves: the right "manage @registered" covers only the queues that were created with it.
//
// They can also take a free name before its owner does, or leave something behind that points to a
// name that its owner takes later. So a reference by name, such as a schedule or a dead-letter
// queue, never begins to lead from their queues to the others, or back.

// RegisteredQueues is the pattern for the queues of self-registered users. It matches no name, so
// code that only compares names grants nothing for it.
const RegisteredQueues = "@registered"

// appTag names the App that owns a queue.
const appTag = "fastqueue.app"

// IsSelfRegistered reports whether a list has a right with the pattern RegisteredQueues.
func IsSelfRegistered(can []*fsmpb.Right) bool {
	return slices.ContainsFunc(can, func(r *fsmpb.Right) bool { return r.Pattern == RegisteredQueues })
}

// MayAllow is Allows for code without the state, if the cluster checks the request again.
func MayAllow(can []*fsmpb.Right, verb fsmpb.Verb, name string) bool {
	return Allows(can, verb, name) || name != AnyQueue && Allows(can, verb, RegisteredQueues)
}

// queueOrigins is the state or a view of it.
type queueOrigins interface {
	// isClosed reports whether a queue exists, and no self-registered user has created it.
	isClosed(name string) bool
}

func (s *state) isClosed(name string) bool {
	q := s.queues[name]
	return q != nil && !q.rec.SelfRegistered
}

func (v *View) isClosed(name string) bool {
	q := get(v, store.QueueKey(name), &fsmpb.Queue{})
	return q != nil && !q.SelfRegistered
}

// may reports whether the caller has a right on a queue, which need not exist.
func (c *caller) may(verb fsmpb.Verb, name string) bool {
	return Allows(c.can, verb, name) || MayAllow(c.can, verb, name) && !c.origins.isClosed(name)
}

// mayOn is may for a record that says who has created its queue. A schedule, set or task can outlive that queue.
func (c *caller) mayOn(verb fsmpb.Verb, name string, selfRegistered bool) bool {
	return Allows(c.can, verb, name) || selfRegistered && Allows(c.can, verb, RegisteredQueues)
}

// MayLook reports whether a list of rights lets its owner see a queue, in the state of this node.
func (f *reader) MayLook(can []*fsmpb.Right, name string) bool {
	if !IsSelfRegistered(can) {
		return Allows(can, fsmpb.Verb_LOOK, name)
	}
	v := f.currentView()
	defer v.Close()
	return (&caller{can: can, origins: v}).may(fsmpb.Verb_LOOK, name)
}

// tookName reports whether the other kind of user has created the queue to since a job or task of
// from has named it. to can be nil.
func tookName(from, to *queue, sinceMS int64) bool {
	return to != nil && to.rec.SelfRegistered != from.rec.SelfRegistered && to.rec.CreatedMs > sinceMS
}

// checkOrigin rejects a dead_letter_queue or on_dead that the other kind of user has created.
func (s *state) checkOrigin(selfRegistered bool, targets ...string) *fsmpb.Error {
	for _, name := range targets {
		if to := s.queues[name]; to != nil && to.rec.SelfRegistered != selfRegistered {
			return &fsmpb.Error{Code: CodeOtherOrigin, Queue: name}
		}
	}
	return nil
}

// distrusts reports whether a self-registered user has created a queue, and the caller is none.
func (c *caller) distrusts(q *fsmpb.Queue) bool { return q.SelfRegistered && !IsSelfRegistered(c.can) }

// showOrigin tells the caller whether to adopt a queue that it has found instead of creating it.
func (c *caller) showOrigin(q *fsmpb.Queue, shown *fsmpb.QueueInfo) {
	shown.SelfRegistered, shown.Untrusted = q.SelfRegistered, c.distrusts(q)
}

// RefusalToAdopt returns the error for a caller who wanted to create a queue and has found this one, or nil.
func RefusalToAdopt(q *fsmpb.QueueInfo) error {
	if !q.GetUntrusted() {
		return nil
	}
	return ErrorOf(&fsmpb.Error{Code: CodeRegisteredQueue, Queue: q.Name})
}

func isAppTag(t *fsmpb.Tag) bool { return t.Name == appTag }

// hideAppTag removes from a copy of a queue record which App a self-registered user claims to be.
// The sync of the real App then tries to write the tag, which checkAppTag rejects.
func (c *caller) hideAppTag(q *fsmpb.Queue) {
	if c.distrusts(q) {
		q.Settings.Tags = slices.DeleteFunc(q.Settings.Tags, isAppTag)
	}
}

// checkAppTag keeps an App from adopting a queue that every self-registered user can read.
func (c *caller) checkAppTag(q *fsmpb.Queue, tags []*fsmpb.Tag) *fsmpb.Error {
	if c.distrusts(q) && slices.ContainsFunc(tags, isAppTag) {
		return &fsmpb.Error{Code: CodeRegisteredQueue, Queue: q.Name}
	}
	return nil
}
