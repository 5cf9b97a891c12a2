package cluster

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// between fails the test unless a duration is at least low and less than high.
func between(t testing.TB, what string, got, low, high time.Duration) {
	t.Helper()
	if got < low || got >= high {
		t.Errorf("%s after %s, want %s to %s", what, got, low, high)
	}
}

// The next leader must wake the long polls of the lost leader at once.
func TestNextLeaderWakesLongPoll(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		via := (leader + 1) % 3
		received := make(chan []string, 1)
		go func() { received <- c.receive(via, "q", 1, limits.MaxWait) }()
		time.Sleep(time.Second)
		c.crash(leader)
		next := c.leader()
		eventually(c.t, "the poll to wait there", c.nodes[next].replica.Load().Leadership().HasLongPolls)
		began := time.Now()
		c.send(next, "q", "job")
		if got := <-received; !slices.Equal(got, []string{"job"}) {
			c.t.Errorf("received %q", got)
		}
		between(c.t, "the poll is woken", time.Since(began), 0, 10*time.Millisecond)
	})
}

// Without a quorum, requests end at the client's timeout and long polls end after leaderless. Both
// must report that nothing was applied.
func TestRequestsWithoutLeaderEndInTime(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		c.crash(1)
		c.crash(2)
		eventually(c.t, "the last node to see it", func() bool { return c.nodes[0].replica.Load().Leader() == "" })
		for what, test := range map[string]struct {
			ask       func(context.Context) error
			low, high time.Duration
		}{
			"a send": {func(ctx context.Context) error {
				_, err := c.nodes[0].Propose(ctx, sendCommand("q", "job"))
				return err
			}, 7 * time.Second, 7*time.Second + retryPause},
			"a read": {func(ctx context.Context) error {
				_, err := c.nodes[0].Read(ctx, &fsmpb.Query{Principal: admin, Op: &fsmpb.Query_ListQueues{ListQueues: &fsmpb.ListQueues{Limit: 1}}})
				return err
			}, 7 * time.Second, 7*time.Second + retryPause},
			"a poll": {func(ctx context.Context) error {
				_, err := c.nodes[0].Receive(ctx, receiveCommand("q", 1), limits.MaxWait)
				return err
			}, leaderWait, leaderWait + 2*retryPause},
		} {
			ctx, cancel := context.WithTimeout(context.Background(), 7*time.Second)
			began := time.Now()
			err := test.ask(ctx)
			between(c.t, what+" ends", time.Since(began), test.low, test.high)
			var failure *errcode.Error
			if !errors.As(err, &failure) || failure.PublicCode() != CodeNoLeader || failure.Unknown {
				c.t.Errorf("%s: %v", what, err)
			}
			cancel()
		}
	})
}

// The leader is disconnected during a send. The forwarding node must retry with the next leader as
// soon as there is one.
func TestSendContinuesWithNextLeader(t *testing.T) {
	t.Parallel()
	virtual(t, "bolt", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		via, other := (leader+1)%3, (leader+2)%3
		for _, follower := range []int{via, other} { // connections stay open, as after a machine failure
			c.network.hold(address(leader), address(follower), true)
			c.network.hold(address(follower), address(leader), true)
		}
		began := time.Now()
		c.send(via, "q", "job")
		between(c.t, "the send is answered", time.Since(began), 0, 3*time.Second) // after an election
		if got := c.receive(other, "q", 10, 0); !slices.Equal(got, []string{"job"}) {
			c.t.Errorf("received %q", got)
		}
	})
}

// poll starts a receive from q through a node, with the longest possible wait.
func (c *virtualCluster) poll(via int) <-chan *fsmpb.Result {
	result := make(chan *fsmpb.Result, 1)
	go func() {
		r, err := c.nodes[via].Receive(context.Background(), receiveCommand("q", 1), limits.MaxWait)
		if err != nil {
			c.t.Error(err)
		}
		result <- r
	}()
	return result
}

// If a node drains while a long poll receives a message, the client must still get the message.
func TestDrainKeepsReceivedMessage(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		c.createQueue(0, "q")
		leader := c.leader()
		via, third := (leader+1)%3, (leader+2)%3
		result := c.poll(via)
		c.await("the poll to wait", c.nodes[leader].replica.Load().Leadership().HasLongPolls)
		c.network.hold(address(leader), address(via), true)
		c.send(third, "q", "job")
		c.await("the lease", func() bool {
			ready, _ := c.nodes[leader].FSM().ReadyMessages("q")
			return ready == 0
		})
		c.nodes[via].draining.forShutdown()
		time.Sleep(time.Millisecond)
		c.network.hold(address(leader), address(via), false)
		if got := (<-result).GetReceive().GetDeliveries(); len(got) != 1 {
			c.t.Errorf("the poll got %v", got)
		}
	})
}
