package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A standby is a member that never votes, so writes never wait for it. Its role is in node.json and in all that it reports about itself.
// After the loss of the voters, Restore makes a new cluster of its data directory.

// StandbyText is why a standby is not ready.
const StandbyText = "this node is a standby: it keeps a copy of the cluster and serves no clients"

// ErrStandbyFirst means that a standby has no cluster to join.
var ErrStandbyFirst = errors.New("a standby cannot be the first node of a cluster: start a node without --standby first, " +
	"and give its cluster address to the standby with \"fastqueue join --standby ADDRESS\" or --peers")

// checkRole rejects the directory of a member with the other role.
func (n *Node) checkRole(d directory) error {
	switch {
	case d.Standby && !n.config.Standby:
		return fmt.Errorf("%s belongs to a standby, which never votes: start it with --standby. If the voters are lost, make a new cluster of it "+
			"with \"fastqueue restore %[1]s --data-dir NEW_DIRECTORY\"", n.config.DataDir)
	case !d.Standby && n.config.Standby:
		return fmt.Errorf("%s belongs to a voter, which cannot become a standby: leave out --standby, or choose an empty --data-dir", n.config.DataDir)
	}
	return nil
}

// roleError returns why a node cannot join in its role, or "". A node that replaces a member must have its role, because one
// flag that is forgotten would otherwise move a vote from one site to the other.
func (n *Node) roleError(r *replica.Replica, m *fsmpb.Member) string {
	named, _ := splitByName(r.Members(), m.Name)
	switch {
	case m.Standby && slices.ContainsFunc(named, func(old replica.Member) bool { return old.Voter }):
		return fmt.Sprintf("%q is the name of a voter, which a standby cannot replace; choose another --node-name", m.Name)
	case !m.Standby && slices.ContainsFunc(named, n.isStandby):
		return fmt.Sprintf("%q is the name of a standby; add --standby, or remove it first with: fastqueue cluster remove %[1]s", m.Name)
	}
	return ""
}

// removeFormerStandby removes the non-voters with the name of a new standby. admissionError has found them down.
func (n *Node) removeFormerStandby(c *replica.Configuration, m *fsmpb.Member) *errcode.Error {
	for _, old := range c.Members {
		if old.Voter || old.ID == m.Id || nameOf(old.ID) != m.Name {
			continue
		}
		n.log.Info("replacing the former incarnation of a standby", "old", old.ID, "new", m.Id)
		if err := c.Remove(old.ID); err != nil {
			return err
		}
	}
	return nil
}

// joinAsStandby waits until one of the peers belongs to a cluster, and joins it.
func (n *Node) joinAsStandby(ctx context.Context, token string) error {
	if slices.Contains(n.config.Peers, n.config.AdvertiseCluster) {
		return fmt.Errorf("--peers must name only voters, and %s is this standby: leave it out on all nodes", n.config.AdvertiseCluster)
	}
	for {
		err := n.Join(ctx, n.config.Peers, token)
		if err == nil || n.clusterID() != "" {
			return err
		}
		n.setStartupReason("cannot join yet: " + err.Error())
		select {
		case <-time.After(peersPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// isStandby reports whether a member is known to be a standby.
func (n *Node) isStandby(m replica.Member) bool {
	return !m.Voter && slices.ContainsFunc(n.members(), func(known *fsmpb.Member) bool { return known.Id == m.ID && known.Standby })
}

// silence returns for how long a member has not responded to this process.
func (n *Node) silence(id string) time.Duration {
	if s, _ := n.aliveStatus(id); !s.at.IsZero() {
		return time.Since(s.at)
	}
	return time.Since(n.started)
}

// standbySummary describes the standbys in a sentence each.
func standbySummary(v View) (sentences []string) {
	for _, m := range v.Members {
		switch lag := time.Duration(m.LagSeconds * float64(time.Second)); {
		case !m.Standby:
		case m.Name == v.Node && v.Leader == "":
			sentences = append(sentences, "The standby "+m.Name+" has no contact with a leader.")
		case !m.Up:
			sentences = append(sentences, "The standby "+m.Name+" is down.")
		case m.AppliedIndex == 0:
			sentences = append(sentences, "The standby "+m.Name+" has no copy yet.")
		case v.Leader == "":
			sentences = append(sentences, "The lag of the standby "+m.Name+" is unknown without a leader.")
		case lag < time.Second:
			sentences = append(sentences, "The standby "+m.Name+" is less than a second behind.")
		default:
			sentences = append(sentences, "The standby "+m.Name+" is "+strings.Replace(lag.Round(time.Second).String(), "m0s", "m", 1)+" behind.")
		}
	}
	return sentences
}
