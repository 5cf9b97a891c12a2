package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
)

const (
	// readyContact is the time without contact to the leader after which a node is not ready.
	readyContact = 2 * time.Second
	// currentContact is the time without contact after which the state of a node may be too old for the heartbeats of workers.
	currentContact = time.Second
	// electionHeartbeats are three heartbeat timeouts to notice a failed leader, and two for a split vote.
	electionHeartbeats = 5
	// readyLag is how far a node may be behind the leader when it becomes ready after its start.
	readyLag = 5 * time.Second
	// readyPause is the time between two looks at a node that is not ready yet.
	readyPause = 20 * time.Millisecond
)

// Ready returns the reasons why this node should not get requests. Without reasons, it is ready.
func (n *Node) Ready() []string {
	reasons := n.notFollowing()
	if n.config.Standby {
		return append([]string{StandbyText}, reasons...)
	}
	return reasons
}

// notFollowing returns the reasons why this node does not lead or follow a leader in its role.
func (n *Node) notFollowing() []string {
	if n.removed.Load() {
		return []string{removedText}
	}
	if n.Draining() {
		return []string{"the node is stopping"}
	}
	r := n.replica.Load()
	if r == nil {
		return []string{n.startupReason()}
	}
	if r.Leader() == "" {
		if peers := n.foreignPeers(); len(peers) > 0 && n.isolated(r) {
			return []string{strayText(peers[0])}
		}
		return []string{"no leader is known: a majority of the voters is down or unreachable"}
	}
	if since := r.SinceLeader(); since > readyContact {
		return []string{"the last contact with the leader was " + since.Round(time.Millisecond).String() + " ago"}
	}
	if behind := !n.caughtUp.Load() && r.Leadership() == nil; behind || r.FSM().Keys() == nil || !n.hasRole(r) {
		return []string{"the node has not caught up with the cluster yet"}
	}
	return nil
}

// catchUp records when the node has caught up after its start. A node that lags later stays ready: it forwards requests to
// the leader, and a load balancer would only move its load to the other nodes.
func (n *Node) catchUp(ctx context.Context) {
	r := n.replica.Load()
	ticker := time.NewTicker(readyPause)
	defer ticker.Stop()
	var goal uint64 // last entry of the leader; 0: unknown
	var asked time.Time
	var term uint64
	for r.Leadership() == nil && (goal == 0 || r.FSM().Applied() < goal) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if goal == 0 || time.Since(asked) > readyLag || term != r.Term() { // another leader may have a shorter log
			asked, term = time.Now(), r.Term()
			goal = n.lastIndexOfLeader(ctx, r)
		}
	}
	n.caughtUp.Store(true)
}

// lastIndexOfLeader asks another node that leads for the end of its log. It returns 0 if there is none.
func (n *Node) lastIndexOfLeader(ctx context.Context, r *replica.Replica) uint64 {
	leader := r.Leader()
	if leader == "" || leader == n.directory.ID {
		return 0
	}
	if s := n.poll(ctx, leader); s.GetLeaderId() == leader {
		return s.LastIndex
	}
	return 0
}

// Contact says how closely a node follows the leader.
type Contact struct {
	Current  bool          // its state has all but the latest changes
	Silence  time.Duration // since it has heard from a leader
	Election time.Duration // an ordinary election causes no longer silence

	// Stateless is true until a node that has joined has its first snapshot or log entry.
	Stateless bool
}

// Contact returns the contact of this node with the leader.
func (n *Node) Contact() Contact {
	c := Contact{Election: max(readyContact, electionHeartbeats*n.config.Heartbeat)}
	c.Stateless = true
	if r := n.replica.Load(); r != nil {
		c.Stateless = r.FSM().Keys() == nil
		c.Silence = r.SinceLeader()
		c.Current = c.Silence < currentContact && r.Leader() != "" && !n.lags.Load()
	}
	return c
}

// noteLag records whether this node has applied what the leader had one poll ago. It returns the goal for the next poll.
func (n *Node) noteLag(r *replica.Replica, goal uint64) uint64 {
	n.lags.Store(r.AppliedIndex() < goal)
	leader, _ := n.aliveStatus(r.Leader())
	return leader.GetAppliedIndex()
}
