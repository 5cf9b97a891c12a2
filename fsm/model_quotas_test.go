package fsm

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// quotaFor returns the quota with the longest prefix of a name, or nil.
func (m *model) quotaFor(name string) (longest *fsmpb.Quota) {
	for prefix, t := range m.quotas {
		if strings.HasPrefix(name, prefix) && len(prefix) > len(longest.GetPrefix()) {
			longest = t
		}
	}
	return longest
}

func (m *model) quotaOf(q *modelQueue) *fsmpb.Quota {
	if len(m.quotas) == 0 {
		return nil
	}
	return m.quotaFor(m.nameOf(q))
}

func (m *model) usageOf(t *fsmpb.Quota) *fsmpb.QuotaInfo {
	u := &fsmpb.QuotaInfo{Prefix: t.Prefix, MaxBytes: t.MaxBytes, MaxObjects: t.MaxObjects, Full: t.Full}
	for name, q := range m.queues {
		if m.quotaFor(name) == t {
			u.OpenBytes += m.openBytes(q) + q.scheduleBytes()
			u.FinishedBytes += m.finishedBytes(q)
			u.Objects++
		}
	}
	for _, r := range m.schedules {
		if m.quotaFor(r.Queue) == t {
			u.Objects++
		}
	}
	for _, set := range m.sets {
		if m.quotaFor(set.Queue) == t && set.EndedMs == 0 {
			u.Objects++
		}
	}
	return u
}

func (m *model) putQuota(by *modelCaller, c *fsmpb.PutQuota) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	t := m.quotas[c.Prefix]
	if isOutdated(c.IfVersion, versionOf(t, quotaVersion)) {
		return coded(errcode.SettingsChanged)
	}
	if t == nil {
		t = &fsmpb.Quota{Id: m.newID(), Prefix: c.Prefix}
		m.note("a quota inside another one", m.quotaFor(c.Prefix) != nil)
		m.quotas[c.Prefix] = t
		m.endStalls(t)
	}
	t.MaxBytes = *cmp.Or(c.MaxBytes, &t.MaxBytes)
	t.MaxObjects = *cmp.Or(c.MaxObjects, &t.MaxObjects)
	t.Full = *cmp.Or(c.Full, &t.Full)
	return &fsmpb.Result{Value: &fsmpb.Result_Quota{Quota: m.usageOf(t)}}
}

func (m *model) deleteQuota(by *modelCaller, prefix string) *fsmpb.Result {
	if err := by.lacks(fsmpb.Verb_ADMIN, ""); err != nil {
		return err
	}
	t := m.quotas[prefix]
	if t == nil {
		return coded(errcode.QuotaNotFound)
	}
	m.endStalls(t)
	m.planTrim(t, 0)
	delete(m.quotas, prefix)
	return &fsmpb.Result{}
}

// IsAt reports whether the open jobs under the quota of a queue have a multiple of max_bytes.
func (m *model) isAt(q *modelQueue, times int64) bool {
	t := m.quotaOf(q)
	return t.GetMaxBytes() > 0 && m.usageOf(t).OpenBytes >= times*t.MaxBytes
}

func (m *model) hasAllObjects(name string, forProducer bool) bool {
	t := m.quotaFor(name)
	var exempt int64
	for _, set := range m.sets {
		if set.OfProducer && !forProducer && set.EndedMs == 0 && m.quotaFor(set.Queue) == t {
			exempt++
		}
	}
	hasAll := t.GetMaxObjects() > 0 && m.usageOf(t).Objects-exempt >= t.MaxObjects
	m.note("a quota rejects an object", hasAll)
	return hasAll
}

// quotaRejects decides about a send that is no follow-up job. older is the job that it replaces.
func (m *model) quotaRejects(by *modelCaller, q *modelQueue, n *fsmpb.NewMessage, older *modelMessage) bool {
	t := m.quotaOf(q)
	isOwn := func(other *modelQueue) bool { return m.quotaOf(other) == t }
	switch {
	case t == nil:
		return false
	case newBytes(n) <= older.replacedBytes():
		m.note("a replacement passes a quota", m.isAt(q, 1))
		return false
	case t.Full && !by.isSchedule && !m.quotaSeesContinued(n):
		m.note("the brake rejects a send", true)
		return true
	case q.isTopic() && !slices.ContainsFunc(m.subscribers(q), isOwn):
		return false
	case m.quotaSeesContinued(n):
		return m.isAtWorkersLimit(q, n)
	case by.isSchedule:
		return m.isAt(q, 2)
	}
	m.note("a quota rejects a send to a topic", q.isTopic() && m.isAt(q, 1))
	return m.isAt(q, 1)
}

// growthCheck returns a function that reports for each follow-up job whether its quota rejects it.
// Together, they can use the bytes of the job in q that ends, which can be nil.
func (m *model) growthCheck(q *modelQueue, ending *modelMessage, passes func(*modelQueue) bool) func(*modelQueue, int64) bool {
	var freed int64
	isRestricted := ending != nil && ending.borrowed && m.isAt(q, 3)
	if isRestricted {
		freed = limits.JobOverhead + int64(len(ending.content))
	} else if ending != nil {
		freed = ending.bytes()
	}
	m.borrowers = map[*modelQueue]bool{}
	return func(to *modelQueue, bytes int64) bool {
		switch {
		case bytes <= 0 || !m.isAt(to, 2):
		case m.quotaOf(to) == m.quotaOf(q) && bytes <= freed && (to == q || !isRestricted):
			m.note("a follow-up job takes the bytes of its sender", true)
			freed -= bytes
			m.borrowers[to] = m.borrowers[to] || ending.borrowed
		case m.hasShare(q, to):
			m.note("a follow-up job takes a share", true)
			m.borrowers[to] = true
		case passes(to):
			m.note("a member passes a quota", true)
			m.borrowers[to] = true
		default:
			m.note("a quota rejects a follow-up job", true)
			m.note("a job cannot hand on borrowed bytes", isRestricted && bytes <= freed)
			return true
		}
		return false
	}
}

func (m *model) hasShare(from, to *modelQueue) bool {
	letters := m.queues[to.settings.DeadLetterQueue]
	counts := to.canPassTo(letters) && !letters.isTemporary() && letters != from && m.quotaOf(letters) == m.quotaOf(to)
	return m.isBelowShare(to) && (!counts || !m.isAt(to, 3) || m.isBelowShare(letters))
}

func (m *model) isBelowShare(q *modelQueue) bool {
	var queues int64
	for _, other := range m.queues {
		if m.quotaOf(other) == m.quotaOf(q) {
			queues++
		}
	}
	return (m.openBytes(q) == 0 || m.openBytes(q) < m.quotaOf(q).MaxBytes/queues)
}

// waitsForDrain reports whether a job must wait for the end of another one in a stalled queue.
func (q *modelQueue) waitsForDrain(x *modelMessage) bool {
	first := q.draining
	if first == nil || first == x {
		return false
	}
	return q.settings.Fifo == 0 || first.place != "ready" || first.group != x.group
}

func (q *modelQueue) jobLeaves(x *modelMessage) {
	q.endGroupWait(x)
	if q.draining == x {
		q.draining = nil
	}
}

func (m *model) isAtCeiling(q *modelQueue) bool {
	return m.isAt(q, 3) && m.usageOf(m.quotaOf(q)).OpenBytes >= m.quotaOf(q).Ceiling
}

// mayStall runs before a step or a restart changes a job.
func (m *model) mayStall(q *modelQueue) {
	if t := m.quotaOf(q); m.isAt(q, 3) && t.Ceiling == 0 {
		t.Ceiling = m.usageOf(t).OpenBytes + m.usageOf(t).OpenBytes/3
	}
	if q.stalledAbove == 0 && m.isAtCeiling(q) {
		q.stalledAbove = max(1, m.openBytes(q))
	}
}

func (m *model) resumesFirst(q *modelQueue) bool {
	return q.hasRate() || m.reached[q]
}

// MayHold reports whether a queue can hold back new jobs after a wait has begun.
func (m *model) mayHold(q *modelQueue, from uint64) bool {
	t := m.quotaOf(q)
	if t.GetMaxBytes() == 0 {
		return false
	}
	begun := q.waiting() + q.count("leased")
	for _, n := range q.resuming() {
		begun += uint64(n)
	}
	hasChildren := slices.ContainsFunc(q.messages, (*modelMessage).isAwaited)
	return 2*m.usageOf(t).OpenBytes >= 3*t.MaxBytes && q.waiting() > 0 && begun >= from && !hasChildren
}

func (q *modelQueue) heldBack() (n uint64) {
	for _, x := range q.messages {
		if q.holdsFrom > 0 && x.place == "ready" && !x.resumes {
			n++
		}
	}
	return n
}

func (m *model) endStalls(t *fsmpb.Quota) {
	for _, q := range m.queues {
		if m.quotaOf(q) == t {
			q.stalledAbove, q.holdsFrom, q.draining = 0, 0, nil
		}
	}
}

// settleQuotas runs after the timers and after each command.
func (m *model) settleQuotas() {
	m.reached = map[*modelQueue]bool{}
	for _, q := range m.queues {
		if m.reached[q] = m.isAt(q, 1); !m.mayHold(q, q.holdsFrom) {
			q.holdsFrom = 0
		}
		m.note("a quota holds back new jobs", q.heldBack() > 0)
		if q.stalledAbove != 0 && (m.openBytes(q) <= q.stalledAbove || !m.isAtCeiling(q)) {
			m.note("a stalled queue shrinks", m.isAt(q, 3))
			q.stalledAbove, q.draining = 0, nil
		}
		m.note("a stalled queue has ready jobs", q.stalledAbove != 0 && q.count("ready") > 0)
	}
	for _, t := range m.quotas {
		if t.MaxBytes == 0 || m.usageOf(t).OpenBytes < 3*t.MaxBytes {
			t.Ceiling = 0
		}
		if t.DueMs == 0 && m.keepsTooMuch(t) {
			m.planTrim(t, m.now+100)
		}
	}
}

func (m *model) keepsTooMuch(t *fsmpb.Quota) bool {
	u := m.usageOf(t)
	return t.MaxBytes > 0 && u.FinishedBytes > max(0, t.MaxBytes-u.OpenBytes)
}

// planTrim replaces the timer of a quota. 0 means none.
func (m *model) planTrim(t *fsmpb.Quota, at int64) {
	delete(m.due, store.Due{At: t.DueMs, Kind: store.DueQuota, Owner: t.Id})
	if t.DueMs = at; at != 0 {
		m.due[store.Due{At: at, Kind: store.DueQuota, Owner: t.Id}] = true
	}
}

// quotaDue trims the largest queue of a quota for one turn.
func (m *model) quotaDue(id uint64) (work int) {
	var t *fsmpb.Quota
	for _, other := range m.quotas {
		if other.Id == id {
			t = other
		}
	}
	var largest *modelQueue
	for _, q := range m.smallestFirst() {
		if m.quotaOf(q) == t {
			largest = q
		}
	}
	for ; work < m.budget.duePerTurn && m.keepsTooMuch(t) && m.finishedBytes(largest) > 0; work++ {
		m.trim(largest)
	}
	m.planTrim(t, 0)
	if m.keepsTooMuch(t) {
		m.note("a quota trims for several turns", true)
		m.planTrim(t, m.now)
	}
	return work
}

// wantQuotas compares the bytes of the queues, and the sums that replicas keep only in memory.
func (m *model) wantQuotas(t *rapid.T, f *FSM) {
	want := &fsmpb.QuotaList{}
	for _, prefix := range sortedKeys(m.quotas) {
		want.Quotas = append(want.Quotas, m.usageOf(m.quotas[prefix]))
	}
	got := f.Quotas()
	for _, q := range got.Quotas {
		q.Trimming = false // a replica forgets it when it restarts
	}
	if !proto.Equal(got, want) {
		t.Fatalf("the quotas are {%v}, in the model {%v}", got, want)
	}
	var finished int64
	for name, q := range m.queues {
		rec := f.state.queues[name].Rec
		got := [...]int64{rec.OpenBytes, rec.FinishedBytes, rec.StalledAbove}
		if want := [...]int64{m.openBytes(q), m.finishedBytes(q), q.stalledAbove}; got != want {
			t.Fatalf("the open, finished and stalling bytes of %s are %d, in the model %d", name, got, want)
		}
		if want := cmp.Or(q.draining, &modelMessage{}).number; rec.Draining != want {
			t.Fatalf("%s takes job %d to its end, in the model %d", name, rec.Draining, want)
		}
		if rec.HoldsFrom != q.holdsFrom {
			t.Fatalf("%s holds back new jobs while %d wait, in the model %d", name, rec.HoldsFrom, q.holdsFrom)
		}
		finished += rec.FinishedBytes
	}
	if !want.Counting && (f.CanTrim(finished) || !f.CanTrim(finished-1)) {
		t.Fatalf("%d bytes of finished jobs are published, the model has %d", f.published.FinishedBytes.Load(), finished)
	}
}
