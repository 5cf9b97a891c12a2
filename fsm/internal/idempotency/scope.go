package idempotency

import (
	"encoding/binary"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A client can retry a send with the same idempotency key. The first request that succeeds for a message
// also stores its result, and a retry gets this result without storing anything. A stored result is
// deleted after limits.ResultLifetime, or after limits.MinKeyLifetime if its user or API key has limits.MaxIdempotencyKeys newer ones.

// keyExpiryStep rounds the times at which keys end early, so that few log entries delete many of them.
const keyExpiryStep = 100 // ms

// Lookup returns the stored result of a request, or nil.
func (all *Results) Lookup(by uint64, name []byte) *fsmpb.StoredResult {
	c := all.Scopes[by]
	if c == nil {
		return nil
	}
	if r := all.indexedResult(c, name); r != nil || c.unhashed() == 0 {
		return r
	}
	place, ok := all.Batch.Get(store.ResultOfKey(by, name))
	if !ok {
		return nil
	}
	results := all.resultsAt(c, binary.BigEndian.Uint64(place))
	if len(results) != 1 {
		all.Corrupt(fmt.Errorf("the name %q leads to %d stored results instead of one", string(name), len(results)))
	}
	return results[0]
}

// Replay returns a result of Lookup as the answer to a retry.
func (all *Results) Replay(first *fsmpb.StoredResult) *fsmpb.Result {
	return all.Recall(Answer{Encoded: first.Result}, fsmpb.Replayed_BY_IDEMPOTENCY_KEY)
}

// StoreByName stores a result in a record of its own, and its position under its name.
func (all *Results) StoreByName(by uint64, r *fsmpb.StoredResult) {
	c := all.scopeOfCaller(by)
	place := all.storeResults(c, r)
	all.Batch.Set(store.ResultOfKey(by, r.Name), binary.BigEndian.AppendUint64(nil, place))
	all.keyAdded(c)
}

func (all *Results) scopeOfCaller(by uint64) *Scope {
	if c := all.Scopes[by]; c != nil {
		return c
	}
	return all.addScope(&fsmpb.Scope{Id: by})
}

// CrowdedKeys is the number of keys from which a caller keeps limits.MaxIdempotencyKeys without its oldest record.
func (all *Results) CrowdedKeys() uint64 {
	return uint64(all.budget.CallerKeys + all.budget.RecordKeys)
}

// keyAdded moves the timer of a scope forward if its oldest keys now end early.
func (all *Results) keyAdded(c *Scope) {
	if c.Keys() == all.CrowdedKeys() {
		all.expectDue(c, all.oldest(c).bornMS)
	}
}

// EndOf returns when the oldest record of a scope is deleted.
func (all *Results) EndOf(c *Scope, bornMS int64) int64 {
	end := bornMS + limits.ResultLifetime.Milliseconds()
	if c.Session != nil || c.Keys() < all.CrowdedKeys() {
		return end
	}
	early := ((bornMS+limits.MinKeyLifetime.Milliseconds())/keyExpiryStep + 1) * keyExpiryStep
	return min(end, max(all.Now, early))
}

// The results of commands are stored in scopes. A scope belongs to a session of a member
// (session.go), or to the idempotency keys of a user or an API key. It is a list from oldest to newest record,
// with a maximum length and a maximum age.

// Results is the working copy of all scopes. Only Raft's FSM goroutine uses it.
type Results struct {
	*txn.Txn
	budget   *Budgets
	setTimer txn.TimerSetter

	Scopes      map[uint64]*Scope      // lists of stored results
	Sessions    map[sessionName]*Scope // the scopes that belong to sessions
	numbered    []numberedCommand      // commands of the current entry whose results will be stored
	KeyIndex    keyIndex
	dirtyScopes []*Scope // records to write at the end of the batch, in the order of their first change
}

// Budgets limit the stored results. They change results, so all replicas must have the same ones.
type Budgets struct {
	SingleDeletes           int // records that are deleted one by one. More are deleted as a range
	RecordKeys, RecordBytes int // of one record
	IndexedKeys             int // in memory, of all callers
	SessionResults          int // of one session
	CallerKeys              int // of one caller that last for limits.ResultLifetime
}

// New returns a working copy without any scope.
func New(t *txn.Txn, budget *Budgets, setTimer txn.TimerSetter) *Results {
	return &Results{
		Txn: t, budget: budget, setTimer: setTimer,
		Scopes: map[uint64]*Scope{}, Sessions: map[sessionName]*Scope{},
		KeyIndex: keyIndex{Places: map[KeyHash]uint32{}},
	}
}

// Scope is one list of stored results.
type Scope struct {
	Rec     *fsmpb.Scope
	dirty   bool
	Session *session   // nil for idempotency keys, whose results are read from the store
	open    *keyRecord // gets the keys of the current entry; nil: there is none
}

// Empty reports whether a scope has no record.
func (c *Scope) Empty() bool { return c.Rec.First == c.Rec.Next }

// unhashed returns the number of keys whose positions are in the store.
func (c *Scope) unhashed() uint64 { return c.Rec.Next - c.Rec.First - c.Rec.HashedRecords }

// Keys returns the number of idempotency keys in the scope of a caller.
func (c *Scope) Keys() uint64 { return c.unhashed() + c.Rec.HashedKeys }

func (all *Results) cacheScope(rec *fsmpb.Scope) *Scope {
	c := &Scope{Rec: rec}
	all.Scopes[rec.Id] = c
	if rec.Member != "" {
		c.Session = &session{Answers: map[uint64]Answer{}}
		all.Sessions[sessionName{rec.Member, rec.Index}] = c
	}
	return c
}

// addScope creates a scope. Users, API keys and sessions share one sequence of IDs, so their scopes
// never collide.
func (all *Results) addScope(rec *fsmpb.Scope) *Scope {
	c := all.cacheScope(rec)
	all.touchScope(c)
	return c
}

// LoadScopes reads all scopes, and the results of the sessions, from the store.
func (all *Results) LoadScopes(r txn.Scanner) (err error) {
	lower, upper := store.Scopes()
	r.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.Scope{}
		if err = codec.Decode(value, rec); err != nil {
			err = fmt.Errorf("scope record %q: %w", key, err)
			return false
		}
		all.cacheScope(rec)
		return true
	})
	for _, c := range all.Sessions {
		if err == nil {
			err = c.loadResults(r)
		}
	}
	return err
}

// touchScope marks the scope record to be written at the end of the batch.
func (all *Results) touchScope(c *Scope) {
	if !c.dirty {
		c.dirty = true
		all.dirtyScopes = append(all.dirtyScopes, c)
	}
}

// FlushScopes writes the scopes that the batch has changed.
func (all *Results) FlushScopes() {
	for _, c := range all.dirtyScopes {
		c.dirty = false
		if all.Scopes[c.Rec.Id] == c { // false if the scope was deleted
			all.Batch.Set(store.ScopeKey(c.Rec.Id), all.Encode(c.Rec))
		}
	}
	all.dirtyScopes = all.dirtyScopes[:0]
}

// storeResults appends a record to the scope and returns its position in the list.
func (all *Results) storeResults(c *Scope, results ...*fsmpb.StoredResult) (place uint64) {
	place = all.nextPlace(c)
	record := &fsmpb.StoredResults{BornMs: all.Now, Results: results}
	all.Batch.Add(store.ResultKey(c.Rec.Id, place), all.Encode(record))
	return place
}

// nextPlace returns the position for a record of the current entry.
func (all *Results) nextPlace(c *Scope) uint64 {
	all.touchScope(c)
	if c.Rec.DueMs == 0 {
		all.expectDue(c, all.Now)
	}
	c.Rec.Next++
	return c.Rec.Next - 1
}

// expectDue schedules the deletion of a record that was stored at bornMS.
func (all *Results) expectDue(c *Scope, bornMS int64) {
	all.touchScope(c)
	all.setTimer(&c.Rec.DueMs, store.DueResult, c.Rec.Id, all.EndOf(c, bornMS))
}

// resultsAt returns the results in a record of a scope.
func (all *Results) resultsAt(c *Scope, place uint64) []*fsmpb.StoredResult {
	if c.open != nil && c.open.place == place {
		return c.open.Results
	}
	key, record := store.ResultKey(c.Rec.Id, place), &fsmpb.StoredResults{}
	all.Decode(key, all.StoredRecord(key), record)
	return record.Results
}

// oldest reads the first record of a scope that is not empty, without its results.
func (all *Results) oldest(c *Scope) recordHead {
	if c.open != nil && c.open.place == c.Rec.First {
		return recordHead{c.open.BornMs, c.open.Hashes}
	}
	key := store.ResultKey(c.Rec.Id, c.Rec.First)
	head, err := readHead(key, all.StoredRecord(key))
	if err != nil {
		all.Corrupt(err)
	}
	return head
}

// forgetOldest deletes the first record of a scope that is not empty.
func (all *Results) forgetOldest(c *Scope) {
	all.touchScope(c)
	if c.Session == nil {
		all.forgetNames(c)
	} else {
		c.forgetNumbers()
	}
	all.Batch.Delete(store.ResultKey(c.Rec.Id, c.Rec.First))
	c.Rec.First++
}

// forgetNames deletes what leads to the first record of a caller.
func (all *Results) forgetNames(c *Scope) {
	if c.Rec.HashedRecords > 0 {
		if hashes := all.oldest(c).hashes; len(hashes) > 0 {
			all.unindex(c, hashes)
			return
		}
	}
	for _, r := range all.resultsAt(c, c.Rec.First) {
		key := store.ResultOfKey(c.Rec.Id, r.Name)
		if isReceive := len(r.RequestHash) == 0; isReceive { // a later receive may have used its attempt ID again
			if place, ok := all.Batch.Get(key); ok && binary.BigEndian.Uint64(place) != c.Rec.First {
				continue
			}
		}
		all.Batch.Delete(key)
	}
}

// ResultDue deletes the oldest record if it has expired, and schedules the next one. The record
// that the timer was for may already be deleted.
func (all *Results) ResultDue(c *Scope) {
	if !c.Empty() && all.EndOf(c, all.oldest(c).bornMS) <= all.Now {
		all.forgetOldest(c)
	}
	all.touchScope(c)
	switch {
	case !c.Empty():
		all.expectDue(c, all.oldest(c).bornMS)
	case c.Session == nil:
		all.dropScope(c)
	}
}

// DropCaller deletes the stored results of a user or an API key.
func (all *Results) DropCaller(id uint64) { all.dropScope(all.Scopes[id]) }

// dropScope deletes a scope and its results. c may be nil.
func (all *Results) dropScope(c *Scope) {
	if c == nil {
		return
	}
	id := c.Rec.Id
	all.closeKeyRecord(c)
	if c.Rec.Next-c.Rec.First <= uint64(all.budget.SingleDeletes) {
		for !c.Empty() {
			all.forgetOldest(c)
		}
	} else {
		if err := scanHashes(all.Batch, c, func(_ uint64, hashes []byte) { all.unindex(c, hashes) }); err != nil {
			all.Corrupt(err)
		}
		all.Batch.DeleteRange(store.Results(id))
		all.Batch.DeleteRange(store.ResultsOf(id))
	}
	all.Batch.Delete(store.ScopeKey(id))
	all.setTimer(&c.Rec.DueMs, store.DueResult, id, 0)
	delete(all.Scopes, id)
	if c.Session != nil {
		delete(all.Sessions, sessionName{c.Rec.Member, c.Rec.Index})
	}
}
