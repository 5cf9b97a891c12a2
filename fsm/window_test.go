package fsm

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/query"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func TestEmptyWindowUsesLittleMemory(t *testing.T) {
	for name, remove := range map[string]func(*window[int], int){
		"pop":    func(w *window[int], _ int) { w.pop() },
		"remove": func(w *window[int], item int) { w.remove(item) },
	} {
		w := newWindow(512, func(a, b int) bool { return a < b }, true)
		for item := range 512 {
			w.insert(item)
		}
		for item := range 512 {
			remove(&w, item)
		}
		if w.len() != 0 || w.capacity() > maxEmptyWindow {
			t.Errorf("%s: after 512 items the window has %d and memory for %d, want none and at most %d", name, w.len(), w.capacity(), maxEmptyWindow)
		}
		w.insert(1)
		if first, ok := w.first(nil); !ok || first != 1 {
			t.Errorf("%s: the first item is %d, %v, want 1", name, first, ok)
		}
	}
}

// checkCounters compares the counters of each queue with its tables.
func checkCounters(t *testing.T, f *FSM) {
	t.Helper()
	r := f.Store().NewReader()
	defer r.Close()
	count := func(lower, upper []byte) (n uint64) {
		r.Scan(lower, upper, func(_, _ []byte) bool { n++; return true })
		return n
	}
	for name, q := range f.state.queues {
		if got := count(store.Ready(q.Rec.Id)); got != q.Rec.Ready {
			t.Errorf("%s: %d ready by the record, %d in the table", name, q.Rec.Ready, got)
		}
		for _, state := range []fsmpb.MessageState{jobstate.Delayed, jobstate.Leased, jobstate.Dead} {
			if got := count(store.Timeline(q.Rec.Id, byte(state))); got != *q.Counter(state) {
				t.Errorf("%s: %d %s by the record, %d in the table", name, *q.Counter(state), state, got)
			}
		}
		if got := count(store.Keys(q.Rec.Id)); got != q.Rec.Keys {
			t.Errorf("%s: %d deduplication keys by the record, %d in the table", name, q.Rec.Keys, got)
		}
		all := q.Rec.Finished
		if got, early := count(store.Timeline(q.Rec.Id, byte(jobstate.FinishedLine))), count(store.Timeline(q.Rec.Id, byte(jobstate.EarlyLine))); got != all.GetCount() || early != all.GetEarly() {
			t.Errorf("%s: the finished jobs are %v by the record, %d and %d in the tables", name, all, got, early)
		}
		contents := q.Length() + all.GetCount() - all.GetNotes()
		if got := count(store.Messages(q.Rec.Id)); got != contents {
			t.Errorf("%s: %d messages by the record, %d in the table", name, contents, got)
		}
	}
}

// checkDue checks that the window of timers matches the start of their table and has no duplicates.
func checkDue(t *testing.T, f *FSM) {
	t.Helper()
	r := f.Store().NewReader()
	defer r.Close()
	w := &f.state.due
	items := w.items[w.head:]
	r.Scan(store.Due{}.Key(), store.DueEnd(), func(key, _ []byte) bool {
		if len(items) == 0 {
			return false
		}
		if d := store.ParseDue(key); d != items[0] {
			t.Errorf("the window has %+v where the table has %+v", items[0], d)
		}
		items = items[1:]
		return true
	})
	if len(items) > 0 {
		t.Errorf("the window has %+v, which the table has not", items)
	}
}

// checkUsers compares the users and API keys in memory with the store.
func checkUsers(t *testing.T, f *FSM) {
	t.Helper()
	v := f.View()
	defer v.Close()
	count := func(lower, upper []byte) (n int) {
		v.Scan(lower, upper, func(_, _ []byte) bool { n++; return true })
		return n
	}
	for name, u := range f.state.accounts.Users {
		if !proto.Equal(v.User(name), u) {
			t.Errorf("%s: the state has %v and the store %v", name, u, v.User(name))
		}
	}
	for hash, k := range f.state.accounts.APIKeys {
		if stored := query.Get(v, store.APIKey([]byte(hash)), &fsmpb.APIKey{}); !proto.Equal(stored, k) || f.state.accounts.KeyIDs[k.Id] != k {
			t.Errorf("the state has the API key %v and the store %v", k, stored)
		}
	}
	if all := count(store.APIKeys()); all != len(f.state.accounts.APIKeys) || all != len(f.state.accounts.KeyIDs) {
		t.Errorf("%d API keys in the store, %d and %d in the state", all, len(f.state.accounts.APIKeys), len(f.state.accounts.KeyIDs))
	}
}

// generator creates random entries for a few queues. It deletes and returns messages that were
// delivered to it.
type generator struct {
	*rand.Rand
	now      int64
	first    bool
	receipts []*fsmpb.Receipt
	families []*fsmpb.TokenFamily
	keys     []*fsmpb.APIKey
}

func newGenerator(seed uint64) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, 1)), now: 1_000, first: true}
}

func (g *generator) entry() []byte {
	g.now += g.Int64N(2_000)
	e := &fsmpb.Entry{NowMs: g.now}
	if g.first {
		g.first = false
		e.Commands = append(e.Commands, encode(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
			Cluster: &fsmpb.Cluster{Level: MaxLevel, Id: "c"}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{Id: "k"}}}, AdminName: "admin", Member: &fsmpb.Member{Id: "n"},
		}}}))
	}
	for range 1 + g.IntN(6) {
		if g.IntN(5) == 0 {
			e.Commands = append(e.Commands, encode(g.userCommand()))
			continue
		}
		e.Commands = append(e.Commands, encode(g.command()))
	}
	return encode(e)
}

func (g *generator) command() *fsmpb.Command {
	queue := fmt.Sprintf("q%d", g.IntN(3))
	c := &fsmpb.Command{Principal: g.principal()}
	switch n := g.IntN(100); {
	case n < 6:
		c.Op = &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
			Name: queue, Settings: &fsmpb.QueueSettings{MaxLength: 200, VisibilityTimeoutS: uint32(g.IntN(4)), MaxAttempts: uint32(g.IntN(6)), RetryDelayS: 1, MaxRetryDelayS: 5, DeduplicationWindowS: uint32(g.IntN(4))},
		}}
	case n < 7:
		c.Op = &fsmpb.Command_DeleteQueue{DeleteQueue: &fsmpb.DeleteQueue{Name: queue}}
	case n < 45:
		m := &fsmpb.SendMessage{Queue: queue}
		for range 1 + g.IntN(5) {
			m.Messages = append(m.Messages, &fsmpb.NewMessage{Content: []byte("content"), DelayS: new(uint32(max(0, g.IntN(8)-4))), Key: []string{"", "", "", "k1", "k2"}[g.IntN(5)], Group: []string{"", "", "g1", "g2"}[g.IntN(4)], Priority: int32(max(0, g.IntN(6)-4))})
		}
		c.Op = &fsmpb.Command_SendMessage{SendMessage: m}
	case n < 75:
		c.Op = &fsmpb.Command_ReceiveMessage{ReceiveMessage: &fsmpb.ReceiveMessage{Queue: queue, Max: uint32(1 + g.IntN(10))}}
	case n < 92:
		c.Op = &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: queue, Receipts: g.some()}}
	case n < 97:
		m := returnOf(g.some())
		m.Queue = queue
		for _, r := range m.Returns {
			r.Error, r.Dead = []string{"", "refused"}[g.IntN(2)], g.IntN(10) == 0
		}
		c.Op = &fsmpb.Command_ReturnMessage{ReturnMessage: m}
	default:
		g.now += g.Int64N(20_000)
		if g.IntN(4) == 0 {
			g.now += g.Int64N(40 * 60_000)
		}
		c.Op = &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}
	}
	return c
}

// hashOf returns the hash of a key that userCommand created.
func hashOf(name string) []byte {
	sum := sha256.Sum256([]byte(name))
	return sum[:]
}

// principal is the admin, usually with a token, sometimes with an API key or a token that may have
// expired.
func (g *generator) principal() *fsmpb.Principal {
	switch n := g.IntN(10); {
	case n < 2 && len(g.keys) > 0:
		return &fsmpb.Principal{ApiKey: hashOf(g.keys[g.IntN(len(g.keys))].Name)}
	case n < 4 && len(g.families) > 0:
		f := g.families[g.IntN(len(g.families))]
		return &fsmpb.Principal{User: f.User, Version: f.UserVersion, Family: f.Id}
	}
	return &fsmpb.Principal{User: 1, Version: 1}
}

// userCommand creates and deletes logins and API keys of the admin and of another user.
func (g *generator) userCommand() *fsmpb.Command {
	c := &fsmpb.Command{Principal: g.principal()}
	user := uint64(1 + g.IntN(3))
	family := &fsmpb.TokenFamily{Id: 999}
	if len(g.families) > 0 {
		family = g.families[g.IntN(len(g.families))]
	}
	switch n := g.IntN(100); {
	case n < 10:
		c.Op = &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{Name: "bob", ByAdmin: n < 5}}
	case n < 35:
		c.Op = &fsmpb.Command_Login{Login: &fsmpb.Login{User: &fsmpb.Principal{User: user, Version: 1}}}
	case n < 45:
		c.Op = &fsmpb.Command_RefreshToken{RefreshToken: &fsmpb.RefreshToken{User: family.User, Family: family.Id, Generation: family.Generation}}
	case n < 60:
		c.Op = &fsmpb.Command_Logout{Logout: &fsmpb.Logout{User: family.User, Family: family.Id}}
	case n < 75:
		name := fmt.Sprintf("key %d", g.Uint64())
		c.Op = &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{Name: name, Hash: hashOf(name), ExpiresInDays: uint32(g.IntN(2)), Can: []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: rights.AnyQueue}}}}
	case n < 82:
		d := &fsmpb.DeleteAPIKey{Id: g.Uint64N(50)}
		if len(g.keys) > 0 {
			d.Id = g.keys[g.IntN(len(g.keys))].Id
		}
		c.Op = &fsmpb.Command_DeleteApiKey{DeleteApiKey: d}
	case n < 90:
		c.Op = &fsmpb.Command_RecordKeyUse{RecordKeyUse: &fsmpb.RecordKeyUse{Id: g.Uint64N(50)}}
	case n < 92:
		c.Op = &fsmpb.Command_DeleteUser{DeleteUser: &fsmpb.DeleteUser{User: &fsmpb.Principal{User: user, Version: 1}}}
	case n < 94:
		verb := []fsmpb.Verb{fsmpb.Verb_ADMIN, fsmpb.Verb_BACKUP}[g.IntN(2)]
		c.Op = &fsmpb.Command_SetRights{SetRights: &fsmpb.SetRights{Name: "bob", Can: []*fsmpb.Right{{Verb: verb}}}}
	case n < 96:
		c.Op = &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: &fsmpb.JoinKey{Id: "j", Key: []byte("key")}}}
	default:
		c.Op = &fsmpb.Command_RemoveJoinKey{RemoveJoinKey: &fsmpb.RemoveJoinKey{Id: "j"}}
	}
	return c
}

func (g *generator) some() (receipts []*fsmpb.Receipt) {
	for range min(len(g.receipts), 1+g.IntN(3)) {
		receipts = append(receipts, g.receipts[g.IntN(len(g.receipts))])
	}
	return receipts
}

func (g *generator) learn(results []*fsmpb.Result) {
	for _, r := range results {
		for _, d := range r.GetReceive().GetDeliveries() {
			g.receipts = append(g.receipts, &fsmpb.Receipt{Queue: r.GetReceive().Queue, Number: d.Number, Delivery: d.Delivery})
		}
		if f := r.GetFamily(); f != nil {
			g.families = append(g.families, f)
		}
		if k := r.GetApiKey(); k != nil {
			g.keys = append(g.keys, k)
		}
	}
	if len(g.receipts) > 100 {
		g.receipts = g.receipts[len(g.receipts)-100:]
	}
}

func encode(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

func TestWindowsThatAStartFillsAreCounted(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q workflow=1 max_per_period=1\nsend q job\nreceive q\nsleep q r1 pause delay=0s\n----\n")
	state := replayReopened(t, s.logs).state
	if items := state.queues["q"].windowItems(); items == 0 || items != state.windowItems {
		t.Errorf("the windows have memory for %d items, and %d are counted", items, state.windowItems)
	}
}
