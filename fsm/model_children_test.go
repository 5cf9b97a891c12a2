package fsm

import (
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// modelParent is what a child knows of the job that has sent it.
type modelParent struct {
	queue  string
	number uint64
	index  uint32
	call   string // its name, if the child is bound
	knows  bool   // the child has reported
}

// modelCall is a call that is being applied.
type modelCall struct {
	*fsmpb.Wait
	by       *modelCaller
	from, to *modelQueue // to can be nil
	parent   *modelMessage
}

func (c modelCall) record() *fsmpb.Step {
	return &fsmpb.Step{Kind: callEntry, Name: c.Name, By: c.parent.worker, Queue: c.Queue, ReplayMs: min(c.ReplayMs, dayMS), Parallel: c.Parallel, Meta: c.Meta}
}

// call sends the children that have not succeeded before, or none.
func (m *model) call(by *modelCaller, q *modelQueue, x *modelMessage, w *fsmpb.Wait) *fsmpb.Error {
	m.note("a call without permission", by.lacks(fsmpb.Verb_SEND, w.Queue) != nil)
	if err := by.lacks(fsmpb.Verb_SEND, w.Queue); err != nil {
		return err.Error
	}
	if m.cannotReadLabels(q) {
		return &fsmpb.Error{Code: "busy"}
	}
	m.readLabels(q, x)
	c := modelCall{Wait: proto.CloneOf(w), by: by, from: q, to: m.queues[w.Queue], parent: x}
	for _, item := range c.Children {
		m.inheritGroup(q, x, c.to, item)
	}
	known := x.lastNamed(w.Name)
	isRetry := known.GetKind() == callEntry
	if known != nil && counts(known) || isRetry && known.HiddenMs != 0 {
		return &fsmpb.Error{Code: invalidStep}
	}
	hasOtherItems := isRetry && len(known.Children) != len(w.Children)
	m.note("a repeated call with other items", hasOtherItems)
	switch {
	case hasOtherItems:
		return &fsmpb.Error{Code: invalidStep}
	case isRetry:
		return m.callAgain(c, known)
	}
	return m.appendCall(c)
}

// appendCall makes a first call.
func (m *model) appendCall(c modelCall) *fsmpb.Error {
	x, e, n := c.parent, c.record(), len(c.Children)
	if !m.hasRoom(x, 1+n, len(c.Name+c.Meta)+n*(len(c.Name)+512)) {
		return &fsmpb.Error{Code: invalidStep}
	}
	if err := m.cannotCall(c, n); err != nil {
		return err
	}
	for i, item := range c.Children {
		child := m.sendChild(c, uint32(i), item)
		m.tie(c.from, x, child, &modelTie{})
		e.Hashes = append(e.Hashes, itemHash(item)...)
		e.Children = append(e.Children, child.number)
	}
	m.addEntry(x, e)
	return nil
}

func (m *model) sendChild(c modelCall, index uint32, item *fsmpb.NewMessage) *modelMessage {
	set, _ := m.setToJoin(c.by, item.Set, c.parent)
	if m.mustPassHold(c, item.Group) {
		item = proto.CloneOf(item)
		item.Priority = 2
	}
	child := m.push(c.by.id, c.to, m.inherit("a child", c.from, c.parent, c.to, item), "", set, nil)
	child.borrowed = m.borrowers[c.to]
	m.await(c, index, c.to, child)
	return child
}

// await makes a job in q the child for an item.
func (m *model) await(c modelCall, index uint32, q *modelQueue, child *modelMessage) {
	child.parent = &modelParent{queue: m.nameOf(c.from), number: c.parent.number, index: index}
	child.parent.call = c.Name
	child.shielded = c.Rollback != nil || c.parent.isSaga() || c.parent.shielded
	c.parent.open++
	m.relativeArrives(q, child)
}

// dropChild cancels a child that a new one replaces.
func (m *model) dropChild(q *modelQueue, old *modelMessage) {
	m.note("a new child replaces a dead letter", old.source != "")
	m.note("a new child replaces a member of a set", old.set != "")
	m.discard(q, old)
}

// cannotCall returns why the target of a call rejects its items, or cannot grow by n jobs.
func (m *model) cannotCall(c modelCall, n int) *fsmpb.Error {
	by, q, to, x, items := c.by, c.from, c.to, c.parent, c.Children
	if to == nil {
		return &fsmpb.Error{Code: errcode.QueueNotFound}
	}
	if to.storesNothing() {
		return &fsmpb.Error{Code: errcode.Invalid}
	}
	for i, item := range items {
		_, err := m.setToJoin(by, item.Set, x)
		switch code := m.unsendable(to, item); {
		case code != "":
			err = &fsmpb.Error{Code: code}
		case item.Key != "" || item.IfExists != jobstate.ByWindow:
			err = &fsmpb.Error{Code: errcode.Invalid}
		case to == q && q.settings.Fifo != 0 && item.Group == x.group:
			err = &fsmpb.Error{Code: invalidStep}
		}
		if err != nil {
			err.FollowUp = uint32(i + 1)
			return err
		}
	}
	m.borrowers = nil
	switch most := int(to.settings.MaxLength); {
	case n == 0:
	case to == q && len(to.messages)+n > 1000*most, to != q && n > 2*most:
		return &fsmpb.Error{Code: invalidStep}
	case to != q && len(to.messages)+n > 2*most:
		return &fsmpb.Error{Code: errcode.QueueFull}
	case m.isAt(to, 3), m.isAt(to, 2) && to.count("ready") > 0:
		if m.hasShare(q, to) {
			m.note("children take a share", true)
			m.borrowers = map[*modelQueue]bool{to: true}
			return nil
		}
		m.note("a quota rejects children", true)
		return &fsmpb.Error{Code: errcode.QueueFull}
	}
	return nil
}

func (x *modelMessage) isAwaited() bool { return x.parent != nil && !x.parent.knows }
