package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/published"
	"github.com/fastqueue/fastqueue/fsm/store"
)

const modelDay = 24 * 3_600_000

// modelSet has no counters. It looks at its members each time.
type modelSet struct {
	*fsmpb.Set
	message *fsmpb.NewMessage
	members []*modelMessage
	final   map[string]uint64 // the counts when it ended after its seal
}

// inSet returns whether a member is open, done, dead, cancelled or expired.
func (x *modelMessage) inSet() string {
	switch {
	case x.end != "":
		return x.end
	case cmp.Or(x.host, x).place == "dead":
		return "dead"
	}
	return "open"
}

func (t *modelSet) counts() map[string]uint64 {
	if t.final != nil {
		return t.final
	}
	counts := map[string]uint64{}
	for _, x := range t.members {
		counts[x.inSet()]++
	}
	return counts
}

// open returns the number of members for which a set, which can be nil, waits.
func (t *modelSet) open() (n int) {
	if t == nil || t.final != nil {
		return 0
	}
	for _, x := range t.members {
		if x.inSet() == "open" {
			n++
		}
	}
	return n
}

// openIn returns the number of these members in one queue.
func (t *modelSet) openIn(q *modelQueue) (n uint64) {
	for _, x := range q.messages {
		if x.in(t) != nil && t.final == nil && x.place != "dead" {
			n++
		}
	}
	return n
}

func (t *modelSet) hasExpired() bool { return t.EndedMs != 0 && t.SealedMs == 0 }

// shown returns the set as the API shows it.
func (t *modelSet) shown() *fsmpb.Set {
	rec, n := proto.CloneOf(t.Set), t.counts()
	rec.Total, rec.Done, rec.Dead, rec.Cancelled, rec.Expired = uint64(len(t.members)), n["done"], n["dead"], n["cancelled"], n["expired"]
	return rec
}

func showSet(t *modelSet) *fsmpb.Result {
	return &fsmpb.Result{Value: &fsmpb.Result_Set{Set: t.shown()}}
}

// content returns the message of a set with its counts.
func (t *modelSet) content() *fsmpb.Content {
	n := t.counts()
	counts := fmt.Sprintf(`{"name":%q,"total":%d,"done":%d,"dead":%d,"cancelled":%d,"expired":%d}`,
		t.Name, len(t.members), n["done"], n["dead"], n["cancelled"], n["expired"])
	body := codec.ContentOf(t.message.GetContent()).Body
	return &fsmpb.Content{Body: body, Attributes: []*fsmpb.Attribute{{Name: "fastqueue.set", Value: &fsmpb.Attribute_StringValue{StringValue: counts}}}}
}

func (t *modelSet) withCounts() *fsmpb.NewMessage {
	n := proto.CloneOf(t.message)
	n.Content = encode(t.content())
	return n
}

func (m *model) setsByID() []*modelSet {
	return slices.SortedFunc(maps.Values(m.sets), func(a, b *modelSet) int { return cmp.Compare(a.Id, b.Id) })
}

// setCommand applies a command on a set. It returns nil for others.
func (m *model) setCommand(by *modelCaller, c *fsmpb.Command) *fsmpb.Result {
	if create := c.GetCreateSet(); create != nil {
		return m.createSet(by, create)
	}
	if c.GetSealSet() == nil && c.GetDeleteSet() == nil {
		return nil
	}
	t, err := m.setOf(by, c.GetSealSet().GetName()+c.GetDeleteSet().GetName())
	switch {
	case err != nil:
		return err
	case c.GetDeleteSet() != nil:
		return m.deleteSet(by, t, c.GetDeleteSet().Cancel)
	case t.hasExpired():
		return coded(errcode.SetExpired)
	case t.SealedMs == 0:
		t.SealedMs = m.now
		m.planSet(t, 0)
		m.tryToEnd(t)
	}
	return showSet(t)
}

func (m *model) setOf(by *modelCaller, name string) (*modelSet, *fsmpb.Result) {
	t := m.sets[name]
	if t == nil {
		return nil, coded(errcode.SetNotFound)
	}
	return t, by.lacksOn(fsmpb.Verb_SEND, t.Queue, t.SelfRegistered)
}

func (m *model) createSet(by *modelCaller, c *fsmpb.CreateSet) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_SEND, c.Queue); err != nil {
		return err
	}
	q, t := m.queues[c.Queue], &modelSet{message: c.Message, Set: &fsmpb.Set{
		Name: c.Name, Queue: c.Queue, HasMessage: c.Message != nil, Creator: by.id, CreatedBy: by.name, CreatedMs: m.now,
		OfProducer: by.lacks(fsmpb.Verb_MANAGE, c.Queue) != nil, SelfRegistered: m.queues[c.Queue] != nil && m.queues[c.Queue].selfRegistered,
	}}
	switch {
	case q == nil:
		return coded(errcode.QueueNotFound)
	case q.storesNothing():
		return coded(errcode.Invalid)
	case m.sets[c.Name] != nil:
		return coded(errcode.SetExists)
	case t.HasMessage && q.invalid(t.withCounts()) != "":
		return coded(q.invalid(t.withCounts()))
	case m.hasAllObjects(c.Queue, t.OfProducer), !m.makeRoomForSet(by):
		return coded(errcode.LimitReached)
	}
	t.Id, m.sets[c.Name] = m.newID(), t
	m.planSet(t, m.now+modelDay)
	return showSet(t)
}

// makeRoomForSet reports whether a caller can have another set. That may cost one that has ended.
func (m *model) makeRoomForSet(by *modelCaller) bool {
	endedOf := func(all []*modelSet) []*modelSet {
		return slices.DeleteFunc(slices.Clone(all), func(t *modelSet) bool { return t.EndedMs == 0 })
	}
	isShare := func(n int) bool {
		return by.lacks(fsmpb.Verb_ADMIN, "") != nil && 4*n >= 3*m.budget.sets
	}
	own, ended := slices.DeleteFunc(m.setsByID(), func(t *modelSet) bool { return t.Creator != by.id }), endedOf(m.setsByID())
	if isShare(len(own)) {
		ended = endedOf(own)
	}
	if isShare(len(own) - len(endedOf(own))) {
		return false
	}
	if len(m.sets) == m.budget.sets && len(ended) > 0 {
		m.deleteSet(by, slices.MinFunc(ended, func(a, b *modelSet) int { return cmp.Compare(a.EndedMs, b.EndedMs) }), false)
	}
	return len(m.sets) < m.budget.sets
}

func (m *model) deleteSet(by *modelCaller, t *modelSet, cancel bool) *fsmpb.Result {
	queues := slices.SortedFunc(maps.Values(m.queues), func(a, b *modelQueue) int { return cmp.Compare(a.id, b.id) })
	queues = slices.DeleteFunc(queues, func(q *modelQueue) bool { return !cancel || t.openIn(q) == 0 })
	for _, q := range queues {
		if err := by.lacks(fsmpb.Verb_MANAGE, m.nameOf(q)); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(queues, func(q *modelQueue) bool { return m.activeTask(q) != nil }) {
		return coded(errcode.TaskRunning)
	}
	result := showSet(t)
	for _, q := range queues {
		task := m.createTask(by, q, &fsmpb.CreateTask{Queue: m.nameOf(q), Filter: &fsmpb.MessageFilter{Set: t.Name, OpenIn: t.Id}})
		result.GetSet().Tasks = append(result.GetSet().Tasks, task.GetTask().Id)
	}
	m.planSet(t, 0)
	delete(m.sets, t.Name)
	return result
}

// setToJoin returns the set that a new message joins, or nil. parent is the job that it follows, or nil.
func (m *model) setToJoin(by *modelCaller, name string, parent *modelMessage) (*modelSet, *fsmpb.Error) {
	t, err := m.setOf(by, name)
	inherits := t != nil && parent != nil && parent.member == t
	switch {
	case name != "" && t == nil && parent != nil && !m.hasLostSet(parent):
		return nil, err.Error
	case name == "", parent != nil && (t == nil || t.hasExpired()), inherits && t.EndedMs != 0,
		parent != nil && parent.set == name && m.hasLostName(parent):
		return nil, nil
	case err != nil:
		return nil, err.Error
	case t.hasExpired():
		return nil, &fsmpb.Error{Code: errcode.SetExpired}
	case t.SealedMs != 0 && !inherits:
		return nil, &fsmpb.Error{Code: errcode.SetSealed}
	}
	return t, nil
}

func (m *model) join(set *modelSet, x *modelMessage) {
	x.set, x.setID, x.member, x.end = set.Name, set.Id, set, ""
	set.members, set.JoinedMs, set.Error, set.FailingMs = append(set.members, x), m.now, nil, 0
}

func (m *model) hasLostSet(x *modelMessage) bool {
	return x.member != nil && m.sets[x.member.Name] != x.member
}

// memberships returns a job, and what stands for it in the sets whose guest it is.
func (x *modelMessage) memberships() []*modelMessage {
	return append([]*modelMessage{x}, x.guests...)
}

// in returns what stands for a job in a set, or nil.
func (x *modelMessage) in(t *modelSet) *modelMessage {
	for _, member := range x.memberships() {
		if member.member == t {
			return member
		}
	}
	return nil
}

// joinAsGuest lets the set of a send count the job x instead, which can be nil.
func (m *model) joinAsGuest(by *modelCaller, x *modelMessage, n *fsmpb.NewMessage, parent *modelMessage) {
	if t, _ := m.setToJoin(by, n.Set, parent); x != nil && x != parent {
		m.addGuest(t, x)
	}
}

// addGuest lets a set, which can be nil, count a job.
func (m *model) addGuest(t *modelSet, x *modelMessage) {
	if t == nil || m.sets[t.Name] != t || t.final != nil || x.in(t) != nil {
		return
	}
	guest := &modelMessage{host: x}
	m.join(t, guest)
	x.guests = append(x.guests, guest)
	if t.open() == 0 {
		m.emptied = append(m.emptied, t)
	}
}

// passSets lets the sets of a job count its replacement, which can be nil. From guestListLevel on, they forget the job itself.
func (m *model) passSets(x, replacement *modelMessage) {
	for _, member := range m.membershipsInOrder(x) {
		t := member.member
		switch {
		case replacement == nil || member.end != "" || t == nil:
		case m.level < guestListLevel || replacement.place == "dead":
			m.addGuest(t, replacement)
		case m.sets[t.Name] == t && t.final == nil:
			t.members = slices.DeleteFunc(t.members, func(o *modelMessage) bool { return o == member })
			if replacement.in(t) == nil {
				guest := &modelMessage{host: replacement, member: t}
				t.members, replacement.guests = append(t.members, guest), append(replacement.guests, guest)
			}
		}
	}
}

// membershipsInOrder is memberships in the order in which the sets of a job end.
func (m *model) membershipsInOrder(x *modelMessage) []*modelMessage {
	all := x.memberships()
	if m.level >= guestListLevel {
		slices.SortStableFunc(all[1:], func(a, b *modelMessage) int { return cmp.Compare(a.member.Id, b.member.Id) })
	}
	return all
}

// awaitQuiet gives the worker of a cancelled member time to end it. t can be nil.
func (m *model) awaitQuiet(t *modelSet) {
	if t != nil && t.final == nil {
		t.QuietMs = m.now + 15_000
	}
}

// changeMemberships is changeMember for all sets of a job.
func (m *model) changeMemberships(x *modelMessage, change func()) {
	for _, member := range m.membershipsInOrder(x) {
		t, inner := member.member, change
		change = func() { m.changeMember(t, inner) }
	}
	change()
}

// idOfSet returns the ID of the set that has a name, or 0.
func (m *model) idOfSet(name string) uint64 {
	if m.sets[name] == nil {
		return 0
	}
	return m.sets[name].Id
}

// hasLostName reports whether a later set has the name of the one that a message has joined.
func (m *model) hasLostName(x *modelMessage) bool { return m.idOfSet(x.set) > x.setID }

// changeMember calls change, and notes if it has ended the last open member of a set. t can be nil.
func (m *model) changeMember(t *modelSet, change func()) {
	before := t.open()
	change()
	if t.open() > 0 {
		t.Error, t.FailingMs = nil, 0
	} else if before > 0 {
		m.emptied = append(m.emptied, t)
	}
}

// endSets runs after the timers and after each command. Sets beyond the budget wait for the next entry.
func (m *model) endSets() {
	for _, t := range m.emptied {
		if !m.mustEnd(t) {
			continue
		}
		if m.ended++; m.ended > m.budget.setsPerEntry {
			m.planSet(t, m.now)
		} else {
			m.tryToEnd(t)
		}
	}
	m.emptied = nil
}

func (m *model) mustEnd(t *modelSet) bool {
	return m.sets[t.Name] == t && t.SealedMs != 0 && t.EndedMs == 0 && t.open() == 0
}

// tryToEnd ends a sealed set without open members. If it cannot send its message, it tries again later.
func (m *model) tryToEnd(t *modelSet) {
	if !m.mustEnd(t) {
		return
	}
	if t.QuietMs > m.now {
		m.note("a set waits for a cancelled member that may still run", true)
		m.planSet(t, t.QuietMs)
		return
	}
	if code := m.sendSetMessage(t); code != "" {
		t.Error, t.FailingMs = &fsmpb.Error{Code: code}, cmp.Or(t.FailingMs, m.now)
		m.planSet(t, m.now+min(max((m.now-t.FailingMs)/4, 1_000), 60_000))
		return
	}
	t.Error, t.FailingMs, t.final, t.EndedMs = nil, 0, t.counts(), m.now
	m.planSet(t, m.now+7*modelDay)
}

func (m *model) sendSetMessage(t *modelSet) (code string) {
	q := m.queues[t.Queue]
	switch {
	case !t.HasMessage:
		return ""
	case q == nil, q.storesNothing(), q.selfRegistered != t.SelfRegistered:
		return errcode.QueueNotFound
	case uint64(len(q.messages)) >= q.settings.MaxLength, m.isAt(q, 2):
		return errcode.QueueFull
	}
	n := t.withCounts()
	if code = m.unsendable(q, n); code == "" {
		t.Message = m.push(t.Creator, q, n, "", nil, nil).number
	}
	return code
}

// planSet replaces the timer of a set. 0 means none.
func (m *model) planSet(t *modelSet, at int64) {
	delete(m.due, store.Due{At: t.DueMs, Kind: store.DueSet, Owner: t.Id})
	if t.DueMs = at; at != 0 {
		m.due[store.Due{At: at, Kind: store.DueSet, Owner: t.Id}] = true
	}
}

func (m *model) setDue(id uint64) {
	all := m.setsByID()
	t := all[slices.IndexFunc(all, func(t *modelSet) bool { return t.Id == id })]
	t.DueMs = 0
	switch idleUntil := max(t.CreatedMs, t.JoinedMs) + modelDay; {
	case t.EndedMs != 0:
		delete(m.sets, t.Name)
	case t.SealedMs != 0:
		m.tryToEnd(t)
	case idleUntil > m.now:
		m.planSet(t, idleUntil)
	default:
		t.EndedMs = m.now
		m.planSet(t, m.now+7*modelDay)
	}
}

// setLines formats the sets as storedState does.
func (m *model) setLines() (lines []string) {
	for _, t := range m.sets {
		lines = append(lines, fmt.Sprintf("set %v", t.shown()))
		if t.HasMessage && t.EndedMs == 0 {
			lines = append(lines, fmt.Sprintf("message of set %d: %x", t.Id, encode(t.message)))
		}
		for _, q := range m.queues {
			if n := t.openIn(q); n > 0 {
				lines = append(lines, fmt.Sprintf("set %d has %d open members in %d", t.Id, n, q.id))
			}
		}
	}
	return lines
}

// wantSets checks that a sealed set has sent its message if and only if no member is open, unless it shows why it cannot or its timer
// is overdue. The message must have the counts of the members. A second one would change the numbers of all later messages.
func (m *model) wantSets(t *rapid.T, f *FSM) {
	v := f.View()
	defer v.Close()
	var counters published.SetCounters
	var expired int64
	for name, want := range m.sets {
		got := v.GetSet(&access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}, &fsmpb.GetSet{Name: name}).GetSet()
		complete := want.SealedMs != 0 && want.counts()["open"] == 0 && (want.EndedMs != 0 || want.QuietMs <= m.now && (want.DueMs == 0 || want.DueMs > m.now))
		if want.HasMessage && (got.GetMessage() != 0) != (complete && got.GetError() == nil) || got.GetMessage() != want.Message {
			t.Fatalf("the set is %v, and its members are %v", got, want.counts())
		}
		for _, q := range m.queues {
			if x := q.job(want.Message); x != nil && (x.restarts > 0 || x.edited) { // wantState and wantPeek compare its new body
				continue
			}
			if sent := v.Message(q.id, want.Message); sent != nil && !proto.Equal(decoded(t, sent.Content, &fsmpb.Content{}), want.content()) {
				t.Fatalf("set %s has sent %q, the model %v", name, sent.Content, want.content())
			}
		}
		if want.hasExpired() && want.HasMessage && got.Total > 0 {
			expired++
		}
		if want.EndedMs != 0 {
			counters.Ended++
		} else if counters.Running++; want.Error != nil {
			counters.Failing++
		}
	}
	if f.ExpiredSets() != expired {
		t.Fatalf("%d sets have lost their message, in the model %d", f.ExpiredSets(), expired)
	}
	if f.SetCounters() != counters || f.state.nextNumber != m.sent+1 {
		t.Fatalf("the sets are %+v and the next message is %d; the model has %+v after message %d", f.SetCounters(), f.state.nextNumber, counters, m.sent)
	}
}
