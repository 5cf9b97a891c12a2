package verify

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/idempotency"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/internal/txn"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// Problem is a damaged record, or a contradiction between records.
type Problem struct {
	Text     string
	Harmless bool // a leftover of an earlier release, which does no damage
}

// MaxProblems limits the harmless problems and the others, each on their own.
const MaxProblems = 100

// State is what a node has in memory after it has loaded the records. The checks compare the other records with it.
type State struct {
	Now                int64
	NextID, NextNumber uint64
	Cluster            *fsmpb.Cluster // nil: there is no such record
	TimersBegin        store.Due      // where the search for timers begins
	IsCounting         bool           // the bytes of some older jobs are not counted yet

	Queues  map[string]*queuestate.Queue
	ByID    map[uint64]*queuestate.Queue
	Members map[uint64][]*queuestate.Queue // by the ID of their limiter
	Clients map[uint64]*fsmpb.ClientSession

	Quotas   *queuestate.Quotas
	Accounts *access.Accounts
	Results  *idempotency.Results
	Audit    *audit.Trail

	HasOwner  func(store.Due) bool                             // the record that a timer belongs to exists
	HasPassed func(queue, number uint64) bool                  // the bytes of a job are counted
	SetsOf    func(queue uint64, m *jobstate.Message) []uint64 // the IDs of the sets that count a job
}

// limiterNamed returns a limiter, or nil.
func (s *State) limiterNamed(name string) *queuestate.Queue {
	if q := s.Queues[name]; q != nil && name != "" && q.IsLimiter() {
		return q
	}
	return nil
}

// All reads all records of a view and returns their problems, the harmless ones last. load must
// read the records as a node does when it starts.
func All(view *query.View, load func(txn.Scanner) (*State, error)) []Problem {
	if view.StateIsClosed() {
		return []Problem{{Text: "the state is closed"}}
	}
	v := &verifier{view: view, timers: map[store.Due]int64{}, open: map[setInQueue]uint64{}, ids: map[uint64]bool{}}
	v.childLists, v.remaining = map[uint64]bool{}, map[uint64]uint64{}
	v.all(load)
	return append(v.problems, v.harmless...)
}

// verifier is one run of All. It follows each record to those that belong to it. If a table has more records than were
// reached in this way, the others are leftovers.
type verifier struct {
	view *query.View
	s    *State // from view

	timers map[store.Due]int64   // first time of each kind and owner. At is 0 in the keys
	open   map[setInQueue]uint64 // members that were found
	ids    map[uint64]bool       // that are in use

	childLists    map[uint64]bool   // that belong to a queue or a timer
	awaited       uint64            // sum of the weights of parents, for each open child
	listedParents uint64            // in the lists of queues and timers
	remaining     map[uint64]uint64 // queue ID -> records that jobs have left to timers

	problems, harmless []Problem
}

type setInQueue struct{ set, queue uint64 }

func (v *verifier) all(load func(txn.Scanner) (*State, error)) {
	defer v.survive(nil)
	var err error
	if v.s, err = load(v); err != nil {
		v.report("%v", err)
		return
	}
	v.tables()
	v.ownersOfTimers()
	v.remains()
	v.queues()
	v.quotas()
	v.parents()
	v.families()
	v.sets()
	v.tasks()
	v.callers()
	v.cluster()
	v.scopes()
	v.auditTrail()
}

func (v *verifier) report(format string, values ...any) {
	if len(v.problems) < MaxProblems {
		v.problems = append(v.problems, Problem{Text: fmt.Sprintf(format, values...)})
	}
}

// survive turns a panic into a problem, because the functions that parse keys and records trust them. Defer it.
func (v *verifier) survive(key []byte) {
	switch cause := recover(); {
	case cause == nil:
	case key == nil:
		v.report("the state cannot be read: %v", cause)
	default:
		v.report("the record under %q is damaged: %v", key, cause)
	}
}

func (v *verifier) damaged(key []byte) { v.report("the record under %q is damaged", key) }

// Get implements txn.Scanner.
func (v *verifier) Get(key []byte) ([]byte, bool) { return v.view.Get(key) }

// Scan implements txn.Scanner. It continues after a record for which f panics.
func (v *verifier) Scan(lower, upper []byte, f func(key, value []byte) bool) {
	v.view.Scan(lower, upper, func(key, value []byte) (more bool) {
		defer v.survive(key)
		more = len(v.problems) < MaxProblems
		return more && f(key, value)
	})
}

// span is a range of keys.
type span struct{ lower, upper []byte }

func between(lower, upper []byte) span { return span{lower, upper} }

// tableOf returns the whole table that has a key.
func tableOf(key []byte) span { return span{key[:1], []byte{key[0] + 1}} }

// each calls f for all records of a range, and returns their number.
func (v *verifier) each(in span, f func(key, value []byte)) (n uint64) {
	v.Scan(in.lower, in.upper, func(key, value []byte) bool {
		n++
		f(key, value)
		return true
	})
	return n
}

// eachRecord is verifier.each for the records that it can decode. It reports the others.
func eachRecord[T any, P interface {
	*T
	proto.Message
}](v *verifier, in span, f func(key []byte, record P)) uint64 {
	return v.each(in, func(key, value []byte) {
		if record := P(new(T)); v.decodes(key, value, record) {
			f(key, record)
		}
	})
}

func (v *verifier) decodes(key, value []byte, record proto.Message) bool {
	err := codec.Decode(value, record)
	if err != nil {
		v.damaged(key)
	}
	return err == nil
}

// counts compares a number in the record of owner with what was found.
func (v *verifier) counts(owner, what string, recorded, found uint64) {
	if recorded != found {
		v.report("%s counts %d %s, but has %d", owner, recorded, what, found)
	}
}

// nothingElse reports the records of a range beyond those that were reached from their owners.
func (v *verifier) nothingElse(owner, what string, in span, reached uint64) {
	if n := v.view.Count(in.lower, in.upper); n > reached {
		v.report("%s has leftover %s: %d", owner, what, n-reached)
	}
}

// storedUnder checks the key of a record.
func (v *verifier) storedUnder(owner string, key, want []byte) {
	if !bytes.Equal(key, want) {
		v.report("%s is stored under the wrong key %q", owner, key)
	}
}

// hasID checks an ID of Txn.NewID.
func (v *verifier) hasID(owner string, id uint64) {
	if id >= v.s.NextID || v.ids[id] {
		v.report("%s has the ID %d, which is not reserved for it", owner, id)
	}
	v.ids[id] = true
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// tables finds the records that no other check reads. It looks at one key for each table and owner.
func (v *verifier) tables() {
	for next, end := store.State(); next != nil; {
		from := next
		next = nil
		v.Scan(from, end, func(key, _ []byte) bool {
			next = v.skipOwned(key)
			return false
		})
		if bytes.Compare(next, from) <= 0 || bytes.Compare(next, end) >= 0 {
			return
		}
	}
}

// The tables whose keys begin with the ID of a queue or a scope, those with one record, and a key of each other one.
var (
	tablesOfQueues = []func(uint64) (lower, upper []byte){
		store.Messages, store.States, store.Ready, store.Timelines, store.Failures, store.Outputs, store.Groups, store.Turns, store.Keys,
		store.Index, store.IndexOf, store.GroupRates, store.Steps, store.Notices, store.LiveOutputs,
		store.CustomerSchedules, store.Planned, store.Labels, store.Hashes, store.Guests,
	}
	tablesOfScopes = []func(uint64) (lower, upper []byte){store.Results, store.ResultsOf}
	singleRecords  = [][]byte{store.ClusterKey(), store.ClockKey(), store.KeysKey(), store.IssuersKey(), store.UncountedKey()}
	otherTables    = [][]byte{
		store.QueueKey(""), store.SetKey(""), store.SetMessageKey(0), store.TaskKey(0), store.ScheduleKey(""), store.UserKey(""),
		store.APIKey(nil), store.MemberKey(""), store.ScopeKey(0), store.ClientKey(0), store.AuditKey(0), store.Due{}.Key(),
		store.OrphansKey(0), store.RemainsKey(0), store.FamilyKey(0), store.QuotaKey(""), store.LogoutKey(0, 0),
	}
)

// TableCount returns the number of tables that the checks know.
func TableCount() int {
	return len(tablesOfQueues) + len(tablesOfScopes) + len(singleRecords) + len(otherTables)
}

// skipOwned checks that the owner of a record exists, and returns the end of its records in that table.
func (v *verifier) skipOwned(key []byte) (end []byte) {
	if id, end := ownerIn(tablesOfQueues, key); end != nil {
		if v.s.ByID[id] == nil {
			v.report("table %q has records of the deleted queue %d", key[0], id)
		}
		return end
	}
	if id, end := ownerIn(tablesOfScopes, key); end != nil {
		if v.s.Results.Scopes[id] == nil {
			v.report("table %q has records of the deleted scope %d", key[0], id)
		}
		return end
	}
	if slices.ContainsFunc(otherTables, func(k []byte) bool { return k[0] == key[0] }) {
		return tableOf(key).upper
	}
	if !slices.ContainsFunc(singleRecords, func(k []byte) bool { return bytes.Equal(k, key) }) {
		v.report("the key %q belongs to no table", key)
	}
	return append(bytes.Clone(key), 0)
}

// ownerIn returns the ID in a key of one of these tables, and the end of the keys with it. For other keys, end is nil.
func ownerIn(tables []func(uint64) (lower, upper []byte), key []byte) (id uint64, end []byte) {
	if len(key) < 9 {
		return 0, nil
	}
	id = binary.BigEndian.Uint64(key[1:])
	for _, table := range tables {
		if lower, upper := table(id); lower[0] == key[0] {
			return id, upper
		}
	}
	return 0, nil
}
