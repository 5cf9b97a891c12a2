package idempotency

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A session numbers the commands of a node process. If the node does not learn the result of a command,
// for example because the leader failed, it retries the command with the same number. The session
// makes sure that only one copy is applied:
//
//   - It stores the result of each number until the node reports that no lower number is open. A
//     retry gets the stored result.
//   - The floor is above all numbers whose results were deleted. A number below it without a stored
//     result is stale and is not applied.
//
// This is the exactly-once scheme of section 6.3 of the Raft thesis, but sessions do not expire.

// sessionName identifies a session. A member has up to limits.MaxSessionsPerMember of them.
type sessionName struct {
	member string
	index  uint32
}

// session is the working copy of the stored results of a session.
type session struct {
	Answers map[uint64]Answer // by number
	records []sessionRecord   // from oldest to newest, as under store.ResultKey
}

// Answer is one stored result.
type Answer struct {
	Encoded []byte
	fresh   *fsmpb.Result // replaces encoded while its entry is being applied
}

// sessionRecord lists the numbers that one log entry added.
type sessionRecord struct {
	numbers []uint64
	highest uint64
}

// numberedCommand is a command of the current entry whose result will be stored.
type numberedCommand struct {
	place  int // index in the entry
	scope  *Scope
	number uint64
}

// ApplyRegisterSession creates a session and replaces the previous one with the same index. A retry
// has the same nonce and returns the same session.
func (all *Results) ApplyRegisterSession(c *fsmpb.RegisterSession) *fsmpb.Result {
	if _, ok := all.Batch.Get(store.MemberKey(c.Member)); !ok || c.Index >= limits.MaxSessionsPerMember {
		return errcode.Rejected(errcode.NoSession)
	}
	present := all.Sessions[sessionName{c.Member, c.Index}]
	if present == nil || present.Rec.Nonce != c.Nonce {
		all.dropScope(present)
		present = all.addScope(&fsmpb.Scope{Id: all.NewID(), Member: c.Member, Index: c.Index, Nonce: c.Nonce})
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Session{Session: &fsmpb.RegisteredSession{Epoch: present.Rec.Id}}}
}

// EndSessions deletes the sessions of a removed member.
func (all *Results) EndSessions(member string) {
	for index := range uint32(limits.MaxSessionsPerMember) {
		all.dropScope(all.Sessions[sessionName{member, index}])
	}
}

// DropSessions deletes the sessions of all members.
func (all *Results) DropSessions() {
	for _, c := range all.Scopes {
		if c.Session != nil {
			all.dropScope(c)
		}
	}
}

// Admit returns the scope of a numbered command that must be applied. For any other, it returns the
// answer instead: the stored result, or a rejection.
func (all *Results) Admit(c *fsmpb.Session) (*Scope, *fsmpb.Result) {
	number, scope := c.Number, all.Scopes[c.Epoch]
	if scope == nil || scope.Session == nil {
		return nil, errcode.Rejected(errcode.NoSession)
	}
	all.closeNumbers(scope, c.LowestOpen)
	if a, ok := scope.Session.Answers[number]; ok {
		return nil, all.Recall(a, fsmpb.Replayed_BY_SESSION)
	}
	if number < scope.Rec.Floor {
		return nil, errcode.Rejected(errcode.Stale)
	}
	return scope, nil
}

// Remember keeps the result of a numbered command for StoreNumbered. place is its index in the entry.
func (all *Results) Remember(scope *Scope, number uint64, place int, result *fsmpb.Result) {
	scope.Session.Answers[number] = Answer{fresh: result}
	all.numbered = append(all.numbered, numberedCommand{place, scope, number})
}

// closeNumbers deletes the results of numbers that the node will not retry.
func (all *Results) closeNumbers(c *Scope, lowestOpen uint64) {
	if lowestOpen <= c.Rec.Floor {
		return
	}
	all.touchScope(c)
	c.Rec.Floor = lowestOpen
	for len(c.Session.records) > 0 && c.Session.records[0].highest < lowestOpen {
		all.forgetOldest(c)
	}
}

// forgetNumbers removes the oldest record from the working copy.
func (c *Scope) forgetNumbers() {
	oldest := c.Session.records[0]
	c.Session.records = c.Session.records[1:]
	for _, number := range oldest.numbers {
		delete(c.Session.Answers, number)
	}
	c.Rec.Floor = max(c.Rec.Floor, oldest.highest+1)
}

// StoreNumbered stores the results of the numbered commands of an entry, in one record for each
// session. It also ends the records of the entry's idempotency keys.
func (all *Results) StoreNumbered(encoded [][]byte) {
	all.closeKeyRecords()
	for len(all.numbered) > 0 {
		c := all.numbered[0].scope
		var rest []numberedCommand
		var results []*fsmpb.StoredResult
		record := sessionRecord{}
		for _, n := range all.numbered {
			if n.scope != c {
				rest = append(rest, n)
				continue
			}
			c.Session.Answers[n.number] = Answer{Encoded: encoded[n.place]}
			record.add(n.number)
			results = append(results, &fsmpb.StoredResult{Number: n.number, Result: encoded[n.place]})
		}
		all.numbered = rest
		if all.Scopes[c.Rec.Id] != c { // the entry also ended the session
			continue
		}
		all.storeResults(c, results...)
		c.Session.records = append(c.Session.records, record)
		for len(c.Session.Answers) > all.budget.SessionResults && len(c.Session.records) > 1 {
			all.forgetOldest(c)
		}
	}
}

func (r *sessionRecord) add(number uint64) {
	r.numbers = append(r.numbers, number)
	r.highest = max(r.highest, number)
}

// loadResults reads the stored results of a session.
func (c *Scope) loadResults(r txn.Scanner) (err error) {
	lower, upper := store.Results(c.Rec.Id)
	r.Scan(lower, upper, func(key, value []byte) bool {
		stored := &fsmpb.StoredResults{}
		if err = codec.Decode(value, stored); err != nil {
			err = fmt.Errorf("remembered results under %q: %w", key, err)
			return false
		}
		record := sessionRecord{}
		for _, result := range stored.Results {
			record.add(result.Number)
			c.Session.Answers[result.Number] = Answer{Encoded: result.Result}
		}
		c.Session.records = append(c.Session.records, record)
		return true
	})
	return err
}

// Recall returns a stored result and marks it as replayed.
func (all *Results) Recall(a Answer, how fsmpb.Replayed) *fsmpb.Result {
	result := &fsmpb.Result{}
	if a.fresh != nil {
		result = proto.CloneOf(a.fresh)
	} else {
		all.Decode(nil, a.Encoded, result)
	}
	if result.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
		result.Replayed = how
	}
	return result
}

// ClientExpiryStep rounds the times at which sessions end, so that many of them end with one log entry.
const ClientExpiryStep = 10_000 // ms
