package verify

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// The checks of Verify for the records that are not part of a queue.

// sets runs after queues, which has counted the members.
func (v *verifier) sets() {
	open, messages := map[uint64]uint64{}, uint64(0)
	for in, n := range v.open {
		open[in.set] += n
	}
	eachRecord(v, tableOf(store.SetKey("")), func(key []byte, t *fsmpb.Set) {
		name, listed := "the set "+t.Name, uint64(0)
		v.storedUnder(name, key, store.SetKey(t.Name))
		v.hasID(name, t.Id)
		for i, in := range t.Open {
			if listed += in.Count; in.Count == 0 || i > 0 && in.Queue <= t.Open[i-1].Queue {
				v.damaged(key)
			}
			v.counts(name, fmt.Sprint("open members in the queue ", in.Queue), in.Count, v.open[setInQueue{t.Id, in.Queue}])
		}
		v.counts(name, "open members in its queues", listed, open[t.Id])
		v.counts(name, "open members", query.OpenMembers(t), open[t.Id])
		v.timerOfSet(name, t)
		if !t.HasMessage || t.EndedMs != 0 {
			return
		}
		if value, ok := v.Get(store.SetMessageKey(t.Id)); ok {
			messages++
			v.decodes(store.SetMessageKey(t.Id), value, &fsmpb.NewMessage{})
		} else {
			v.report("%s has lost its message", name)
		}
	})
	v.nothingElse("the state", "messages of sets", tableOf(store.SetMessageKey(0)), messages)
}

func (v *verifier) timerOfSet(name string, t *fsmpb.Set) {
	d := store.Due{At: t.DueMs, Kind: store.DueSet, Owner: t.Id}
	v.recordsTimer(name, d)
	switch {
	case t.EndedMs != 0:
		d.At = t.EndedMs + limits.SetLifetime.Milliseconds()
	case t.SealedMs == 0:
		d.At = max(t.CreatedMs, t.JoinedMs) + limits.SetIdleTime.Milliseconds()
	case queuestate.SetIsComplete(t):
		d.At = v.s.Now + queuestate.LongestSetRetry
	default:
		return // it waits for its members
	}
	v.needsTimer(name, d)
}

// tasks also checks schedules. Those can outlive their queues.
func (v *verifier) tasks() {
	eachRecord(v, tableOf(store.TaskKey(0)), func(key []byte, t *fsmpb.Task) {
		name := fmt.Sprint("the task ", t.Id)
		v.storedUnder(name, key, store.TaskKey(t.Id))
		v.hasID(name, t.Id)
		switch isOver := t.Status == fsmpb.TaskStatus_DONE || t.Status == fsmpb.TaskStatus_CANCELLED; {
		case t.Create == nil || isOver != queuestate.TaskEnded(t):
			v.damaged(key)
		case isOver:
			v.needsTimer(name, queuestate.TaskDue(t))
		case v.s.ByID[t.Queue] == nil:
			v.report("%s runs in the deleted queue %d", name, t.Queue)
		}
	})
	eachRecord(v, tableOf(store.ScheduleKey("")), func(key []byte, r *fsmpb.Schedule) {
		v.storedUnder("the schedule "+r.Name, key, store.ScheduleKey(r.Name))
	})
}

// callers checks users, API keys, issuers and the sessions of clients. A session can outlive its caller.
func (v *verifier) callers() {
	eachRecord(v, between(store.Users()), func(key []byte, u *fsmpb.User) {
		v.storedUnder("the user "+u.Name, key, store.UserKey(u.Name))
		v.hasID("the user "+u.Name, u.Id)
	})
	eachRecord(v, between(store.APIKeys()), func(key []byte, k *fsmpb.APIKey) {
		name := "the API key " + k.Name
		if !bytes.Equal(key, store.APIKey(k.Hash)) { // without the hash, from which the SQS credential follows
			v.report("%s is stored under the wrong key", name)
		}
		v.hasID(name, k.Id)
		if k.Owner != "" && v.s.Accounts.Users[k.Owner] == nil {
			v.report("%s belongs to the deleted user %s", name, k.Owner)
		}
		if k.ExpiresMs > v.s.Now {
			v.needsTimer(name, access.ExpiryDue(k))
		}
	})
	for _, issuer := range v.s.Accounts.Issuers.Issuers {
		v.hasID("the issuer "+issuer.Name, issuer.Id)
	}
	v.each(between(store.Logouts()), func(key, value []byte) {
		if len(key) != len(store.LogoutKey(0, 0)) || len(value) > 0 {
			v.damaged(key)
		}
	})
	for _, id := range sortedKeys(v.s.Clients) {
		name, c := fmt.Sprint("the client session ", id), v.s.Clients[id]
		v.hasID(name, id)
		v.needsTimer(name, store.Due{At: c.UntilMs + idempotency.ClientExpiryStep, Kind: store.DueClient, Owner: id})
	}
}

// cluster allows for backups, which have neither its record, nor keys, nor members.
func (v *verifier) cluster() {
	members := eachRecord(v, between(store.Members()), func(key []byte, m *fsmpb.Member) {
		v.storedUnder("the member "+m.Id, key, store.MemberKey(m.Id))
	})
	switch {
	case v.s.Cluster == nil && members > 0:
		v.report("the record of the cluster is missing")
	case v.s.Accounts.Keys == nil && members > 0:
		v.report("the keys of the cluster are missing")
	case v.s.Accounts.Admins == 0 && v.s.NextID > 1:
		v.report("the cluster has no admin")
	}
}

func (v *verifier) scopes() {
	eachRecord(v, between(store.Scopes()), func(key []byte, rec *fsmpb.Scope) {
		name, c := fmt.Sprint("the scope ", rec.Id), v.s.Results.Scopes[rec.Id]
		v.storedUnder(name, key, store.ScopeKey(rec.Id))
		if c.Session != nil {
			v.hasID(name, rec.Id)
			if _, ok := v.Get(store.MemberKey(rec.Member)); !ok && v.s.Accounts.Keys != nil {
				v.report("%s belongs to the removed member %s", name, rec.Member)
			}
		} else if rec.Id < access.FirstSubjectID && v.s.Accounts.UserIDs[rec.Id] == nil && v.s.Accounts.KeyIDs[rec.Id] == nil {
			v.report("%s belongs to a deleted user or API key", name)
		}
		v.recordsTimer(name, store.Due{At: rec.DueMs, Kind: store.DueResult, Owner: rec.Id})
		if bornMS := v.storedResults(name, c); !c.Empty() || c.Session == nil {
			v.needsTimer(name, store.Due{At: v.s.Results.EndOf(c, bornMS), Kind: store.DueResult, Owner: rec.Id})
		}
	})
}

// storedResults checks the records of a scope, and returns when the first one was stored.
func (v *verifier) storedResults(name string, c *idempotency.Scope) (bornMS int64) {
	var hashedRecords, hashedKeys, named uint64
	bornMS, id := v.s.Now, c.Rec.Id
	n := eachRecord(v, between(store.Results(id)), func(key []byte, record *fsmpb.StoredResults) {
		place := store.Number(key)
		if place < c.Rec.First || place >= c.Rec.Next {
			v.report("%s has a record at position %d, outside of its list", name, place)
		} else if place == c.Rec.First {
			bornMS = record.BornMs
		}
		var hashes []byte
		for _, r := range record.Results {
			v.decodes(key, r.Result, &fsmpb.Result{})
			hash := idempotency.HashOfName(id, r.Name)
			hashes = append(hashes, hash[:]...)
		}
		switch {
		case c.Session != nil:
		case len(hashes) > 0 && bytes.Equal(hashes, record.Hashes):
			hashedRecords, hashedKeys = hashedRecords+1, hashedKeys+uint64(len(record.Results))
		case len(record.Hashes) > 0 || len(record.Results) != 1:
			v.damaged(key)
		case v.isNamed(name, id, place, record.Results[0]):
			named++
		}
	})
	v.counts(name, "records", c.Rec.Next-c.Rec.First, n)
	v.counts(name, "records with hashes", c.Rec.HashedRecords, hashedRecords)
	v.counts(name, "keys with hashes", c.Rec.HashedKeys, hashedKeys)
	v.nothingElse(name, "names of results", between(store.ResultsOf(id)), named)
	return bornMS
}

// isNamed reports whether the name of a result leads to its position. Only the attempt ID of a receive may lead to a later one.
func (v *verifier) isNamed(name string, scope, place uint64, r *fsmpb.StoredResult) bool {
	value, _ := v.Get(store.ResultOfKey(scope, r.Name))
	order := bytes.Compare(value, binary.BigEndian.AppendUint64(nil, place))
	if order < 0 || order > 0 && len(r.RequestHash) > 0 {
		v.report("%s cannot find the result at position %d by its name", name, place)
	}
	return order == 0
}

func (v *verifier) auditTrail() {
	const name = "the audit trail"
	t := v.s.Audit
	n := eachRecord(v, tableOf(store.AuditKey(0)), func(key []byte, r *fsmpb.AuditRecord) {
		v.storedUnder("an audit record", key, store.AuditKey(r.Id))
		if r.Id == t.First && t.Length() > 1 {
			v.needsTimer(name, store.Due{At: r.TimeMs + limits.AuditLifetime.Milliseconds(), Kind: store.DueAudit})
		}
	})
	v.counts(name, "records", t.Length(), n)
}
