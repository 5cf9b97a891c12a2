package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// observeLeader wakes callers that wait for a leader. It also ends the calls to a former leader,
// which may be stopped without being dead.
func (r *Replica) observeLeader() {
	events := make(chan raft.Observation, 16)
	r.raft.RegisterObserver(raft.NewObserver(events, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	r.leaders.Store(&[]LeaderChange{{r.Leader(), time.Now()}})
	go func() {
		last := raft.ServerID("")
		for {
			select {
			case o := <-events:
				id, earlier := o.Data.(raft.LeaderObservation).LeaderID, r.LeaderChanges()
				r.leaders.Store(new(append(earlier[max(0, len(earlier)-maxLeaderChanges):], LeaderChange{string(id), time.Now()})))
				if id != "" && id != last {
					r.port.Depose(string(last))
					last = id
					r.config.Metrics.leaderChanges.Inc()
				}
				r.changed.all()
			case <-r.ctx.Done():
				return
			}
		}
	}()
}

const maxLeaderChanges = 200

// LeaderChange is the time at which this node has found a leader, or with an empty ID has lost it.
type LeaderChange struct {
	ID string
	At time.Time
}

// LeaderChanges returns the latest changes, from oldest to newest. Do not modify them.
func (r *Replica) LeaderChanges() []LeaderChange { return *r.leaders.Load() }
