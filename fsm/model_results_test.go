package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// modelList contains the stored results of a session (member is set) or of a user's idempotency
// keys.
type modelList struct {
	id            uint64
	member, nonce string
	index         uint32
	floor         uint64 // lower numbers without a stored result are stale
	fresh         []modelResult
	shared        int             // position after the record that takes the keys of the current entry; 0: none
	records       [][]modelResult // oldest first: what one entry added
	dueMS         int64           // when to check the oldest record; 0: never
}

type modelResult struct {
	number     uint64
	name, hash []byte
	bornMS     int64
	result     *fsmpb.Result
	indexed    bool
}

func (m *model) registerSession(c *fsmpb.RegisterSession) *fsmpb.Result {
	if !m.member[c.Member] || c.Index >= limits.MaxSessionsPerMember {
		return coded(errcode.NoSession)
	}
	mine := func(l *modelList) bool { return l.member == c.Member && l.index == c.Index }
	i := slices.IndexFunc(m.lists, mine)
	if i < 0 || m.lists[i].nonce != c.Nonce {
		m.forget(mine)
		m.lists = append(m.lists, &modelList{id: m.newID(), member: c.Member, index: c.Index, nonce: c.Nonce})
		i = len(m.lists) - 1
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Session{Session: &fsmpb.RegisteredSession{Epoch: m.lists[i].id}}}
}

// forget deletes whole lists.
func (m *model) forget(these func(*modelList) bool) {
	for _, l := range m.lists {
		if these(l) {
			delete(m.due, l.due())
		}
	}
	m.lists = slices.DeleteFunc(m.lists, these)
}

func (l *modelList) due() store.Due {
	return store.Due{At: l.dueMS, Kind: store.DueResult, Owner: l.id}
}

func (m *model) list(id uint64) *modelList {
	for _, l := range m.lists {
		if l.id == id {
			return l
		}
	}
	return nil
}

// once applies a command whose number is new.
func (m *model) once(c *fsmpb.Command) *fsmpb.Result {
	if c.Session == nil {
		return m.command(c)
	}
	l := m.list(c.Session.Epoch)
	if l == nil || l.member == "" {
		return coded(errcode.NoSession)
	}
	if c.Session.LowestOpen > l.floor {
		l.floor = c.Session.LowestOpen
		for len(l.records) > 0 && highest(l.records[0]) < l.floor {
			l.records = l.records[1:]
		}
	}
	for _, r := range append(slices.Concat(l.records...), l.fresh...) {
		if r.number == c.Session.Number {
			return again(r.result, fsmpb.Replayed_BY_SESSION)
		}
	}
	if c.Session.Number < l.floor {
		return coded(errcode.Stale)
	}
	result := m.command(c)
	if r := result.GetReceive(); r != nil && len(r.Deliveries)+len(r.DeleteErrors) == 0 {
		return result // it changed nothing, so a retry may apply it
	}
	l.fresh = append(l.fresh, modelResult{number: c.Session.Number, bornMS: m.now, result: result})
	return result
}

func again(result *fsmpb.Result, how fsmpb.Replayed) *fsmpb.Result {
	result = proto.CloneOf(result)
	if result.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
		result.Replayed = how
	}
	return result
}

func highest(record []modelResult) (n uint64) {
	for _, r := range record {
		n = max(n, r.number)
	}
	return n
}

// endOfEntry stores the results of the session commands in this entry, as one record for each
// session.
func (m *model) endOfEntry() {
	for _, l := range m.lists {
		if len(l.fresh) > 0 {
			m.storeResults(l, l.fresh)
			l.fresh = nil
			for len(l.records) > 1 && len(slices.Concat(l.records...)) > m.budget.SessionResults {
				l.floor, l.records = max(l.floor, highest(l.records[0])+1), l.records[1:]
			}
		}
		l.shared = 0
	}
}

func (m *model) storeResults(l *modelList, record []modelResult) {
	l.records = append(l.records, record)
	if l.dueMS == 0 {
		m.expect(l)
	}
}

// expect schedules the expiry of the oldest record.
func (m *model) expect(l *modelList) {
	delete(m.due, l.due())
	l.dueMS = m.endOfOldest(l)
	m.due[l.due()] = true
}

// endOfOldest returns when the oldest record expires. A caller with too many keys keeps it for two minutes instead of ten.
func (m *model) endOfOldest(l *modelList) int64 {
	born := l.records[0][0].bornMS
	if l.member != "" || len(slices.Concat(l.records...)) < m.budget.CallerKeys+m.budget.RecordKeys {
		return born + 600_000
	}
	return min(born+600_000, max(m.now, born+120_100-born%100))
}

// ResultDue deletes the oldest record if it has expired. A newer record may have taken its place.
func (m *model) resultDue(d store.Due) {
	l := m.list(d.Owner)
	if l == nil || l.dueMS != d.At {
		return
	}
	if len(l.records) > 0 && m.endOfOldest(l) <= m.now {
		if l.member != "" {
			l.floor = max(l.floor, highest(l.records[0])+1)
		}
		l.records = l.records[1:]
	}
	l.dueMS = 0
	switch {
	case len(l.records) > 0:
		m.expect(l)
	case l.member == "":
		m.forget(func(o *modelList) bool { return o == l })
	}
}

// onceForKey applies a request unless the caller already used the idempotency key for this queue. apply reports whether it has changed
// anything.
func (m *model) onceForKey(by uint64, q *modelQueue, k *fsmpb.IdempotencyKey, apply func() (*fsmpb.Result, bool)) *fsmpb.Result {
	if k == nil {
		result, _ := apply()
		return result
	}
	if r := m.storedFor(by, q, k); r != nil {
		if !bytes.Equal(r.hash, k.RequestHash) {
			return coded(errcode.KeyReused)
		}
		return again(r.result, fsmpb.Replayed_BY_IDEMPOTENCY_KEY)
	}
	result, changed := apply()
	if !changed {
		return result // a retry may apply it
	}
	m.storeKey(by, modelResult{name: []byte(encodeID(q.id) + k.Key), hash: k.RequestHash, bornMS: m.now, result: result})
	return result
}

// storedFor returns the stored result of an idempotency key, or nil.
func (m *model) storedFor(by uint64, q *modelQueue, k *fsmpb.IdempotencyKey) *modelResult {
	for _, r := range slices.Concat(cmp.Or(m.list(by), &modelList{}).records...) {
		if string(r.name) == encodeID(q.id)+k.Key {
			return &r
		}
	}
	return nil
}

// StoreKey stores the result of an idempotency key or an attempt ID. The keys of a caller in one entry share a record and
// so a timer, unless the index is full.
func (m *model) storeKey(by uint64, r modelResult) {
	if m.list(by) == nil {
		m.lists = append(m.lists, &modelList{id: by})
	}
	l, indexed := m.list(by), 0
	for _, other := range m.lists {
		indexed += len(slices.DeleteFunc(slices.Concat(other.records...), func(r modelResult) bool { return !r.indexed }))
	}
	r.indexed = r.hash != nil && indexed < m.budget.IndexedKeys
	if r.indexed && l.shared > 0 && len(l.records[l.shared-1]) < m.budget.RecordKeys {
		l.records[l.shared-1] = append(l.records[l.shared-1], r)
	} else if m.storeResults(l, []modelResult{r}); r.indexed && m.budget.RecordBytes > 1 {
		l.shared = len(l.records)
	}
	if len(slices.Concat(l.records...)) == m.budget.CallerKeys+m.budget.RecordKeys {
		m.expect(l)
	}
}

func encodeID(id uint64) string { return string(store.ScopeKey(id)[1:]) }

// lines formats a list as storedState does.
func (l *modelList) lines() []string {
	lines := []string{listLine(&fsmpb.Scope{Id: l.id, Member: l.member, Index: l.index, Nonce: l.nonce, Next: uint64(len(l.records)), Floor: l.floor, DueMs: l.dueMS})}
	for _, r := range slices.Concat(l.records...) {
		lines = append(lines, recordLine(l.id, r.bornMS, r.number, r.name, r.hash, r.result))
	}
	return lines
}

func listLine(c *fsmpb.Scope) string {
	return fmt.Sprintf("list %d of %q %d %q: floor %d, due %d, %d records", c.Id, c.Member, c.Index, c.Nonce, c.Floor, c.DueMs, c.Next-c.First)
}

func recordLine(list uint64, bornMS int64, number uint64, name, hash []byte, result *fsmpb.Result) string {
	return fmt.Sprintf("remembered in %d since %d: number %d, name %q, hash %q, %x", list, bornMS, number, name, hash, encode(withPublicErrors(result)))
}
