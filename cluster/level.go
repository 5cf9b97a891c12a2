package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// DefaultLevelDelay is how long all members must have run a newer version before the level of the cluster rises. Until then,
// operators can go back to the old version.
const DefaultLevelDelay = time.Hour

// upgrade is an upgrade of the cluster to a higher level. The zero value means that no member supports a higher level.
type upgrade struct {
	level    uint32        // highest level that all members support
	newest   uint32        // highest level that a member supports
	waitsFor string        // member that keeps the level low; empty: the level can rise now
	why      obstacle      // what keeps the member from it
	left     time.Duration // for standbyDown and tooYoung
}

type obstacle int

const (
	isDown obstacle = iota + 1
	tooOld
	standbyDown
	tooYoung
)

// levelMember is what a member says about its version.
type levelMember struct {
	name    string
	up      bool
	highest uint32 // level
	uptime  time.Duration
	standby bool
	silence time.Duration // since its last response
}

// upgradeOf compares the members with the level of the cluster. A standby that has been down for delay does not count.
func upgradeOf(level uint32, members []levelMember, delay time.Duration) upgrade {
	u := upgrade{level: ^uint32(0), newest: level}
	for _, m := range members {
		if m.standby && !m.up && m.silence >= delay {
			continue
		}
		u.newest, u.level = max(u.newest, m.highest), min(u.level, m.highest)
		why, left := obstacle(0), time.Duration(0)
		switch {
		case m.standby && !m.up:
			why, left = standbyDown, delay-m.silence
		case !m.up:
			why = isDown
		case m.highest <= level:
			why = tooOld
		case m.uptime < delay:
			why, left = tooYoung, delay-m.uptime
		}
		if why != 0 && (u.why == 0 || why < u.why || why == u.why && left > u.left) {
			u.waitsFor, u.why, u.left = m.name, why, left
		}
	}
	if u.newest == level {
		return upgrade{}
	}
	return u
}

// upgrade returns how far the upgrade of the cluster is. Members without a response since then are down.
func (n *Node) upgrade(r *replica.Replica, since time.Time) upgrade {
	var members []levelMember
	for _, member := range r.Members() {
		m := levelMember{name: nameOf(member.ID), standby: n.isStandby(member), silence: n.silence(member.ID)}
		if member.ID == n.directory.ID {
			m.up, m.highest, m.uptime = !n.Draining(), fsm.MaxLevel, time.Since(n.started)
		} else {
			s, _ := n.aliveStatus(member.ID)
			m.up, m.highest = !s.at.Before(since) && !s.GetDraining(), s.GetMember().GetMaxLevel()
			m.uptime = time.Duration(s.GetUptimeMs()) * time.Millisecond
		}
		members = append(members, m)
	}
	return upgradeOf(max(r.FSM().Level(), n.leaderLevel.Load()), members, n.config.LevelDelay)
}

// describe says when the level rises. It is empty without an upgrade.
func (u upgrade) describe(now time.Time, delay time.Duration) string {
	period := delay.String()
	if delay == time.Hour {
		period = "one hour"
	}
	switch u.why {
	case isDown:
		return fmt.Sprintf("New features cannot start while %s is down.", u.waitsFor)
	case tooOld:
		return fmt.Sprintf("New features start %s after %s is upgraded.", period, u.waitsFor)
	case standbyDown:
		return fmt.Sprintf("New features wait for the standby %s until %s UTC. After that, it must be upgraded before it can start.",
			u.waitsFor, now.Add(u.left).UTC().Format("15:04"))
	case tooYoung:
		return fmt.Sprintf("New features start at %s UTC, %s after the start of %s.", now.Add(u.left).UTC().Format("15:04"), period, u.waitsFor)
	}
	return ""
}

// raiseLevel raises the level of the cluster as soon as all members support a higher one and have run for LevelDelay. Nobody
// can join in the meantime.
func (n *Node) raiseLevel(ctx context.Context, l *replica.Leadership) {
	r := n.replica.Load()
	if u := n.upgrade(r, time.Now().Add(-aliveTimeout)); u.newest == 0 || u.why != 0 {
		return
	}
	configuration := l.LockConfiguration()
	defer configuration.Unlock()
	asked := time.Now()
	n.pollOnce(ctx) // an operator may just have gone back to the old version
	u := n.upgrade(r, asked)
	if u.newest == 0 || u.why != 0 {
		return
	}
	n.log.Info("raising the level of the cluster, because all members were upgraded", "from", r.FSM().Level(), "to", u.level)
	if err := l.Record(&fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: u.level}}}); err != nil {
		n.log.Warn("cannot raise the level of the cluster yet", "error", err)
	}
}

// Level returns the level of the cluster, as far as this node knows. Use HasLevel before you reject a request.
func (n *Node) Level() uint32 {
	level := max(fsm.MinLevel, n.leaderLevel.Load()) // a joining node forwards requests before it has a state
	if f := n.FSM(); f != nil && f.Keys() != nil {
		return max(f.Level(), level)
	}
	return level
}

// HasLevel reports whether the cluster has reached a level. The state of a follower lags, so it asks the leader before it
// says no. That takes at most pollTimeout.
func (n *Node) HasLevel(level uint32) bool {
	if r := n.replica.Load(); r != nil && n.Level() < level {
		if leader := r.Leader(); leader != "" && leader != n.directory.ID {
			n.poll(r.Context(), leader) // learns the level
		}
	}
	return n.Level() >= level
}

// learnLevel records a level that another member has reported. The level of a cluster never falls.
func (n *Node) learnLevel(level uint32) {
	for known := n.leaderLevel.Load(); known < level; known = n.leaderLevel.Load() {
		n.leaderLevel.CompareAndSwap(known, level)
	}
}
