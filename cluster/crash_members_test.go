package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// memberChange is a membership change of a cluster that node 0 leads.
type memberChange struct {
	nodes int      // at the start
	steps []string // of Config.step, in order
	begin func(context.Context, *virtualCluster) <-chan error
	want  []int // members at the end
}

var memberChanges = map[string]memberChange{
	"a node joins": {
		nodes: 3, want: []int{0, 1, 2, 3},
		steps: []string{"admit", "admitted", "admission recorded", "promote", "promoted"},
		begin: func(ctx context.Context, c *virtualCluster) <-chan error {
			c.nodes = append(c.nodes, &testNode{dir: c.nodes[0].dir + "-joiner"})
			return c.joining(ctx, 3)
		},
	},
	"a wiped node comes back": {
		nodes: 3, want: []int{0, 1, 2},
		steps: []string{"admit", "admitted", "admission recorded", "replace", "replaced", "forget", "recorded", "promote", "promoted"},
		begin: func(ctx context.Context, c *virtualCluster) <-chan error {
			c.stop(2)
			c.nodes[2].dir += "-new"
			return c.joining(ctx, 2)
		},
	},
	"a member is removed": {
		nodes: 4, want: []int{0, 1, 2},
		steps: []string{"remove", "removed", "forget", "recorded"},
		begin: func(ctx context.Context, c *virtualCluster) <-chan error {
			via, done := c.nodes[1].Node, make(chan error, 1)
			go func() {
				err := via.RemoveMember(ctx, name(3))
				for e := (*errcode.Error)(nil); errors.As(err, &e) && e.PublicCode() != CodeMemberNotFound && ctx.Err() == nil; {
					time.Sleep(100 * time.Millisecond)
					err = via.RemoveMember(ctx, name(3))
				}
				if e := (*errcode.Error)(nil); errors.As(err, &e) && e.PublicCode() == CodeMemberNotFound {
					err = nil // an earlier attempt removed it
				}
				done <- err
			}()
			return done
		},
	},
}

// joining joins node i in the background.
func (c *virtualCluster) joining(ctx context.Context, i int) <-chan error {
	n, done := c.open(i), make(chan error, 1)
	go func() { done <- c.join(ctx, n) }()
	return done
}

// crashPoint defines when and how the leader crashes, once.
type crashPoint struct {
	c       *virtualCluster
	load    *load
	step    string
	how     func(p *crashPoint)
	once    sync.Once
	reached chan bool
}

func (p *crashPoint) at(step string) {
	if p.c != nil && step == p.step {
		p.once.Do(func() {
			p.how(p)
			close(p.reached)
		})
	}
}

// dies stops the leader at once. None of its pending work is done.
func dies(p *crashPoint) {
	p.c.network.isolate(address(0))
	if err := p.c.nodes[0].replica.Load().Raft().Shutdown().Error(); err != nil {
		p.c.t.Errorf("shut down: %v", err)
	}
}

// diesUnheard lets only the leader store the next entry.
func diesUnheard(p *crashPoint) { p.deafen(1, 2, 3) }

// diesUnanswered lets all nodes store the next entry, but the leader gets no response.
func diesUnanswered(p *crashPoint) { p.deafen() }

// diesHeardByOne lets the leader and the last node store the next entry, unless it removes that node.
func diesHeardByOne(p *crashPoint) { p.deafen(1, 2) }

// deafen blocks all connections to the leader, and those from the leader to others. The load
// pauses, because Raft would wait for the responses to its entries before it sends the next.
func (p *crashPoint) deafen(others ...int) {
	p.load.sending <- true
	time.Sleep(time.Millisecond)
	for i := 1; i < len(p.c.nodes); i++ {
		p.c.network.hold(address(i), address(0), true)
		p.c.network.hold(address(0), address(i), slices.Contains(others, i))
	}
}

// appended waits until the next entry is in the log of the leader and of the nodes that it can
// reach. Non-voters get only committed entries, and no node gets its own removal.
func (p *crashPoint) appended() {
	leader := p.c.nodes[0].replica.Load()
	before := ids(leader.FSM().Position().Configuration.Servers)
	for i, n := range p.c.nodes {
		if n.Node == nil || n.replica.Load() == nil || p.c.network.isHeld(address(0), address(i)) {
			continue
		}
		isNonvoter := func(s raft.Server) bool { return string(s.ID) == n.ID() && s.Suffrage == raft.Nonvoter }
		if slices.ContainsFunc(leader.Raft().GetConfiguration().Configuration().Servers, isNonvoter) || p.step == "remove" && i == 3 {
			continue
		}
		eventually(p.c.t, "the entry in the log of "+name(i), func() bool {
			return !slices.Equal(ids(n.replica.Load().Raft().GetConfiguration().Configuration().Servers), before)
		})
	}
	<-p.load.sending
}

// undeafen unblocks all connections.
func (p *crashPoint) undeafen() {
	for i := 1; i < len(p.c.nodes); i++ {
		p.c.network.hold(address(i), address(0), false)
		p.c.network.hold(address(0), address(i), false)
	}
}

func leaderDiesDuringAnyChange(t *testing.T) {
	for what, change := range memberChanges {
		for i, step := range change.steps {
			// The state does not depend on the log store, but the entries that Raft removes do.
			t.Run(what+"/"+step, func(t *testing.T) {
				t.Parallel()
				change.play(t, []string{"bolt", "wal"}[i%2], step, dies)
			})
			if !slices.Contains([]string{"admit", "replace", "promote", "remove"}, step) {
				continue // no Raft entry follows
			}
			t.Run(what+"/"+step+" unheard", func(t *testing.T) { // and removed from the log
				logStores(t, func(t *testing.T, logStore string) { change.play(t, logStore, step, diesUnheard) })
			})
			for how, die := range map[string]func(*crashPoint){"heard by one": diesHeardByOne, "unanswered": diesUnanswered} {
				t.Run(what+"/"+step+" "+how, func(t *testing.T) {
					t.Parallel()
					change.play(t, []string{"wal", "bolt"}[i%2], step, die)
				})
			}
		}
	}
}

// play crashes the leader during the change.
func (change memberChange) play(t *testing.T, logStore, step string, how func(*crashPoint)) {
	p := &crashPoint{step: step, how: how}
	virtual(t, logStore, change.nodes, func(c *Config) { c.step = p.at }, func(c *virtualCluster) {
		c.lead(0)
		p.load = c.startLoad(1)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		p.c, p.reached = c, make(chan bool)
		made := change.begin(ctx, c)
		select {
		case <-p.reached:
		case <-ctx.Done():
			c.t.Fatalf("the leader did not get to %q", step)
		}
		if c.nodes[0].replica.Load().Raft().State() != raft.Shutdown {
			p.appended()
		}
		c.loseLeader()
		p.undeafen()
		c.restart(0)
		if err := <-made; err != nil {
			c.t.Fatalf("the change was not made: %v", err)
		}
		c.converge(change.want)
		p.load.judge()
	})
}

// loseLeader crashes node 0. If each configuration that another node may use still has a majority,
// it waits for the next leader.
func (c *virtualCluster) loseLeader() {
	c.t.Helper()
	c.crash(0)
	time.Sleep(3 * time.Second)
	running := map[string]*replica.Replica{}
	for _, n := range c.nodes {
		if n.Node != nil && n.replica.Load() != nil {
			running[n.ID()] = n.replica.Load()
		}
	}
	for _, r := range running {
		voters := r.Voters()
		up := slices.DeleteFunc(r.Voters(), func(id string) bool { return running[id] == nil })
		if len(voters) > 0 && len(up) <= len(voters)/2 {
			return
		}
	}
	c.awaitAnyLeader()
}

func (c *virtualCluster) awaitAnyLeader() {
	c.t.Helper()
	eventually(c.t, "a leader among the remaining nodes", func() bool {
		return slices.ContainsFunc(c.nodes, func(n *testNode) bool {
			return n.Node != nil && n.replica.Load() != nil && n.replica.Load().Leadership() != nil
		})
	})
}

func joiningNodeDies(t *testing.T, steps ...string) {
	for i, step := range steps {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			p := &crashPoint{step: step, how: func(p *crashPoint) { p.c.network.isolate(address(3)) }}
			virtual(t, []string{"bolt", "wal"}[i%2], 3, func(c *Config) { c.step = p.at }, func(c *virtualCluster) {
				p.load = c.startLoad(1)
				p.c, p.reached = c, make(chan bool)
				joining, end := context.WithCancel(context.Background())
				made := memberChanges["a node joins"].begin(joining, c)
				<-p.reached
				time.Sleep(time.Second)
				end()
				<-made
				c.crash(3)
				c.restart(3)
				c.converge([]int{0, 1, 2, 3})
				p.load.judge()
			})
		})
	}
}
