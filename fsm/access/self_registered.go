package access

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// Anybody can register where registration is open, so such users get a part of the cluster for
// themselves: the right "manage @registered" covers only the queues that were created with it.
//
// They can also take a free name before its owner does, or leave something behind that points to a
// name that its owner takes later. So a reference by name, such as a schedule or a dead-letter
// queue, never begins to lead from their queues to the others, or back.

// appTag names the App that owns a queue.
const appTag = "fastqueue.app"

// QueueOrigins is the state or a view of it.
type QueueOrigins interface {
	// IsClosed reports whether a queue exists, and no self-registered user has created it.
	IsClosed(name string) bool
}

// May reports whether the caller has a right on a queue, which need not exist.
func (c *Caller) May(verb fsmpb.Verb, name string) bool {
	return rights.Allows(c.Can, verb, name) || rights.MayAllow(c.Can, verb, name) && !c.Origins.IsClosed(name)
}

// MayOn is may for a record that says who has created its queue. A schedule, set or task can outlive that queue.
func (c *Caller) MayOn(verb fsmpb.Verb, name string, selfRegistered bool) bool {
	return rights.Allows(c.Can, verb, name) || selfRegistered && rights.Allows(c.Can, verb, rights.RegisteredQueues)
}

// Distrusts reports whether a self-registered user has created a queue, and the caller is none.
func (c *Caller) Distrusts(q *fsmpb.Queue) bool {
	return q.SelfRegistered && !rights.IsSelfRegistered(c.Can)
}

// ShowOrigin tells the caller whether to adopt a queue that it has found instead of creating it.
func (c *Caller) ShowOrigin(q *fsmpb.Queue, shown *fsmpb.QueueInfo) {
	shown.SelfRegistered, shown.Untrusted = q.SelfRegistered, c.Distrusts(q)
}

// RefusalToAdopt returns the error for a caller who wanted to create a queue and has found this one, or nil.
func RefusalToAdopt(q *fsmpb.QueueInfo) error {
	if !q.GetUntrusted() {
		return nil
	}
	return errcode.Of(&fsmpb.Error{Code: errcode.RegisteredQueue, Queue: q.Name})
}

// IsAppTag reports whether a tag names the App that owns a queue.
func IsAppTag(t *fsmpb.Tag) bool { return t.Name == appTag }

// HideAppTag removes from a copy of a queue record which App a self-registered user claims to be.
// The sync of the real App then tries to write the tag, which CheckAppTag rejects.
func (c *Caller) HideAppTag(q *fsmpb.Queue) {
	if c.Distrusts(q) {
		q.Settings = proto.CloneOf(q.Settings) // the version of the queue comes from the stored settings
		q.Settings.Tags = slices.DeleteFunc(q.Settings.Tags, IsAppTag)
	}
}

// CheckAppTag keeps an App from adopting a queue that every self-registered user can read.
func (c *Caller) CheckAppTag(q *fsmpb.Queue, tags []*fsmpb.Tag) *fsmpb.Error {
	if c.Distrusts(q) && slices.ContainsFunc(tags, IsAppTag) {
		return &fsmpb.Error{Code: errcode.RegisteredQueue, Queue: q.Name}
	}
	return nil
}
