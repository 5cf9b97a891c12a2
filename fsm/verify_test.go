package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/verify"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// checkState fails for every problem, also a harmless one.
func checkState(t rapid.TB, f *FSM) {
	t.Helper()
	for _, p := range f.Verify() {
		t.Errorf("after entry %d: %s", f.Applied(), p.Text)
	}
}

// fullState has records in every table, and a timer of every kind.
type fullState struct {
	*scenario
	records records
}

// records are values by their keys. nil means that there is no record.
type records map[string][]byte

func newFullState(t *testing.T) fullState {
	s := fullState{newScenario(t), records{}}
	s.fsm.state.budget.IndexedKeys = 0      // the first key has its position in the store
	s.fsm.state.budget.expiredBytes = 5_000 // the count of bytes stops after the large result
	first := s.run(`create-queue q retention=600 deduplication_window=60
send q leased key=unhashed group=g
----`)
	s.fsm.state.budget.IndexedKeys = defaultBudgets.IndexedKeys
	second := s.run(`update-queue q keep_finished=60 max_per_second=3
create-set s q end
send q dead done group=g key=hashed
receive q max=3
return q r2 error=broken dead=true
delete q r3 result=large bytes=5000
send q early keep=10s
send q moves
create-queue other
delete q m4
return q m5 to=other
send q delayed delay=20s name=timed
send q plain set=s
send q first second group=g
send other unique name=unique
create-queue letters fifo=1 retention=60
create-queue ordered fifo=1 attempts=1 dead-letters=letters
send ordered dies group=g
receive ordered visibility=0s
task delete other
cancel-task t1
task delete other
schedule nightly q report next=1h
create-api-key ci can=send:q days=1
put-issuer company web/send:q
logout ada@web/h8
session n1-1 nonce=a
send other numbered session=e1 number=1
merged other s/1 1:send:a
create-queue jobs max_per_period_per_group=1
send jobs older name=k group=g
receive jobs
send jobs newer name=k group=g if-exists=replace
create-topic news
create-queue readers topics=news
create-queue cache topics=news delete_when_idle=10
send news copied name=n
create-queue flows
create-queue parts
create-queue purged
send flows calls name=order
send flows orphaned
receive flows max=2
save flows r6 charge value=paid
signal flows name:order approval
call flows r6 labels to=parts children=2
call flows r7 labels to=purged children=1
create-queue gone
send gone long name=long
repeat 0..33 signal gone name:long tick
----`)
	s.forgetCounts()
	third := s.run(`tick 10ms
quota q bytes=1000
create-queue bound workflow=1
send bound waits
send bound cancelled name=parent
receive bound max=2
try bound r8 charge
change-visibility bound r8 visibility=30s output=paged fill=3000
call bound r8 labels to=parts children=2
call bound r9 labels to=parts children=1
create-queue labelled labels=order
send labelled indexed attributes=order:1
create-queue relabelled
send relabelled older
create-queue shared
create-set guests shared
send shared guest name=guest if-exists=replace set=guests
send shared guest name=guest if-exists=replace
create-queue noticed on-dead=missing
send noticed dies name=dies
return noticed name:dies dead=yes
create-queue digests max_schedules=2
schedule-for digests ada x next=1h
schedule-for digests bob x next=1h
delete gone name:long
pause-cluster
delete bound name:parent
purge-queue purged
update-queue relabelled labels=order
----`)
	for _, out := range []string{first, second, third} {
		if _, results, _ := strings.Cut(out, "----"); strings.Contains(results, "error") {
			t.Fatal(results)
		}
	}
	checkState(t, s.fsm)
	lower, upper := store.State()
	s.fsm.store.Scan(lower, upper, func(key, value []byte) bool {
		s.records[string(key)] = append([]byte{}, value...)
		return true
	})
	return s
}

// problemsWith verifies the state with some other records, and then takes them back.
func (s fullState) problemsWith(changed records) []verify.Problem {
	write := func(from records) {
		b, p := s.fsm.store.NewBatch(), s.fsm.Position()
		for key := range changed {
			if from[key] == nil {
				b.Delete([]byte(key))
			} else {
				b.Set([]byte(key), from[key])
			}
		}
		p.Index++
		b.Commit(p)
	}
	write(changed)
	defer write(s.records)
	return s.fsm.Verify()
}

func (s fullState) finds(text string, changed records) {
	s.t.Helper()
	got := s.problemsWith(changed)
	if !slices.ContainsFunc(got, func(p verify.Problem) bool { return !p.Harmless && strings.Contains(p.Text, text) }) {
		s.t.Errorf("with %.40q, the problems are %v, want one with %q", changed, got, text)
	}
}

// findsEdits changes one record in several ways. Each must cause a problem with its text.
func findsEdits[T any, P interface {
	*T
	proto.Message
}](s fullState, key []byte, edits map[string]func(P)) {
	s.t.Helper()
	for text, edit := range edits {
		record := P(new(T))
		s.fsm.state.Decode(key, s.records[string(key)], record)
		edit(record)
		s.finds(text, records{string(key): encode(record)})
	}
}

func TestVerifyFindsWrongQueues(t *testing.T) {
	s := newFullState(t)
	id := s.fsm.state.queues["q"].Rec.Id
	findsEdits(s, store.QueueKey("q"), map[string]func(*fsmpb.Queue){
		"4 ready messages, but has 3": func(q *fsmpb.Queue) { q.Ready++ },
		"2 delayed":                   func(q *fsmpb.Queue) { q.Delayed++ },
		"2 leased":                    func(q *fsmpb.Queue) { q.Leased++ },
		"2 dead":                      func(q *fsmpb.Queue) { q.Dead++ },
		"2 deduplication keys":        func(q *fsmpb.Queue) { q.Keys++ },
		"2 open members":              func(q *fsmpb.Queue) { q.Members++ },
		"4 finished":                  func(q *fsmpb.Queue) { q.Finished.Count++ },
		"2 notes":                     func(q *fsmpb.Queue) { q.Finished.Notes++ },
		"expire early":                func(q *fsmpb.Queue) { q.Finished.Early++ },
		"to trim":                     func(q *fsmpb.Queue) { q.Finished.ToTrim = 4 },
		"after the last finished":     func(q *fsmpb.Queue) { q.Finished.LastMs-- },
		"can deliver":                 func(q *fsmpb.Queue) { q.Grouped++ },
		"counts the turns":            func(q *fsmpb.Queue) { q.Turns = nil },
		"has not come yet":            func(q *fsmpb.Queue) { q.Turn = 0 },
		"without a group":             func(q *fsmpb.Queue) { q.Plain.Low = 99 },
		"held messages":               func(q *fsmpb.Queue) { q.Plain.Delayed++ },
		"hidden from the retention":   func(q *fsmpb.Queue) { q.ExpireLow = 2 },
		"retention that is 1000 ms":   func(q *fsmpb.Queue) { q.Settings.RetentionS-- },
		"finished jobs that is":       func(q *fsmpb.Queue) { q.Settings.MaxFinished = 1 },
		"relies on a timer":           func(q *fsmpb.Queue) { q.LeaseDueMs-- },
	})
	findsEdits(s, store.GroupKey(id, jobstate.HashOfGroup("g")), map[string]func(*fsmpb.Group){
		"3 ready messages, but has 2": func(g *fsmpb.Group) { g.Ready++ },
		"held messages":               func(g *fsmpb.Group) { g.Held++ },
		"has no turn":                 func(g *fsmpb.Group) { g.Turn-- },
		"first ones":                  func(g *fsmpb.Group) { slices.Reverse(g.First) },
		"is damaged":                  func(g *fsmpb.Group) { g.Details = nil },
		"is empty":                    func(g *fsmpb.Group) { g.Ready, g.Held = 0, 0 },
	})
	findsEdits(s, store.MessageKey(id, 1), map[string]func(*fsmpb.Message){"does not fit": func(m *fsmpb.Message) { m.Priority++ }})
	s.finds("leftover items among", records{string(store.ReadyKey(id, 0, 0, 1)): {0}})
	s.finds("leftover items in", records{string(store.TimelineKey(id, byte(jobstate.Dead), s.now, 1)): {}})
	s.finds("leftover deduplication keys", records{string(store.KeyKey(id, "k")): jobstate.TakenKey{Number: 1}.Encode()})
	s.finds("left its content", records{string(store.MessageKey(id, 5)): {}})
	s.finds("a later message will get", records{string(store.MessageKey(id, 99)): {}})
}

func TestVerifyFindsWrongBytes(t *testing.T) {
	s := newFullState(t)
	findsEdits(s, store.QueueKey("q"), map[string]func(*fsmpb.Queue){
		"bytes of open jobs":     func(q *fsmpb.Queue) { q.OpenBytes++ },
		"bytes of finished jobs": func(q *fsmpb.Queue) { q.FinishedBytes-- },
		"holds back":             func(q *fsmpb.Queue) { q.HoldsFrom = 2 },
		"delivers nothing":       func(q *fsmpb.Queue) { q.StalledAbove = 1 },
	})
	findsEdits(s, store.QueueKey("noticed"), map[string]func(*fsmpb.Queue){
		"bytes of notices": func(q *fsmpb.Queue) { q.Notices.Bytes++ },
	})
	findsEdits(s, store.QuotaKey("q"), map[string]func(*fsmpb.Quota){
		"relies on a timer": func(q *fsmpb.Quota) { q.DueMs++ },
		"has a ceiling":     func(q *fsmpb.Quota) { q.Ceiling, q.MaxBytes = 1, 0 },
		"the ID 1,":         func(q *fsmpb.Quota) { q.Id = 1 },
	})
	id := s.fsm.state.queues["q"].Rec.Id
	large, _ := jobstate.Decode(3, s.records[string(store.StateKey(id, 3))])
	j := large.FinishedJob()
	key := string(j.Key(id, jobstate.FinishedLine))
	if j, _ = jobstate.DecodeFinished(jobstate.FinishedLine, []byte(key), s.records[key]); j.Bytes != 5_106 {
		t.Errorf("the count has stored %d bytes for the job with a large result", j.Bytes)
	}
	j.Bytes++
	s.finds("wrong among the finished jobs", records{key: j.Value()})
}

func TestVerifyFindsWrongKeysAndRates(t *testing.T) {
	s := newFullState(t)
	q := s.fsm.state.queues["jobs"]
	findsEdits(s, store.QueueKey("jobs"), map[string]func(*fsmpb.Queue){
		"2 open jobs in its index":   func(q *fsmpb.Queue) { q.KeyIndex.Open++ },
		"1 ended jobs in its index":  func(q *fsmpb.Queue) { q.KeyIndex.Ended++ },
		"wrong in the index of keys": func(q *fsmpb.Queue) { q.KeyIndex.Highest-- },
		"2 groups with a rate":       func(q *fsmpb.Queue) { q.GroupRates.Count++ },
		"1 paused groups":            func(q *fsmpb.Queue) { q.GroupRates.Paused++ },
		"messages of paused groups":  func(q *fsmpb.Queue) { q.PausedReady++ },
		"ms late":                    func(q *fsmpb.Queue) { q.GroupRates.ReviewFrom = 1 },
	})
	findsEdits(s, store.GroupRateKey(q.Rec.Id, jobstate.HashOfGroup("g")), map[string]func(*fsmpb.GroupRate){
		"although its rate allows": func(r *fsmpb.GroupRate) { r.Limited = false },
		"never looks at the rate":  func(r *fsmpb.GroupRate) { r.DueMs++ },
	})
	findsEdits(s, store.GroupKey(q.Rec.Id, jobstate.HashOfGroup("g")), map[string]func(*fsmpb.Group){
		"has reached its rate": func(g *fsmpb.Group) { g.Limited = false },
		"about its pause":      func(g *fsmpb.Group) { g.Paused = true },
	})
	key := store.StateKey(q.Rec.Id, q.Rec.KeyIndex.Highest)
	older, _ := jobstate.Decode(q.Rec.KeyIndex.Highest, s.records[string(key)])
	older.ReplacedBy = 0
	s.finds("will not end its wait", records{string(key): older.Encode()})
}

func TestVerifyFindsWrongSteps(t *testing.T) {
	s := newFullState(t)
	id, number, parts := s.fsm.state.queues["flows"].Rec.Id, s.receipts[5].Number, s.fsm.state.queues["parts"].Rec
	findsEdits(s, store.QueueKey("flows"), map[string]func(*fsmpb.Queue){
		"records of steps": func(q *fsmpb.Queue) { q.Steps.Records++ },
		"3 jobs that wait": func(q *fsmpb.Queue) { q.Steps.Waiting++ },
		"1 children":       func(q *fsmpb.Queue) { q.Steps.Children++ },
	})
	findsEdits(s, store.StepKey(id, number, 0), map[string]func(*fsmpb.Step){
		"does not fit its steps": func(e *fsmpb.Step) { e.Value += "!" },
		"lost the names":         func(e *fsmpb.Step) { e.Name = "CHARGE" },
	})
	child := store.ChildKey(parts.Steps.ChildList, s.receipts[6].Number+1)
	findsEdits(s, child, map[string]func(*fsmpb.Parent){
		"wrong among the children":    func(p *fsmpb.Parent) { p.Index++ },
		"wrong count of the children": func(p *fsmpb.Parent) { p.Number++ },
	})
	s.finds("has lost a step", records{string(store.StepKey(id, number, 1)): nil})
	s.finds("leftover steps", records{string(store.StepKey(id, number, 3)): {}})
	s.finds("belongs to nothing", records{string(store.ChildKey(99, 1)): s.records[string(child)]})
	for text, edit := range map[string]func(*jobstate.Message){
		"wrong count of the children": func(m *jobstate.Message) { m.Open++ },
		"wrong count of children":     func(m *jobstate.Message) { m.WaitsOn = jobstate.OnSignal },
		"does not fit its steps":      func(m *jobstate.Message) { m.Signals-- },
		"waits, but is not delayed":   func(m *jobstate.Message) { m.State = jobstate.Leased },
	} {
		key := string(store.StateKey(id, number))
		m, _ := jobstate.Decode(number, s.records[key])
		edit(&m)
		s.finds(text, records{key: m.Encode()})
	}
}

func TestVerifyFindsWrongTopics(t *testing.T) {
	s := newFullState(t)
	findsEdits(s, store.QueueKey("readers"), map[string]func(*fsmpb.Queue){
		"subscribes to gone, which is no topic":    func(q *fsmpb.Queue) { q.Settings.Topics = []string{"gone", "news"} },
		"subscribes to missing, which is no topic": func(q *fsmpb.Queue) { q.Settings.Topics = []string{"missing", "news"} },
		"only one of them is a FIFO queue":         func(q *fsmpb.Queue) { q.Settings.Fifo = 1 },
		"are not sorted, or not unique":            func(q *fsmpb.Queue) { q.Settings.Topics = []string{"news", "news"} },
		"blocks news":                              func(q *fsmpb.Queue) { q.Settings.Topics = nil },
	})
	findsEdits(s, store.QueueKey("cache"), map[string]func(*fsmpb.Queue){
		"blocks news": func(q *fsmpb.Queue) { q.Topics = &fsmpb.QueueTopics{Blocking: []string{"news"}} },
	})
	findsEdits(s, store.QueueKey("news"), map[string]func(*fsmpb.Queue){
		"has settings that a topic cannot have": func(q *fsmpb.Queue) { q.Settings.DeduplicationWindowS = 0 },
	})
	s.finds("is a topic, but stores messages", records{string(store.MessageKey(s.fsm.state.queues["news"].Rec.Id, 1)): {}})
}

func TestVerifyFindsWrongRecords(t *testing.T) {
	s := newFullState(t)
	findsEdits(s, store.SetKey("s"), map[string]func(*fsmpb.Set){
		"0 open members,":           func(t *fsmpb.Set) { t.Done++ },
		"in its queues":             func(t *fsmpb.Set) { t.Open = nil },
		"in the queue 99":           func(t *fsmpb.Set) { t.Open[0].Queue = 99 },
		"has no timer":              func(t *fsmpb.Set) { t.DueMs = 0 },
		"ms late":                   func(t *fsmpb.Set) { t.SealedMs, t.Open = 1, nil },
		"leftover messages of sets": func(t *fsmpb.Set) { t.HasMessage = false },
	})
	findsEdits(s, store.ScopeKey(1), map[string]func(*fsmpb.Scope){
		"3 records, but has 2": func(c *fsmpb.Scope) { c.Next++ },
		"outside of its list":  func(c *fsmpb.Scope) { c.First, c.Next = 1, 3 },
		"records with hashes":  func(c *fsmpb.Scope) { c.HashedRecords++ },
		"keys with hashes":     func(c *fsmpb.Scope) { c.HashedKeys++ },
		"has no timer":         func(c *fsmpb.Scope) { c.DueMs = 0 },
		"a deleted user":       func(c *fsmpb.Scope) { c.Id = 99 },
	})
	findsEdits(s, store.ResultKey(1, 0), map[string]func(*fsmpb.StoredResults){
		"1 ms late":  func(r *fsmpb.StoredResults) { r.BornMs-- },
		"is damaged": func(r *fsmpb.StoredResults) { r.Hashes = make([]byte, 8) },
	})
	findsEdits(s, store.TaskKey(s.tasks[1]), map[string]func(*fsmpb.Task){"deleted queue": func(t *fsmpb.Task) { t.Queue = 99 }})
	findsEdits(s, store.UserKey("admin"), map[string]func(*fsmpb.User){"no admin": func(u *fsmpb.User) { u.Can = nil }})
	findsEdits(s, store.APIKey(s.fsm.state.accounts.KeyIDs[s.keys[0].Id].Hash), map[string]func(*fsmpb.APIKey){
		"deleted user": func(k *fsmpb.APIKey) { k.Owner = "gone" },
		"the ID 1,":    func(k *fsmpb.APIKey) { k.Id = 1 },
		"the ID 99,":   func(k *fsmpb.APIKey) { k.Id = 99 },
	})
}

func TestVerifyFindsLateTimers(t *testing.T) {
	s := newFullState(t)
	for _, kind := range []store.DueKind{store.DueDelayed, store.DueLeased, store.DueRetention, store.DueKey, store.DueRate, store.DueFinished} {
		q := &queue{Rec: proto.CloneOf(s.fsm.state.queues["q"].Rec)}
		right := store.Due{At: *q.Due(kind), Kind: kind, Owner: q.Rec.Id}
		late := store.Due{At: right.At + 1, Kind: kind, Owner: q.Rec.Id}
		*q.Due(kind)++
		s.finds(verify.TimerPurposes[kind]+" that is 1 ms late", records{
			string(right.Key()): nil, string(late.Key()): {}, string(store.QueueKey("q")): encode(q.Rec),
		})
	}
	clock := bytes.Clone(s.records[string(store.ClockKey())])
	clock[24]++
	s.finds("never expires", records{string(store.ClockKey()): clock})
}

func TestHarmlessProblemsHideNoOthers(t *testing.T) {
	s, changed := newFullState(t), records{}
	for i := range uint64(2 * verify.MaxProblems) {
		changed[string(store.Due{At: s.now + 1, Kind: store.DueDelayed, Owner: i}.Key())] = []byte{}
	}
	if got := s.problemsWith(changed); len(got) != verify.MaxProblems || !got[0].Harmless {
		t.Errorf("timers without owners cause %v", got)
	}
	for i := range uint64(2 * verify.MaxProblems) {
		changed[string(store.MessageKey(s.fsm.state.queues["q"].Rec.Id, 100+i))] = []byte{0xff}
	}
	if got := s.problemsWith(changed); len(got) != 2*verify.MaxProblems || got[0].Harmless {
		t.Errorf("with damaged messages, the problems are %v", got)
	}
}
