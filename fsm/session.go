package fsm

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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

// sessionName identifies a session. A member has up to MaxSessionsPerMember of them.
type sessionName struct {
	member string
	index  uint32
}

// session is the working copy of the stored results of a session.
type session struct {
	answers map[uint64]answer // by number
	records []sessionRecord   // from oldest to newest, as under store.ResultKey
}

// answer is one stored result.
type answer struct {
	encoded []byte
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
	scope  *scope
	number uint64
}

// applyRegisterSession creates a session and replaces the previous one with the same index. A retry
// has the same nonce and returns the same session.
func (s *storedResults) applyRegisterSession(c *fsmpb.RegisterSession) *fsmpb.Result {
	if _, ok := s.batch.Get(store.MemberKey(c.Member)); !ok || c.Index >= MaxSessionsPerMember {
		return rejected(CodeNoSession)
	}
	present := s.sessions[sessionName{c.Member, c.Index}]
	if present == nil || present.rec.Nonce != c.Nonce {
		s.dropScope(present)
		present = s.addScope(&fsmpb.Scope{Id: s.newID(), Member: c.Member, Index: c.Index, Nonce: c.Nonce})
	}
	return &fsmpb.Result{Value: &fsmpb.Result_Session{Session: &fsmpb.RegisteredSession{Epoch: present.rec.Id}}}
}

// endSessions deletes the sessions of a removed member.
func (s *storedResults) endSessions(member string) {
	for index := range uint32(MaxSessionsPerMember) {
		s.dropScope(s.sessions[sessionName{member, index}])
	}
}

// dropSessions deletes the sessions of all members.
func (s *storedResults) dropSessions() {
	for _, c := range s.scopes {
		if c.session != nil {
			s.dropScope(c)
		}
	}
}

// admit returns the scope of a numbered command that must be applied. For any other, it returns the
// answer instead: the stored result, or a rejection.
func (s *storedResults) admit(c *fsmpb.Session) (*scope, *fsmpb.Result) {
	number, scope := c.Number, s.scopes[c.Epoch]
	if scope == nil || scope.session == nil {
		return nil, rejected(CodeNoSession)
	}
	s.closeNumbers(scope, c.LowestOpen)
	if a, ok := scope.session.answers[number]; ok {
		return nil, s.recall(a, fsmpb.Replayed_BY_SESSION)
	}
	if number < scope.rec.Floor {
		return nil, rejected(CodeStale)
	}
	return scope, nil
}

// remember keeps the result of a numbered command for storeNumbered. place is its index in the entry.
func (s *storedResults) remember(scope *scope, number uint64, place int, result *fsmpb.Result) {
	scope.session.answers[number] = answer{fresh: result}
	s.numbered = append(s.numbered, numberedCommand{place, scope, number})
}

// closeNumbers deletes the results of numbers that the node will not retry.
func (s *storedResults) closeNumbers(c *scope, lowestOpen uint64) {
	if lowestOpen <= c.rec.Floor {
		return
	}
	s.touchScope(c)
	c.rec.Floor = lowestOpen
	for len(c.session.records) > 0 && c.session.records[0].highest < lowestOpen {
		s.forgetOldest(c)
	}
}

// forgetNumbers removes the oldest record from the working copy.
func (c *scope) forgetNumbers() {
	oldest := c.session.records[0]
	c.session.records = c.session.records[1:]
	for _, number := range oldest.numbers {
		delete(c.session.answers, number)
	}
	c.rec.Floor = max(c.rec.Floor, oldest.highest+1)
}

// storeNumbered stores the results of the numbered commands of an entry, in one record for each
// session. It also ends the records of the entry's idempotency keys.
func (s *storedResults) storeNumbered(encoded [][]byte) {
	s.closeKeyRecords()
	for len(s.numbered) > 0 {
		c := s.numbered[0].scope
		var rest []numberedCommand
		var results []*fsmpb.StoredResult
		record := sessionRecord{}
		for _, n := range s.numbered {
			if n.scope != c {
				rest = append(rest, n)
				continue
			}
			c.session.answers[n.number] = answer{encoded: encoded[n.place]}
			record.add(n.number)
			results = append(results, &fsmpb.StoredResult{Number: n.number, Result: encoded[n.place]})
		}
		s.numbered = rest
		if s.scopes[c.rec.Id] != c { // the entry also ended the session
			continue
		}
		s.storeResults(c, results...)
		c.session.records = append(c.session.records, record)
		for len(c.session.answers) > s.budget.sessionResults && len(c.session.records) > 1 {
			s.forgetOldest(c)
		}
	}
}

func (r *sessionRecord) add(number uint64) {
	r.numbers = append(r.numbers, number)
	r.highest = max(r.highest, number)
}

// loadResults reads the stored results of a session.
func (c *scope) loadResults(r scanner) (err error) {
	lower, upper := store.Results(c.rec.Id)
	r.Scan(lower, upper, func(key, value []byte) bool {
		stored := &fsmpb.StoredResults{}
		if err = decode(value, stored); err != nil {
			err = fmt.Errorf("remembered results under %q: %w", key, err)
			return false
		}
		record := sessionRecord{}
		for _, result := range stored.Results {
			record.add(result.Number)
			c.session.answers[result.Number] = answer{encoded: result.Result}
		}
		c.session.records = append(c.session.records, record)
		return true
	})
	return err
}

// recall returns a stored result and marks it as replayed.
func (s *storedResults) recall(a answer, how fsmpb.Replayed) *fsmpb.Result {
	result := &fsmpb.Result{}
	if a.fresh != nil {
		result = proto.CloneOf(a.fresh)
	} else {
		s.decode(nil, a.encoded, result)
	}
	if result.Replayed != fsmpb.Replayed_BY_IDEMPOTENCY_KEY {
		result.Replayed = how
	}
	return result
}
