package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
)

// A repeated call reuses its records, and revives the children that have some.

// itemsOf returns the newest record for each item of a call.
func (x *modelMessage) itemsOf(call *fsmpb.Step) []*fsmpb.Step {
	items := make([]*fsmpb.Step, len(call.Children))
	for _, e := range x.entries {
		if e.Kind == childEntry && e.Name == call.Name {
			items[e.Index] = e
		}
	}
	return items
}

func itemHash(n *fsmpb.NewMessage) []byte {
	content := &fsmpb.Content{}
	if err := codec.Decode(n.Content, content); err != nil {
		panic(err)
	}
	sum := sha256.Sum256([]byte(content.Body))
	return sum[:8]
}

// inStoredOrder sorts items by the hashes of the first call, if they are the same items.
func inStoredOrder(items []*fsmpb.NewMessage, hashes []byte) (sorted []*fsmpb.NewMessage) {
	left := slices.Clone(items)
	for hash := range slices.Chunk(hashes, 8) {
		i := slices.IndexFunc(left, func(n *fsmpb.NewMessage) bool { return bytes.Equal(itemHash(n), hash) })
		if i >= 0 {
			sorted = append(sorted, left[i])
			left = slices.Delete(left, i, i+1)
		}
	}
	if len(left) > 0 {
		return items
	}
	return sorted
}

// modelRetry says what a repeated call does with the child of a failed item.
type modelRetry struct {
	record   *fsmpb.Step
	action   string // revive, cancel, leave, or lose: leave it, although it has saved steps
	child    *modelMessage
	in, home *modelQueue // where it is, and where it has failed
}

func (m *model) planRetry(x *modelMessage, void, record *fsmpb.Step, target string) modelRetry {
	if record.Error == "redone" {
		m.note("a successful child runs again", true)
		return modelRetry{record: record, action: "leave"}
	}
	in, child := m.locate(record.Child)
	tie := x.ties[record.Child]
	home := cmp.Or(tie.failedIn, void.Queue)
	r := modelRetry{record: record, action: "leave", child: child, in: in, home: m.queues[home]}
	isHome := child != nil && in == r.home && child.source == ""
	rests := child != nil && child.source == home && !child.cleanedUp && in.canPassTo(r.home)
	switch {
	case target != void.Queue:
		if isHome && child.place == "dead" {
			r.action = "cancel"
		}
	case (isHome || rests) && child.hasDied() && len(child.entries) == 0:
		r.action = "cancel"
	case isHome || rests:
		r.action = "revive"
	case tie.began:
		r.action = "lose"
	}
	return r
}

// planRetries returns what a repeated call does, or why it does nothing.
func (m *model) planRetries(c modelCall, void *fsmpb.Step) (all []modelRetry, err *fsmpb.Error) {
	growth := 0
	for _, record := range c.parent.itemsOf(void) {
		if record.VoidMs == 0 {
			continue
		}
		r := m.planRetry(c.parent, void, record, c.Queue)
		m.note("a repeated call has lost the steps of a child", r.action == "lose")
		if r.action == "lose" && !void.Redo {
			return nil, &fsmpb.Error{Code: invalidStep}
		}
		if takesItsPlace := r.action == "cancel" && r.in == c.to; !takesItsPlace && r.action != "revive" {
			growth++
		}
		all = append(all, r)
	}
	return all, m.cannotCall(c, growth)
}

func (m *model) callAgain(c modelCall, void *fsmpb.Step) *fsmpb.Error {
	retries, err := m.planRetries(c, void)
	if err != nil {
		return err
	}
	x, e, items, revived := c.parent, c.record(), inStoredOrder(c.Children, void.Hashes), 0
	if !m.hasRoom(x, 0, len(e.Meta)-len(void.Meta)) {
		e.Meta = ""
	}
	e.Children, e.Hashes, e.RepeatedAfter = void.Children, void.Hashes, uint32(len(x.entries))
	m.note("a repeated call has its items in another order", !slices.Equal(items, c.Children))
	m.note("a repeated call in which some children had succeeded", len(retries) < len(items))
	for _, r := range retries {
		i, child := r.record.Index, r.child
		switch {
		case r.action != "revive":
			child = m.sendChild(c, i, items[i])
			freesKey := r.action == "cancel" && r.child.once && r.child.stop == nil
			child.claimed = !freesKey && !strings.HasPrefix(r.record.Error, "dead: key_taken:")
			if r.action == "cancel" {
				m.dropChild(r.in, r.child)
			}
			if e.Hashes != nil {
				copy(e.Hashes[8*i:], itemHash(items[i]))
			}
		case revived >= m.budget.copiesBytes:
			e.VoidMs, e.Redo = void.VoidMs, void.Redo
			continue
		default:
			revived += child.weight()
			hasChanged := e.Hashes != nil && !bytes.HasPrefix(e.Hashes[8*i:], itemHash(items[i]))
			if hasChanged && x.misfits && child.hasDied() && child.restarts == 0 {
				content, item := codec.ContentOf(child.content), codec.ContentOf(items[i].Content)
				content.Body, content.Attributes = item.Body, withMeta(content.Attributes, queuestate.LabelIn(item.Attributes, metaAttribute).GetStringValue())
				child.content, child.edited, child.misfits = encode(content), true, true
				copy(e.Hashes[8*i:], itemHash(items[i]))
			} else if hasChanged {
				m.warn(errcode.WarnOldPayload, c.Name)
			}
			m.revive(c, r, items[i])
		}
		delete(x.ties, e.Children[i])
		e.Children[i] = child.number
		m.tie(c.from, x, child, &modelTie{record: r.record, began: child.began})
	}
	m.moved += revived
	x.entries[slices.Index(x.entries, void)], x.cause = m.stamped(x, e), nil
	return nil
}

func (m *model) revive(c modelCall, r modelRetry, item *fsmpb.NewMessage) {
	x := r.child
	m.note("a repeated call revives a dead letter", x.source != "")
	if x.hasDied() {
		m.restart(r.in, r.home, x, &fsmpb.MessageReturn{DelayS: item.DelayS}, false)
	}
	isMember := x.member != nil && m.sets[x.set] == x.member && x.member.final == nil
	if set, _ := m.setToJoin(c.by, item.Set, c.parent); set != nil && !isMember {
		for _, old := range m.sets { // they keep what they have counted
			if i := slices.Index(old.members, x); i >= 0 {
				old.members[i] = &modelMessage{end: x.inSet()}
			}
		}
		m.join(set, x)
	}
	if !x.has(stopEntry) && !x.mustRollBack() {
		x.stop, x.held, x.late = nil, nil, 0
	}
	x.cleanedUp = false
	m.await(c, r.record.Index, r.home, x)
	m.rollBackIfDue(r.home, x)
}

// voidCall gives children their late results, and voids the other failures. Then it voids the call
// if something is left to repeat.
func (m *model) voidCall(x *modelMessage, call *fsmpb.Step) {
	if call.VoidMs != 0 {
		call.VoidMs = m.now
	}
	isLate := false
	for _, e := range x.itemsOf(call) {
		if e.LateValue != nil {
			isLate = true
			e.Value, e.Error, e.Technical, e.LateValue = *e.LateValue, "", false, nil
		} else if e.Error != "" && e.VoidMs == 0 {
			e.VoidMs, call.VoidMs = m.now, m.now
		}
	}
	if isLate && call.VoidMs == 0 {
		call.RepeatedAfter = uint32(len(x.entries))
	}
	m.reviewCommit(x)
}
