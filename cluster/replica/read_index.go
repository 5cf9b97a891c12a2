package replica

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// readIndex confirms leadership with a quorum before linearizable reads (Raft thesis, section 6.4).
// It asks all voters for their terms. If a quorum has no newer term, no newer leader existed when
// the check began. Reads that arrive during a check share the next one. raft.VerifyLeader also
// accepts responses from before the call.
type readIndex struct {
	confirm func(context.Context) *errcode.Error // one quorum check

	mu      sync.Mutex
	waiting []func(*errcode.Error)
	running bool
}

const readIndexTimeout = time.Second

// join calls done in another goroutine, after a check that begins after this call.
func (r *readIndex) join(done func(*errcode.Error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, done)
	if !r.running {
		r.running = true
		go r.run()
	}
}

func (r *readIndex) run() {
	for {
		r.mu.Lock()
		batch := r.waiting
		r.waiting = nil
		if len(batch) == 0 {
			r.running = false
			r.mu.Unlock()
			return
		}
		r.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), readIndexTimeout)
		err := r.confirm(ctx)
		cancel()
		for _, done := range batch {
			done(err)
		}
	}
}

// Read responds to a query after a quorum check.
func (l *Leadership) Read(q *fsmpb.Query, respond func(*fsmpb.QueryResult, *errcode.Error)) {
	l.reads.join(func(err *errcode.Error) {
		if err != nil {
			respond(nil, err)
			return
		}
		l.answer(q, respond)
	})
}

// answer runs a query after its quorum check, on the goroutine that all reads share.
func (l *Leadership) answer(q *fsmpb.Query, respond func(*fsmpb.QueryResult, *errcode.Error)) {
	// These can take longer. A key can have had many jobs, and the details of a queue and the
	// explanation of a wait can examine thousands.
	if peek := q.GetPeekMessages(); query.ReadsMuch(q) || peek.GetKey() != "" || peek.GetExplain() || q.GetGetQueue() != nil {
		go l.query(q, respond)
		return
	}
	l.query(q, respond)
}

func (l *Leadership) query(q *fsmpb.Query, respond func(*fsmpb.QueryResult, *errcode.Error)) {
	result := l.r.fsm.Query(q)
	if l.ctx.Err() != nil { // the state may have been closed during the query
		respond(nil, NotLeader("the leader changed"))
		return
	}
	l.addLongPolls(q, result)
	if queues := detailedQueues(q, result); len(queues) > 0 {
		l.r.fsm.AddTrouble(queues, l.r.Now())
	}
	respond(result, nil)
}

// addLongPolls completes the details of queues. Only the leader knows the long polls.
func (l *Leadership) addLongPolls(q *fsmpb.Query, result *fsmpb.QueryResult) {
	if why := result.GetPeek().GetWhy(); why != nil {
		why.Queue.LongPolls = new(uint32(l.polls.count(why.Queue.Name)))
	}
	for _, one := range detailedQueues(q, result) {
		one.LongPolls = new(uint32(l.polls.count(one.Name)))
	}
}

// detailedQueues returns the queues of a result if the query asks for their details.
func detailedQueues(q *fsmpb.Query, result *fsmpb.QueryResult) []*fsmpb.QueueInfo {
	if one := result.GetQueue(); one != nil {
		return []*fsmpb.QueueInfo{one}
	}
	if q.GetListQueues().GetDetails() {
		return result.GetQueues().GetQueues()
	}
	return nil
}

// confirmQuorum checks that a quorum has no newer term.
func (l *Leadership) confirmQuorum(ctx context.Context) *errcode.Error {
	_, _, err := l.askVoters(ctx, 0)
	return err
}

// askVoters asks all voters for their terms and clocks, and returns the clocks of at least a quorum
// without a newer term. It waits up to extra for the other voters.
func (l *Leadership) askVoters(ctx context.Context, extra time.Duration) (clocks []int64, complete bool, failure *errcode.Error) {
	voters := l.r.Voters()
	answers := make(chan *clockReading, len(voters))
	var heard []clockReading
	asked := 0
	for _, id := range voters {
		if id == l.r.id {
			heard = append(heard, clockReading{at: time.Now(), ms: l.r.config.Wall().UnixMilli()})
			continue
		}
		asked++
		go func() { answers <- l.askVoter(ctx, id) }()
	}
	enough := make(<-chan time.Time)
	if extra > 0 {
		enough = time.After(extra)
	}
	for late := false; asked > 0 && (len(heard) <= len(voters)/2 || extra > 0 && !late); {
		select {
		case a := <-answers:
			asked--
			if a != nil {
				heard = append(heard, *a)
			}
		case <-enough:
			late = true
		}
	}
	if len(heard) <= len(voters)/2 || l.r.raft.State() != raft.Leader || l.r.raft.CurrentTerm() != l.term {
		return nil, false, NotLeader("a majority of the voters did not confirm that this node leads")
	}
	now := time.Now()
	for _, m := range heard {
		clocks = append(clocks, m.read(now).UnixMilli())
	}
	return clocks, len(clocks) == len(voters), nil
}

// askVoter returns a voter's clock, or nil if the voter does not respond or has a newer term.
func (l *Leadership) askVoter(ctx context.Context, id string) *clockReading {
	asked, wall := time.Now(), l.r.config.Wall().UnixMilli()
	resp, err := l.r.port.Call(ctx, id, &clusterpb.Request{Op: &clusterpb.Request_ReadRound{ReadRound: &clusterpb.ReadRound{Term: l.term}}})
	a := resp.GetReadRound()
	if err != nil || a == nil || a.Term > l.term {
		return nil
	}
	return readBetween(asked, time.Since(asked), wall, a.WallMs)
}
