package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// changeTime is how long a node may take to change members or the leadership.
const changeTime = 20 * time.Second

// Cluster is one node's view of the cluster.
type Cluster struct {
	ClusterID           string   `json:"cluster_id"`
	Node                string   `json:"node"`                   // the node that responds
	Leader              string   `json:"leader"`                 // its name; empty if unknown
	Term                uint64   `json:"term"`                   // of the leader
	LeaderLastContactMs int64    `json:"leader_last_contact_ms"` // time since the last contact of the node with the leader
	Summary             string   `json:"summary"`                // the health of the cluster in one or two sentences
	Level               uint32   `json:"level"`                  // rises after an upgrade, when new features start
	Members             []Member `json:"members"`

	// ForeignPeers are the addresses in --peers of the responding node at which another cluster responds.
	ForeignPeers []string `json:"foreign_peers,omitempty"`
	// TimeAheadMs is how far the time of the cluster is ahead of the clocks of its nodes. It is 0 below a minute.
	TimeAheadMs int64 `json:"time_ahead_ms,omitzero"`

	// Paused is true between "fastqueue restore" and ResumeCluster. The cluster then delivers no messages.
	Paused bool `json:"paused,omitzero"`

	// StateHashes are the hashes of the node's state, at the latest multiples of 1,000 log entries
	// and now.
	StateHashes []StateHash `json:"state_hashes"`
}

// StateHash is the hash of the results of all log entries before an index. Nodes with different
// hashes for an index have different states.
type StateHash struct {
	Index uint64 `json:"index"`
	Hash  string `json:"hash"`
}

// Member is one node of the cluster, as another node sees it.
type Member struct {
	Name              string  `json:"name"`
	ID                string  `json:"id"` // new for each data directory
	Voter             bool    `json:"voter"`
	Standby           bool    `json:"standby,omitzero"` // it never votes and serves no clients
	Leader            bool    `json:"leader"`
	HTTP              string  `json:"http"`    // URL of its API
	Cluster           string  `json:"cluster"` // address of its cluster port
	Lag               uint64  `json:"lag"`     // log entries that it has not applied yet
	Version           string  `json:"version"`
	LastContactMs     int64   `json:"last_contact_ms"` // time since the last contact; -1: never
	Up                bool    `json:"up"`              // it responds and is not stopping
	Ready             bool    `json:"ready"`           // it is up, votes, has caught up and reaches the other ready voters
	LagSeconds        float64 `json:"lag_seconds"`     // age of the first entry that it has not applied yet
	AppliedIndex      uint64  `json:"applied_index"`
	DiskFree          uint64  `json:"disk_free"` // bytes
	DiskLow           bool    `json:"disk_low"`  // less than --disk-reserve is free
	ClockDifferenceMs int64   `json:"clock_difference_ms"`
	Draining          bool    `json:"draining"`   // about to stop
	PlainHTTP         bool    `json:"plain_http"` // it serves other machines without HTTPS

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

// Cluster returns the cluster as one node sees it. It needs no leader, but the data may be old.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	var v Cluster
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/cluster", Out: &v, Repeatable: true,
	})
	return v, err
}

// ClusterNow returns the cluster with fresh data from all members. It needs a leader.
func (c *Client) ClusterNow(ctx context.Context) (Cluster, error) {
	var v Cluster
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/cluster?consistency=linearizable", Out: &v, Repeatable: true,
	})
	return v, err
}

// RemoveMember removes a node from the cluster. It fails with status 409 if the cluster would lose
// its quorum.
func (c *Client) RemoveMember(ctx context.Context, name string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodDelete, Path: "/cluster/members/" + url.PathEscape(name), Wait: changeTime,
	})
}

// TransferLeadership transfers the leadership to a member, or to the most up-to-date voter if the
// name is empty. It returns the leader.
func (c *Client) TransferLeadership(ctx context.Context, name string) (leader string, err error) {
	in := struct {
		Name string `json:"name,omitempty"`
	}{name}
	var out struct {
		Leader string `json:"leader"`
	}
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/cluster/leader", In: in, Out: &out, Wait: changeTime, Repeatable: name != "",
	})
	return out.Leader, err
}

// ResumeCluster ends the pause that "fastqueue restore" has begun, and reports whether there was one. Queues and schedules
// that are paused themselves stay so.
func (c *Client) ResumeCluster(ctx context.Context) (wasPaused bool, err error) {
	var out struct {
		WasPaused bool `json:"was_paused"`
	}
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/cluster/resume", Out: &out, Repeatable: true,
	})
	return out.WasPaused, err
}

// JoinToken is a secret with which nodes join the cluster. Several can be valid at the same time.
type JoinToken struct {
	ID      string     `json:"id"`
	Token   string     `json:"token,omitempty"` // only for a new token
	Created *time.Time `json:"created"`         // nil: when the cluster was created
	Expires *time.Time `json:"expires"`         // nil: never
}

// CreateJoinToken creates another join token. If expiresIn is 0, the token does not expire.
func (c *Client) CreateJoinToken(ctx context.Context, expiresIn time.Duration) (JoinToken, error) {
	in := struct {
		Seconds int64 `json:"expires_in_seconds"`
	}{int64(expiresIn.Seconds())}
	var t JoinToken
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodPost, Path: "/cluster/join-tokens", In: in, Out: &t,
	})
	return t, err
}

// RotateKeys ends all logins and revokes all join tokens. API keys stay valid. It returns a new join token that does not expire.
func (c *Client) RotateKeys(ctx context.Context) (JoinToken, error) {
	var t JoinToken
	err := c.sender.Do(ctx, apicall.Request{Method: http.MethodPost, Path: "/cluster/rotate-keys", Out: &t})
	return t, err
}

// JoinTokens lists the valid join tokens, without the secrets.
func (c *Client) JoinTokens(ctx context.Context) ([]JoinToken, error) {
	var list struct {
		JoinTokens []JoinToken `json:"join_tokens"`
	}
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/cluster/join-tokens", Out: &list, Repeatable: true,
	})
	return list.JoinTokens, err
}

// RevokeJoinToken revokes a join token. Nodes that have joined with it stay members.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) error {
	return c.sender.Do(ctx, apicall.Request{
		Method: http.MethodDelete, Path: "/cluster/join-tokens/" + url.PathEscape(id),
	})
}
