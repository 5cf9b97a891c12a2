package cluster

import (
	"context"
	"fmt"
	"sort"
	"time"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/history"

	"github.com/fastqueue/fastqueue/fsm"
)

// View is the cluster as one node sees it. It needs no leader.
type View struct {
	ClusterID           string                 `json:"cluster_id"`
	Node                string                 `json:"node"`   // the responding node
	Leader              string                 `json:"leader"` // node name, or "" without a leader
	Term                uint64                 `json:"term"`
	LeaderLastContactMs int64                  `json:"leader_last_contact_ms"`  // time since the responding node's last contact with the leader; 0 on the leader
	Summary             string                 `json:"summary"`                 // health of the cluster in one or two sentences
	Level               uint32                 `json:"level"`                   // which features all members support; see fsm/level.go
	TimeAheadMs         int64                  `json:"time_ahead_ms,omitzero"`  // how far the time of the cluster is ahead of the clocks of its nodes; 0: less than a minute
	Paused              bool                   `json:"paused,omitzero"`         // after "restore"; see fsm/pause.go
	ForeignPeers        []string               `json:"foreign_peers,omitempty"` // addresses in --peers at which another cluster responds
	Members             []MemberView           `json:"members"`
	LeaderChanges       []replica.LeaderChange `json:"-"`

	// StateHashes are hashes of the responding node's state, at the last multiples of 1,000 and at
	// its current index. Nodes must have the same hash at the same index.
	StateHashes []StateHash `json:"state_hashes"`
}

// StateHash is the hash of the state after a log entry.
type StateHash struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash"` // 16 hexadecimal digits
}

// MemberView is one member as the responding node sees it.
type MemberView struct {
	Name              string  `json:"name"`
	ID                string  `json:"id"` // Raft server ID; each data directory has a new one
	Voter             bool    `json:"voter"`
	Standby           bool    `json:"standby,omitzero"` // it never votes and serves no clients
	Leader            bool    `json:"leader"`
	HTTP              string  `json:"http"` // URL of its API
	Cluster           string  `json:"cluster"`
	Lag               uint64  `json:"lag"` // log entries that it had not applied at the last contact
	Version           string  `json:"version"`
	LastContactMs     int64   `json:"last_contact_ms"` // time since its last response; -1: never
	Up                bool    `json:"up"`              // it responded within the last three seconds and is not stopping
	Ready             bool    `json:"ready"`           // it is up, votes, knows the leader, has caught up and reaches the other ready voters
	LagSeconds        float64 `json:"lag_seconds"`     // age of the newest log entry that it has applied
	AppliedIndex      uint64  `json:"applied_index"`
	DiskFree          uint64  `json:"disk_free"`           // bytes; 0: unknown
	DiskLow           bool    `json:"disk_low"`            // less than its reserve is free
	ClockDifferenceMs int64   `json:"clock_difference_ms"` // how far its clock is ahead of the responding node's clock
	Draining          bool    `json:"draining"`            // it is stopping
	PlainHTTP         bool    `json:"plain_http"`          // it serves other machines without HTTPS

	Started        *time.Time `json:"started"`           // of its process; nil: it has never responded
	DiskWriteP99Ms float64    `json:"disk_write_p99_ms"` // of its last 500 writes to the Raft log

	// DiskSlow says that its writes or reads take several times as long as those of a majority of the voters.
	DiskSlow bool `json:"disk_slow,omitzero"`
	// Damaged says that a file of its state cannot be read.
	Damaged bool `json:"damaged,omitzero"`
	// WritesStalled says that it knows a leader, but its writes have failed for ten seconds.
	WritesStalled bool `json:"writes_stalled,omitzero"`
	// Unreachable names the voters that are up, but that it cannot reach.
	Unreachable []string `json:"unreachable,omitempty"`
}

// Cluster returns the cluster as this node sees it.
func (n *Node) Cluster() View { return n.viewSince(time.Now().Add(-aliveTimeout)) }

// ClusterNow asks all members first. Only members that respond are up.
func (n *Node) ClusterNow(ctx context.Context) View {
	asked := time.Now()
	if n.replica.Load() != nil {
		n.pollOnce(ctx)
	}
	return n.viewSince(asked)
}

// viewSince returns the view of the cluster. Members without a response since then are down.
func (n *Node) viewSince(since time.Time) View {
	v := View{ClusterID: n.clusterID(), Node: n.Name(), Members: []MemberView{}, StateHashes: []StateHash{}}
	r := n.replica.Load()
	if r == nil {
		v.Summary = "Not a member yet: " + n.startupReason() + "."
		return v
	}
	v.Term, v.LeaderChanges = r.Term(), r.LeaderChanges()
	v.StateHashes = stateHashes(r.FSM())
	leader := r.Leader()
	v.LeaderLastContactMs = r.SinceLeader().Milliseconds()
	names := map[string]MemberView{}
	for _, m := range n.members() {
		names[m.Id] = MemberView{Name: m.Name, HTTP: m.HttpAddress, Cluster: m.ClusterAddress, Version: m.Version, Standby: m.Standby}
	}
	last, unreachable := n.lastIndex(r), map[string][]string{}
	for _, member := range r.Members() {
		m := names[member.ID]
		if m.Name == "" { // it has never responded
			m.Name = nameOf(member.ID)
		}
		m.ID, m.Voter, m.Leader = member.ID, member.Voter, member.ID == leader
		if m.Leader {
			v.Leader = m.Name
		}
		unreachable[m.ID] = n.describe(r, &m, last, since)
		if m.Leader {
			m.LastContactMs, m.Lag, m.LagSeconds = v.LeaderLastContactMs, 0, 0
			heard := time.Now().Add(-r.SinceLeader())
			m.Up = m.Up || !m.Draining && !heard.Before(since)
			m.Ready = m.Up && m.Voter && !m.WritesStalled
		}
		v.Members = append(v.Members, m)
	}
	sort.Slice(v.Members, func(i, j int) bool { return v.Members[i].ID < v.Members[j].ID })
	markBrokenLinks(v.Members, unreachable)
	v.Level, v.Paused = max(r.FSM().Level(), n.leaderLevel.Load()), r.FSM().Paused()
	v.TimeAheadMs = timeAhead(r).Milliseconds()
	v.ForeignPeers = n.foreignPeers()
	v.Summary = summary(v)
	if text := n.upgrade(r, since).describe(n.config.Wall(), n.config.LevelDelay); text != "" {
		v.Summary += " " + text
	}
	if n.removed.Load() {
		v.Summary = "Removed: " + removedText + "."
	}
	return v
}

func stateHashes(f *fsm.FSM) []StateHash {
	newest := f.NewestHash()
	var shown []StateHash
	for _, h := range f.Hashes() {
		if h.Index < newest.Index {
			shown = append(shown, showHash(h))
		}
	}
	return append(shown, showHash(newest))
}

func showHash(h fsm.Hash) StateHash {
	return StateHash{Index: h.Index, Hash: fmt.Sprintf("%016x", h.Hash)}
}

// describe adds the last status of a member, or the current status of this node. It returns the IDs
// of the members that this one cannot reach.
func (n *Node) describe(r *replica.Replica, m *MemberView, last uint64, since time.Time) (unreachable []string) {
	var s memberStatus
	heard := m.ID == n.directory.ID
	if heard {
		s = memberStatus{StatusResult: n.status(r), at: time.Now()}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.ID != n.directory.ID {
		s, heard = n.statuses[m.ID]
	}
	if !heard {
		m.LastContactMs, m.Lag = -1, last
		return nil
	}
	recent := !s.at.Before(since)
	m.LastContactMs, m.Up = time.Since(s.at).Milliseconds(), recent && !s.Draining
	m.AppliedIndex, m.Lag = s.AppliedIndex, last-min(last, s.AppliedIndex)
	caughtUp := m.Lag <= promoteLag || n.progress.keepsUp(s.at, s.AppliedIndex)                            // a busy log grows by more while a status travels or waits
	isFollowing := s.LeaderId != "" && r.Leader() != "" && (s.LeaderId == r.Leader() || s.Term < r.Term()) // the status can be older than an election
	m.Ready = m.Up && m.Voter && isFollowing && caughtUp && !s.Lags && !s.WritesStalled
	m.DiskSlow, m.Damaged, m.WritesStalled = s.DiskSlow && recent, s.Damaged, s.WritesStalled && recent
	m.WritesStalled = m.WritesStalled && s.LeaderId == r.Leader() // or else an election has ended it
	seen := s.at
	if !recent {
		seen = time.Now()
	}
	m.LagSeconds = n.progress.behind(seen, s.AppliedIndex).Round(time.Millisecond).Seconds()
	m.DiskFree, m.DiskLow, m.Draining = s.DiskFree, s.DiskLow, s.Draining && recent // an old status says nothing
	m.ClockDifferenceMs, m.PlainHTTP = s.clockMS, s.PlainHttp
	m.Started, m.DiskWriteP99Ms = new(time.Unix((s.WallMs-s.UptimeMs)/1000, 0).UTC()), float64(s.DiskWriteP99Us)/1000
	return s.Unreachable
}

// lastIndex returns the highest log index that this node knows of.
func (n *Node) lastIndex(r *replica.Replica) uint64 {
	last := r.LastIndex()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range n.statuses {
		last = max(last, s.LastIndex)
	}
	return last
}

// WaitTime returns how long a receive without its own wait time waits, from the state of this node.
func (n *Node) WaitTime(queue string) time.Duration {
	if f := n.FSM(); f != nil {
		return f.WaitTime(queue)
	}
	return 0
}

// History returns the samples that this node has taken of all queues.
func (n *Node) History() *history.History {
	if f := n.FSM(); f != nil {
		return f.History()
	}
	return &history.History{}
}

// Now returns the time for expiry checks, for example of tokens. One wrong clock in the cluster
// does not change it.
func (n *Node) Now() time.Time {
	if r := n.replica.Load(); r != nil {
		return r.Now()
	}
	return n.config.Wall()
}
