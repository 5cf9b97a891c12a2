package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// repeatModel is a small model of a cluster that tests "one effect per request". Copies of commands
// arrive late, twice or never. Members lose responses, restart, and retry with the real sessions.
// Time is virtual.
type repeatModel struct {
	t      *testing.T
	random *rand.Rand
	fs     *vfs.MemFS

	mu    sync.Mutex
	state *fsm.FSM
	logs  []*raft.Log
	now   int64
	limbo [][]byte // copies that may still be in the log of a lost leader

	members    []*modelMember
	remembered int // responses from stored results
}

type modelMember struct {
	id   string
	node *Node
}

func newRepeatModel(t *testing.T, seed uint64) *repeatModel {
	m := &repeatModel{t: t, random: rand.New(rand.NewPCG(seed, 1)), fs: vfs.NewMem(), now: 1_000_000}
	m.open()
	m.append(encode(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: fsm.MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}}, AdminName: "admin", Member: &fsmpb.Member{Id: "n0"},
	}}}))
	for i := range 3 {
		m.members = append(m.members, &modelMember{id: fmt.Sprint("n", i)})
		m.append(encode(&fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: &fsmpb.Member{Id: m.members[i].id}}}}))
		m.restartMember(m.members[i])
	}
	m.append(encode(&fsmpb.Command{Principal: admin, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
		Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: 1_000_000, VisibilityTimeoutS: 43_200},
	}}}))
	return m
}

func (m *repeatModel) open() {
	state, err := fsm.Open("state", fsm.Options{FS: m.fs, Fatal: func(err error) { m.t.Fatalf("fatal: %v", err) }})
	if err != nil {
		m.t.Fatal(err)
	}
	m.state = state
}

// append commits an entry of one command.
func (m *repeatModel) append(command []byte) *fsmpb.Result {
	m.now += m.random.Int64N(50)
	switch m.random.IntN(200) {
	case 0: // the clock of a new leader is ahead
		m.now += 60_000
	case 1: // or behind, which must not turn back the time of the state
		m.now -= 30_000
	case 2: // stored results expire in the meantime
		m.now += limits.ResultLifetime.Milliseconds() + 1
	}
	l := &raft.Log{Index: uint64(len(m.logs) + 1), Term: 1, Type: raft.LogCommand, Data: encode(&fsmpb.Entry{NowMs: m.now, Commands: [][]byte{command}})}
	m.logs = append(m.logs, l)
	return m.state.Apply(l).([]*fsmpb.Result)[0]
}

// restartState reopens the flushed state, or applies the whole log to a new one.
func (m *repeatModel) restartState() {
	if err := m.state.Close(); err != nil {
		m.t.Fatal(err)
	}
	if m.random.IntN(2) == 0 {
		m.fs = vfs.NewMem()
		m.open()
		m.state.ApplyBatch(m.logs)
		return
	}
	m.open()
}

// restartMember starts a new process of a member, without its old memory.
func (m *repeatModel) restartMember(member *modelMember) {
	n := &Node{config: Config{}.withDefaults(), directory: directory{ID: member.id}}
	nonce := fmt.Sprint(m.random.Uint64())
	for lane := range n.sessions {
		n.sessions[lane] = newSession(func(ctx context.Context) (uint64, *errcode.Error) {
			command := &fsmpb.Command{Op: &fsmpb.Command_RegisterSession{
				RegisterSession: &fsmpb.RegisterSession{Member: member.id, Index: uint32(lane), Nonce: nonce},
			}}
			result, err := n.retry(ctx, command, m.try, soon)
			return result.GetSession().GetEpoch(), err
		})
	}
	member.node = n
}

// soon is the pause between two attempts.
func soon(ctx context.Context) bool {
	select {
	case <-time.After(10 * time.Millisecond):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// try sends one request to a leader and simulates the possible faults.
func (m *repeatModel) try(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.random.IntN(40) == 0 {
		m.restartState()
	}
	if len(m.limbo) > 0 && m.random.IntN(3) == 0 { // an entry of an old leader is committed after all
		i := m.random.IntN(len(m.limbo))
		late := m.limbo[i]
		m.limbo = append(m.limbo[:i], m.limbo[i+1:]...)
		m.append(late)
	}
	switch m.random.IntN(10) {
	case 0:
		return nil, replica.NotLeader("the model has no leader")
	case 1: // the leader fails with the entry in its log
		m.limbo = append(m.limbo, command)
		return nil, replica.OutcomeUnknown("the leader was lost")
	case 2: // the entry is committed, but the response is lost
		m.append(command)
		return nil, replica.OutcomeUnknown("the answer was lost")
	case 3: // both, and a copy waits in another log
		m.limbo = append(m.limbo, command)
		m.append(command)
		return nil, replica.OutcomeUnknown("the answer was lost")
	}
	result := m.append(command)
	if result.Replayed != fsmpb.Replayed_NOT_REPLAYED {
		m.remembered++
	}
	return result, nil
}

// requestLog records the attempts of one request, as its client sees them.
type modelOutcome struct {
	ok, unknown bool
}

// patience is how long a client waits. Some give up during an attempt.
func (m *repeatModel) patience() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Duration(5+m.random.IntN(200)) * time.Millisecond
}

// send sends one message through a member and returns the client's result.
func (m *repeatModel) send(member *modelMember, body string, patience time.Duration) modelOutcome {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	node := member.node
	result, err := node.retryInSession(ctx, node.sessions[commandSession], sendCommand("q", body), false, m.try, soon)
	if err != nil {
		return modelOutcome{unknown: err.Unknown}
	}
	return modelOutcome{ok: result.Error == nil}
}

// stored receives everything and counts how often each body is in the queue.
func (m *repeatModel) stored() map[string]int {
	count := map[string]int{}
	for {
		result := m.append(encode(receiveCommand("q", 10))).GetReceive()
		if len(result.GetDeliveries()) == 0 {
			return count
		}
		m.state.FillMessages(result)
		for _, d := range result.Deliveries {
			content := &fsmpb.Content{}
			if err := proto.Unmarshal(d.Message.Content, content); err != nil {
				m.t.Fatal(err)
			}
			count[content.Body]++
		}
	}
}

func oneEffectForSeeds(t *testing.T, seeds int) {
	var all modelEvidence
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := oneEffectPerRequest(t, seed)
				all = modelEvidence{all.acknowledged + e.acknowledged, all.unknown + e.unknown, all.remembered + e.remembered}
			})
		})
	}
	// Make sure that the faults occurred. One seed alone may have no unknown outcome.
	if all.acknowledged < 100*seeds || all.unknown < seeds/2 || all.remembered < 20*seeds {
		t.Errorf("too little was tried: %+v", all)
	}
}

// modelEvidence counts acknowledged sends, unknown outcomes and responses from stored results.
type modelEvidence struct{ acknowledged, unknown, remembered int }

func oneEffectPerRequest(t *testing.T, seed uint64) modelEvidence {
	m := newRepeatModel(t, seed)
	outcomes := map[string]modelOutcome{}
	var mu sync.Mutex
	for round := range 30 {
		var clients sync.WaitGroup
		for i, member := range m.members {
			for k := range 4 {
				body := fmt.Sprintf("%d/%d/%d", round, i, k)
				clients.Go(func() {
					o := m.send(member, body, m.patience())
					mu.Lock()
					outcomes[body] = o
					mu.Unlock()
				})
			}
		}
		clients.Wait()
		if m.random.IntN(6) == 0 {
			m.restartMember(m.members[m.random.IntN(len(m.members))])
		}
	}
	for _, late := range m.limbo {
		m.append(late)
	}
	e := m.judge(outcomes)
	if err := m.state.Close(); err != nil {
		t.Fatal(err)
	}
	return e
}

func (m *repeatModel) judge(outcomes map[string]modelOutcome) modelEvidence {
	stored := m.stored()
	e := modelEvidence{remembered: m.remembered}
	for body, o := range outcomes {
		switch n := stored[body]; {
		case o.ok:
			e.acknowledged++
			if n != 1 {
				m.t.Errorf("%s was acknowledged and is stored %d times", body, n)
			}
		case o.unknown:
			e.unknown++
			if n > 1 {
				m.t.Errorf("%s has an unknown outcome and is stored %d times", body, n)
			}
		case n != 0:
			m.t.Errorf("%s was refused and is stored %d times", body, n)
		}
	}
	return e
}
