//go:build long

package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

func TestEveryNodeHandlesEveryRequest(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 3, nil)
		for round := range 50 {
			queue := fmt.Sprintf("q%d", round)
			c.createQueue(round%3, queue)
			c.send((round+1)%3, queue, "job")
			if got := c.receive((round+2)%3, queue, 10, 0); !slices.Equal(got, []string{"job"}) {
				t.Fatalf("round %d: received %q", round, got)
			}
		}
	})
}

// A node must not reject requests because its own state lags. Each step uses an object that the
// previous step created through another node.
func TestNewObjectsWorkOnEveryNode(t *testing.T) {
	t.Parallel()
	virtual(t, "wal", 3, nil, func(c *virtualCluster) {
		t := c.t
		ctx, cancel := context.WithTimeout(context.Background(), 10*testDeadline)
		defer cancel()
		for round := range 300 {
			user, queue := fmt.Sprintf("user%d", round), fmt.Sprintf("queue%d", round)
			c.propose(round%3, &fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{
				Name: user, PasswordHash: "h", Can: []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: rights.AnyQueue}},
			}}})
			found, err := c.nodes[(round+1)%3].Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: user}}})
			if err != nil {
				t.Fatalf("round %d: %s is not known on the next node: %v, %v", round, user, found, err)
			}
			principal := &fsmpb.Principal{User: found.GetUser().Id, Version: found.GetUser().Version, Name: user}
			for step, command := range []*fsmpb.Command{
				{Principal: principal, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: queue, Settings: &fsmpb.QueueSettings{MaxLength: 1}}}},
				{Principal: principal, Op: sendCommand(queue, "job").Op},
			} {
				result, err := c.nodes[(round+2+step)%3].Propose(ctx, command)
				if err != nil {
					t.Fatalf("round %d, step %d: %v, %v", round, step, result, err)
				}
			}
		}
	})
}

func TestAcknowledgedMessagesSurviveLeaderLoss(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		virtual(t, logStore, 3, nil, func(c *virtualCluster) {
			c.createQueue(0, "q")
			var sent []string
			for round := range 3 {
				leader := c.leader()
				for i := range 10 {
					body := fmt.Sprintf("%d-%d", round, i)
					c.send(i%3, "q", body)
					sent = append(sent, body)
				}
				c.crash(leader)
				c.leader()
				c.send((leader+1)%3, "q", fmt.Sprintf("%d-after", round))
				sent = append(sent, fmt.Sprintf("%d-after", round))
				c.restart(leader)
			}
			var got []string
			for len(got) < len(sent) {
				bodies := c.receive(len(got)%3, "q", 10, time.Second)
				if len(bodies) == 0 {
					break
				}
				got = append(got, bodies...)
			}
			if !slices.Equal(got, sent) {
				c.t.Errorf("received %q, want %q", got, sent)
			}
		})
	})
}

func TestRestartDoesNotReplayTheBacklog(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 1, func(c *Config) { c.TrailingLogs, c.SnapshotEntries = 100, 100 })
		c.createQueue(0, "q")
		const messages = 50_000
		for sent := 0; sent < messages; sent += 500 {
			command := sendCommand("q", "job")
			m := command.GetSendMessage()
			for len(m.Messages) < 500 {
				m.Messages = append(m.Messages, m.Messages[0])
			}
			c.propose(0, command)
		}
		r := c.nodes[0].replica.Load()
		r.Snapshot()
		c.stop(0)
		c.start(0)
		c.leader()
		r = c.nodes[0].replica.Load()
		if replayed, _ := r.FSM().Progress(); replayed > 10 {
			t.Errorf("%d batches were applied at start", replayed)
		}
		if stats := r.FSM().Store().Stats(); stats.Installs != 0 {
			t.Errorf("the state was restored at start: %+v", stats)
		}
		if n, _ := r.FSM().ReadyMessages("q"); n != messages {
			t.Errorf("%d messages are ready, want %d", n, messages)
		}
	})
}

func TestNodeCatchesUpAfterLogCompaction(t *testing.T) {
	t.Parallel()
	logStores(t, func(t *testing.T, logStore string) {
		c := newTestCluster(t, logStore, 3, func(c *Config) {
			c.TrailingLogs, c.SnapshotEntries, c.SegmentBytes = 50, 50, 64<<10
		})
		c.createQueue(0, "q")
		away := (c.leader() + 1) % 3
		c.stop(away)
		via := c.leader()
		for i := range 400 {
			c.send(via, "q", fmt.Sprintf("%0200d", i))
		}
		r := c.nodes[via].replica.Load()
		r.Snapshot()
		c.start(away)
		eventually(t, "the node to catch up", func() bool {
			return c.nodes[away].FSM().Applied() >= r.FSM().Applied()
		})
		if got := c.nodes[away].FSM().Store().Stats().Installs; got != 1 {
			t.Errorf("%d installs, want 1", got)
		}
		if n, _ := c.nodes[away].FSM().ReadyMessages("q"); n != 400 {
			t.Errorf("the node has %d messages, want 400", n)
		}
		c.stop(via)
		c.leader()
		c.send(away, "q", "after")
	})
}

func TestAllNodesChangeAddressesAtOnce(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	c.createQueue(0, "q")
	c.send(0, "q", "job")
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.start(i) // on another port with the same name
	}
	if got := c.receive(2, "q", 1, 10*time.Second); !slices.Equal(got, []string{"job"}) {
		t.Errorf("received %q", got)
	}
}

func TestWipedNodeGetsNewNodeID(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 3, nil)
	c.createQueue(0, "q")
	c.send(0, "q", "job")
	wiped := (c.leader() + 1) % 3
	old := c.nodes[wiped].ID()
	c.stop(wiped)
	c.nodes[wiped].dir += "-new"
	n := c.open(wiped)
	ctx, cancel := context.WithTimeout(context.Background(), testDeadline)
	defer cancel()
	target := address((wiped + 1) % 3)
	for n.Join(ctx, []string{target}, c.token) != nil { // rejected while the earlier node counts as up
		if ctx.Err() != nil {
			t.Fatal("the wiped node was not admitted")
		}
	}
	if err := n.WaitVoter(ctx); err != nil {
		t.Fatal(err)
	}
	if n.ID() == old {
		t.Error("the node votes under the id whose votes it has forgotten")
	}
	voters := c.nodes[c.leader()].replica.Load().Voters()
	if len(voters) != 3 || slices.Contains(voters, old) {
		t.Errorf("voters are %v, the old id was %s", voters, old)
	}
	if got := c.receive(wiped, "q", 1, 0); !slices.Equal(got, []string{"job"}) {
		t.Errorf("received %q", got)
	}
}
