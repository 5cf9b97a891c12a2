package fsm

import "github.com/fastqueue/fastqueue/fsm/store"

// indexed checks the entry of a job in the index of keys, if it has one.
func (v *queueVerifier) indexed(m *message) {
	if v.q.rec.KeyIndex == nil {
		return
	}
	key := store.IndexOfKey(v.id, m.number)
	value, ok := v.Get(key)
	if !ok {
		return
	}
	e, ok := decodeIndexEntry(value)
	if !ok {
		v.damaged(key)
		return
	}
	if e.ended {
		v.index.ended++
	} else {
		v.index.open++
	}
	isListed := v.has(&v.reached.index, store.IndexKey(v.id, e.text, e.ended, m.number), nil)
	_, _, isReservation := e.reservation()
	mayKeepKey := m.state == dead && (m.isSaga() || isReservation)
	v.must(isListed && (e.ended == (m.state >= dead) || mayKeepKey) && m.number <= v.q.rec.KeyIndex.Highest, m, "is missing or wrong in the index of keys")
}

// keyIndex runs after all calls of indexed.
func (v *queueVerifier) keyIndex() {
	v.counts(v.name, "open jobs in its index of keys", v.q.rec.KeyIndex.GetOpen(), v.index.open)
	v.counts(v.name, "ended jobs in its index of keys", v.q.rec.KeyIndex.GetEnded(), v.index.ended)
	v.nothingElse(v.name, "keys in its index", between(store.Index(v.id)), v.reached.index)
	v.nothingElse(v.name, "jobs in its index", between(store.IndexOf(v.id)), v.index.open+v.index.ended)
}

// replacement checks that a job which waits for a lease will go on.
func (v *queueVerifier) replacement(m *message) {
	v.must(m.replacedBy == 0 || m.state == leased || m.hasSteps() && m.state != dead, m, "is replaced, but neither leased nor cancelled")
	v.must(!m.awaitsKey() || m.state == delayed, m, "awaits its key, but is not delayed")
	if m.waitsFor == 0 {
		return
	}
	value, _ := v.Get(store.StateKey(v.id, m.waitsFor))
	older, ok := decodeMessage(m.waitsFor, value)
	v.must(ok && m.state == delayed && older.state < dead && older.replacedBy == m.number, m, "waits for a lease that will not end its wait")
}
