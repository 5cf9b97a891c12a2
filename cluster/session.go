package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"

	"github.com/fastqueue/fastqueue/cluster/replica"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// Sessions of a member. Long polls have their own session: the state keeps all results after the
// oldest open number, and a long poll stays open for up to 20 seconds.
const (
	commandSession  = 0
	longPollSession = 1
)

// session numbers the commands of this process, so that a retry has no second effect: package fsm
// stores the result of each number. The session registers on its first use, and again if the state
// has deleted it.
type session struct {
	register func(context.Context) (epoch uint64, err *errcode.Error)

	registering chan struct{} // holds a token during a registration

	mu     sync.Mutex
	epoch  uint64 // 0: not registered
	lowest uint64 // lowest open or unused number
	closed []bool // whether lowest, lowest+1 and so on are closed
}

// ticket is the number of one command.
type ticket struct{ epoch, number, lowestOpen uint64 }

func newSession(register func(context.Context) (uint64, *errcode.Error)) *session {
	return &session{register: register, registering: make(chan struct{}, 1), lowest: 1}
}

// newSessions returns the sessions of this process.
func (n *Node) newSessions() (sessions [limits.MaxSessionsPerMember]*session) {
	nonce := rand.Text()
	for lane := range sessions {
		sessions[lane] = newSession(func(ctx context.Context) (uint64, *errcode.Error) {
			c := &fsmpb.Command{Op: &fsmpb.Command_RegisterSession{
				RegisterSession: &fsmpb.RegisterSession{Member: n.ID(), Index: uint32(lane), Nonce: nonce},
			}}
			result, err := n.retry(ctx, c, func(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error) {
				result, err := n.proposeOnce(ctx, command)
				if err == nil && result.Error != nil { // the state does not know this member yet
					err = replica.NotLeader("the state does not know this member yet")
				}
				return result, err
			}, n.pause)
			return result.GetSession().GetEpoch(), err
		})
	}
	return sessions
}

// begin returns a number for a command. The number is open until end. begin waits until the session
// is registered.
func (s *session) begin(ctx context.Context) (ticket, *errcode.Error) {
	for {
		if t, ok := s.next(); ok {
			return t, nil
		}
		select {
		case s.registering <- struct{}{}:
		case <-ctx.Done():
			return ticket{}, replica.NotLeader("this node could not register its session in time")
		}
		err := s.ensureRegistered(ctx)
		<-s.registering
		if err != nil {
			return ticket{}, err
		}
	}
}

// ensureRegistered must not run concurrently.
func (s *session) ensureRegistered(ctx context.Context) *errcode.Error {
	s.mu.Lock()
	registered := s.epoch != 0
	s.mu.Unlock()
	if registered {
		return nil
	}
	epoch, err := s.register(ctx)
	if err != nil && err.Unknown { // the outcome of the registration; the command was not sent
		return replica.NotLeader("this node could not register its session in time")
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.epoch = epoch
	s.mu.Unlock()
	return nil
}

func (s *session) next() (ticket, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epoch == 0 {
		return ticket{}, false
	}
	t := ticket{epoch: s.epoch, number: s.lowest + uint64(len(s.closed)), lowestOpen: s.lowest}
	s.closed = append(s.closed, false)
	return t, true
}

// end closes a number. Its command will not be sent again.
func (s *session) end(t ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed[t.number-s.lowest] = true
	for len(s.closed) > 0 && s.closed[0] {
		s.closed = s.closed[1:]
		s.lowest++
	}
}

// expire makes the session register again, because the state does not know the session of t.
func (s *session) expire(t ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epoch == t.epoch {
		s.epoch = 0
	}
}

// numbered adds the number to an encoded command.
func (t ticket) numbered(command []byte) []byte {
	n := &fsmpb.Session{Epoch: t.epoch, Number: t.number, LowestOpen: t.lowestOpen}
	const field protowire.Number = 2 // session in fsmpb.Command
	size := n.SizeVT()
	data := make([]byte, 0, len(command)+size+4)
	data = append(data, command...)
	data = protowire.AppendTag(data, field, protowire.BytesType)
	data = protowire.AppendVarint(data, uint64(size))
	data = data[:len(data)+size]
	if _, err := n.MarshalToSizedBufferVT(data[len(data)-size:]); err != nil { // integers always encode
		panic(err)
	}
	return data
}

// isIdempotent reports whether a command may be applied twice without harm, so that it needs no
// number.
func isIdempotent(c *fsmpb.Command) bool {
	switch c.Op.(type) {
	case *fsmpb.Command_Tick, *fsmpb.Command_InitCluster, *fsmpb.Command_PutMember, *fsmpb.Command_RemoveMember,
		*fsmpb.Command_RegisterSession, *fsmpb.Command_RecordKeyUse:
		return true
	case *fsmpb.Command_ReturnMessage:
		return c.Principal == nil // a node ignores the result
	}
	return false
}

// attempt sends an encoded command once.
type attempt func(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error)

// retry applies an idempotent command. It retries until there is a result, a permanent error, or
// mayRetry returns false.
func (n *Node) retry(ctx context.Context, c *fsmpb.Command, try attempt, mayRetry func(context.Context) bool) (*fsmpb.Result, *errcode.Error) {
	data, err := encodeCommand(c)
	if err != nil {
		return nil, err
	}
	return n.retryUntilAnswered(ctx, data, try, mayRetry)
}

func encodeCommand(c *fsmpb.Command) ([]byte, *errcode.Error) {
	data, err := proto.Marshal(c)
	if err != nil {
		return nil, errRefused(fmt.Sprintf("encode command: %v", err))
	}
	return data, nil
}

// retryInSession applies a command that must not be applied twice. All attempts have the same
// number. If the state no longer knows whether an earlier attempt was applied, the outcome is
// unknown. If tolerant is set, the command is sent with a new number instead.
func (n *Node) retryInSession(ctx context.Context, s *session, c *fsmpb.Command, tolerant bool, try attempt, mayRetry func(context.Context) bool) (*fsmpb.Result, *errcode.Error) {
	data, err := encodeCommand(c)
	if err != nil {
		return nil, err
	}
	return n.retryNumbered(ctx, s, data, tolerant, try, mayRetry)
}

// retryNumbered is retryInSession for an encoded command.
func (n *Node) retryNumbered(ctx context.Context, s *session, data []byte, tolerant bool, try attempt, mayRetry func(context.Context) bool) (*fsmpb.Result, *errcode.Error) {
	unknown := false
	for {
		t, err := s.begin(ctx)
		if err != nil {
			return nil, orUnknown(err, unknown)
		}
		tries := 0
		result, err := n.retryUntilAnswered(ctx, t.numbered(data), func(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error) {
			tries++
			result, err := try(ctx, command)
			unknown = unknown || err != nil && err.Unknown
			return result, err
		}, mayRetry)
		s.end(t)
		if result.GetReplayed() == fsmpb.Replayed_BY_SESSION && tries > 1 {
			n.config.Metrics.RetriesApplied.Inc()
		}
		switch code := result.GetError().GetCode(); {
		case err != nil:
			return nil, orUnknown(err, unknown)
		case code != errcode.Stale && code != errcode.NoSession:
			return result, nil
		case unknown && !tolerant:
			return nil, replica.OutcomeUnknown("an earlier attempt may have been applied, and the cluster no longer has its result")
		case code == errcode.NoSession:
			s.expire(t)
		}
	}
}

// retryUntilAnswered retries a command that was not proposed or whose outcome is unknown.
func (n *Node) retryUntilAnswered(ctx context.Context, command []byte, try attempt, mayRetry func(context.Context) bool) (*fsmpb.Result, *errcode.Error) {
	unknown := false
	for {
		result, err := try(ctx, command)
		if err == nil {
			return result, nil
		}
		unknown = unknown || err.Unknown
		if final(err) || !mayRetry(ctx) {
			return nil, orUnknown(err, unknown)
		}
		if err.Unknown {
			n.config.Metrics.Retries.Inc()
		}
	}
}

// proposeOnce sends a command to the leader once.
func (n *Node) proposeOnce(ctx context.Context, command []byte) (*fsmpb.Result, *errcode.Error) {
	resp, err := n.request(ctx, proposeRequest(command))
	n.writes.note(err)
	return resp.GetPropose(), err
}
