package fsm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// A client numbers its operations in a session of its own, and repeats the open ones at any node after a broken connection. The
// session has the result of each number that the client has not closed, so only one copy is applied.
//
// Each operation has a time, which a repeat does not change. From limits.ResultLifetime after this time on, the operation is rejected, and
// until then its session stays. So a late copy has no effect, and a session needs neither a registration nor an end.

// rareResultWeight is how often a result with more than the number of a message counts towards limits.MaxClientResults.
const rareResultWeight = 8

// clients are the sessions of all clients.
type clients struct {
	byName   map[clientName]*client
	byID     map[uint64]*client
	all      clientUse
	byCaller map[uint64]*clientUse
	dirty    []*client // records to write at the end of the batch
}

type clientName struct {
	caller uint64
	name   string
}

// clientUse counts what the limits apply to.
type clientUse struct{ sessions, results int }

// client is the working copy of a session.
type client struct {
	rec     *fsmpb.ClientSession // without its results
	results []clientResult       // by number
	use     *clientUse           // of its caller
	dirty   bool
}

// clientResult is the stored result of one operation.
type clientResult struct {
	number  uint64
	message uint64 // that was sent; 0: none
	line    uint64 // of a message that was sent; see lineOf
	rare    []byte // an encoded OperationResult, if it has more than message
}

func (r *clientResult) weight() int {
	if r.rare != nil {
		return rareResultWeight
	}
	return 1
}

// position returns where the result of a number is, or where it belongs.
func (c *client) position(number uint64) (int, bool) {
	if n := len(c.results); n == 0 || c.results[n-1].number < number {
		return n, false
	}
	return slices.BinarySearchFunc(c.results, number, func(r clientResult, n uint64) int { return cmp.Compare(r.number, n) })
}

// recall fills in the stored result of a number, and reports whether there is one. c can be nil.
func (c *client) recall(number uint64, out *fsmpb.OperationResult) bool {
	if c == nil {
		return false
	}
	i, found := c.position(number)
	if found {
		out.Message, out.Repeated = c.results[i].message, true
		_ = out.UnmarshalVT(c.results[i].rare) // remember has encoded it, or readResults has checked it
	}
	return found
}

// awaitsAny reports whether one of these operations has no result yet, and is not closed.
func (c *client) awaitsAny(numbers []uint64) bool {
	return slices.ContainsFunc(numbers, func(number uint64) bool {
		if c == nil {
			return true
		}
		_, found := c.position(number)
		return !found && number >= c.rec.Floor
	})
}

// hasLater reports whether a message with a higher number was sent in the same line.
func (c *client) hasLater(number, line uint64) bool {
	i, _ := c.position(number)
	return line != 0 && slices.ContainsFunc(c.results[i:], func(r clientResult) bool { return r.line == line })
}

// admit returns the session for an operation without a stored result, or why the operation must not be applied. c is nil if the
// session does not exist yet.
func (s *state) admit(by *access.Caller, c *client, part *fsmpb.Part, o *fsmpb.Operation) (*client, *fsmpb.Error) {
	floor, life := part.LowestOpen, limits.ResultLifetime.Milliseconds()
	if c != nil {
		floor = c.rec.Floor
	}
	use := cmp.Or(s.clients.byCaller[by.ID], &clientUse{})
	switch {
	case o.Number < floor:
		return c, errcode.Reject(errcode.NumberClosed)
	case o.Number-floor >= limits.MaxOpenNumbers:
		return c, &fsmpb.Error{Code: errcode.NumberTooHigh, Count: o.Number - floor, Limit: limits.MaxOpenNumbers}
	case o.TimeMs <= s.Now-life || o.TimeMs > s.Now+life:
		return c, errcode.Reject(errcode.SessionExpired)
	case isUsedUp(use.results, s.clients.all.results, limits.MaxClientResults),
		c == nil && isUsedUp(use.sessions, s.clients.all.sessions, limits.MaxClientSessions):
		return c, errcode.Reject(errcode.SessionsFull)
	case c == nil:
		c = s.clients.add(&fsmpb.ClientSession{Id: s.NewID(), Caller: by.ID, Name: part.Session, Floor: floor}, nil)
	}
	s.clients.touch(c)
	if c.rec.UntilMs = max(c.rec.UntilMs, o.TimeMs+life); c.rec.DueMs == 0 {
		s.expectClientDue(c)
	}
	return c, nil
}

// isUsedUp reports whether a limit is reached, or the share of one caller.
func isUsedUp(own, all, limit int) bool { return all >= limit || own >= shareOf(limit) }

// shareOf returns the part of a limit that one caller can use, which is three quarters.
func shareOf(limit int) int { return limit - limit/4 }

// remember stores the result of an operation.
func (s *state) remember(c *client, number, line uint64, result *fsmpb.OperationResult) {
	r := clientResult{number: number, message: result.Message}
	if result.Error == nil {
		r.line = line
	}
	if result.Error != nil || result.Duplicate || result.Replayed || result.Returned != nil || result.Sent != nil || result.Warnings != nil {
		r.rare = s.Encode(result)
	}
	if i, _ := c.position(number); i < len(c.results) {
		c.results = slices.Insert(c.results, i, r)
	} else {
		c.results = append(c.results, r)
	}
	s.clients.count(c, r.weight())
}

// closeOperations deletes the results that the client will not ask for again. c can be nil.
func (s *state) closeOperations(c *client, lowestOpen uint64) {
	if c == nil || lowestOpen <= c.rec.Floor {
		return
	}
	s.clients.touch(c)
	c.rec.Floor = lowestOpen
	closed, _ := c.position(lowestOpen)
	s.clients.count(c, -weightOf(c.results[:closed]))
	if c.results = slices.Delete(c.results, 0, closed); cap(c.results) > 4*len(c.results)+256 {
		c.results = append([]clientResult(nil), c.results...) // the limits count only the length
	}
}

func weightOf(results []clientResult) (sum int) {
	for i := range results {
		sum += results[i].weight()
	}
	return sum
}

func (s *state) expectClientDue(c *client) {
	s.setTimer(&c.rec.DueMs, store.DueClient, c.rec.Id, (c.rec.UntilMs/idempotency.ClientExpiryStep+1)*idempotency.ClientExpiryStep)
	s.clients.touch(c)
}

// clientDue deletes a session unless it has had newer operations.
func (s *state) clientDue(id uint64) {
	c := s.clients.byID[id]
	if c.rec.UntilMs > s.Now {
		s.expectClientDue(c)
		return
	}
	s.Batch.Delete(store.ClientKey(id))
	s.clients.count(c, -weightOf(c.results))
	s.clients.all.sessions--
	if c.use.sessions--; c.use.sessions == 0 {
		delete(s.clients.byCaller, c.rec.Caller)
	}
	delete(s.clients.byID, id)
	delete(s.clients.byName, clientName{c.rec.Caller, c.rec.Name})
}

func (all *clients) add(rec *fsmpb.ClientSession, results []clientResult) *client {
	if all.byCaller[rec.Caller] == nil {
		all.byCaller[rec.Caller] = &clientUse{}
	}
	c := &client{rec: rec, results: results, use: all.byCaller[rec.Caller]}
	all.byID[rec.Id], all.byName[clientName{rec.Caller, rec.Name}] = c, c
	all.all.sessions++
	c.use.sessions++
	all.count(c, weightOf(results))
	return c
}

func (all *clients) count(c *client, results int) {
	all.all.results += results
	c.use.results += results
}

// touch marks the record of a session to be written at the end of the batch.
func (all *clients) touch(c *client) {
	if !c.dirty {
		c.dirty = true
		all.dirty = append(all.dirty, c)
	}
}

func (s *state) flushClients() {
	var b []byte
	for _, c := range s.clients.dirty {
		if c.dirty = false; s.clients.byID[c.rec.Id] == c { // false if the session has ended
			b = appendResults(b[:0], c.rec.Floor, c.results)
			c.rec.Results = b
			s.Batch.Set(store.ClientKey(c.rec.Id), s.Encode(c.rec))
			c.rec.Results = nil
		}
	}
	clear(s.clients.dirty)
	s.clients.dirty = s.clients.dirty[:0]
}

func (s *state) loadClients(r txn.Scanner) (err error) {
	s.clients = clients{byName: map[clientName]*client{}, byID: map[uint64]*client{}, byCaller: map[uint64]*clientUse{}}
	lower, upper := store.Clients()
	r.Scan(lower, upper, func(key, value []byte) bool {
		rec := &fsmpb.ClientSession{}
		damaged := codec.Decode(value, rec) != nil
		results, ok := readResults(rec.Results, rec.Floor)
		if damaged || !ok || !bytes.Equal(key, store.ClientKey(rec.Id)) {
			err = fmt.Errorf("the session of a client under %q is damaged", key)
			return false
		}
		rec.Results = nil
		s.clients.add(rec, results)
		return true
	})
	return err
}

// appendResults encodes results as four varints each, followed by the bytes of rare: the distance from the last number, the
// bits that differ from the last message, the line and the length of rare.
func appendResults(b []byte, floor uint64, results []clientResult) []byte {
	last := clientResult{number: floor}
	for _, r := range results {
		b = binary.AppendUvarint(b, r.number-last.number)
		b = binary.AppendUvarint(b, r.message^last.message)
		b = binary.AppendUvarint(b, r.line)
		b = append(binary.AppendUvarint(b, uint64(len(r.rare))), r.rare...)
		last = r
	}
	return b
}

// readResults reads what appendResults wrote. It returns false if b is damaged.
func readResults(b []byte, floor uint64) (results []clientResult, ok bool) {
	last := clientResult{number: floor}
	for len(b) > 0 {
		var fields [3]uint64
		if b, ok = codec.CutNumbers(b, fields[:]); !ok {
			return nil, false
		}
		number := last.number + fields[0]
		if number < last.number || number == last.number && len(results) > 0 {
			return nil, false
		}
		last = clientResult{number: number, message: last.message ^ fields[1], line: fields[2]}
		var rare string
		if rare, b, ok = codec.CutText(b); !ok || new(fsmpb.OperationResult).UnmarshalVT([]byte(rare)) != nil {
			return nil, false
		}
		if rare != "" {
			last.rare = []byte(rare)
		}
		results = append(results, last)
	}
	return results, true
}
