package replica

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

// Overlapping commits save round trips, but cost log entries, syncs and CPU time. So a node measures
// whether round trips matter. Busy CPUs also make a ping slow, but nothing makes a distant member
// respond quickly. One quick ping is therefore enough to count a member as near for a long time.
const (
	nearRoundTrip = 700 * time.Microsecond
	nearFor       = 10 * time.Minute
	pingInterval  = 10 * time.Second
	pingsInARow   = 8
)

// distance is what the pings to one member have shown.
type distance struct{ measured, wasNear time.Time }

// IsDistant reports whether the leader is far from this node. On the leader, it reports whether
// every quorum includes a distant voter.
func (r *Replica) IsDistant() bool { return r.distant.Load() }

func (r *Replica) watchDistance() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	known := map[string]distance{}
	for {
		select {
		case <-ticker.C:
			known = r.updateDistance(known)
		case <-r.ctx.Done():
			return
		}
	}
}

func (r *Replica) updateDistance(old map[string]distance) map[string]distance {
	known, leader := map[string]distance{}, r.Leader()
	isMeasured, near, others := false, 0, 0
	for _, s := range r.raft.GetConfiguration().Configuration().Servers {
		id := string(s.ID)
		known[id] = old[id]
		matters := s.Suffrage == raft.Voter && (leader == id || leader == r.id)
		if id == r.id || !matters {
			continue
		}
		if time.Since(known[id].measured) > pingInterval {
			known[id] = r.ping(id, known[id])
		}
		isMeasured = isMeasured || !known[id].measured.IsZero()
		others++
		responds := time.Since(known[id].measured) < 2*pingInterval
		if responds && time.Since(known[id].wasNear) < nearFor {
			near++
		}
	}
	isNear := 2*near >= others
	if isMeasured && r.distant.Swap(!isNear) == isNear {
		r.log.Debug("measured the distance between the nodes", "distant", !isNear)
	}
	return known
}

// ping returns d unchanged if the member does not respond.
func (r *Replica) ping(id string, d distance) distance {
	ctx, cancel := context.WithTimeout(r.ctx, time.Second)
	defer cancel()
	request := &clusterpb.Request{Op: &clusterpb.Request_ReadRound{ReadRound: &clusterpb.ReadRound{}}}
	for range pingsInARow {
		began := time.Now()
		if _, err := r.port.Call(ctx, id, request); err != nil {
			break
		}
		d.measured = time.Now()
		if d.measured.Sub(began) < nearRoundTrip {
			d.wasNear = d.measured
			break
		}
	}
	return d
}
