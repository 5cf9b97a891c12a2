package httpd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// viewCluster returns what this node knows about the cluster. It works without a leader. With
// consistency=linearizable, the leader confirms the caller and the node asks all members.
func (s *Server) viewCluster(ctx context.Context, r *request) (any, error) {
	p, err := r.parameters("consistency")
	if err != nil {
		return nil, err
	}
	switch p.Get("consistency") {
	case linearizable:
		if err := r.caller.Verify(ctx, nil); err != nil {
			return nil, err
		}
		return s.node.ClusterNow(ctx), nil
	case "":
		s.node.HasLevel(fsm.MaxLevel) // asks the leader, because the level in the view of a follower can be outdated
	case stale:
	default:
		return nil, apierror.Invalid("consistency", "be %s, which asks all nodes anew, or %s (the default)", linearizable, stale)
	}
	return s.node.Cluster(), nil
}

// operateTime limits requests that change the members or the leader. They may have to wait for an
// election.
const operateTime = 20 * time.Second

// authorizeFor records that an admin acts on a node. Names that no node can have stay out of the trail.
func (r *request) authorizeFor(ctx context.Context, action, node string) error {
	possible := node == "" || cluster.IsNodeName(node)
	if !possible {
		node = ""
	}
	if err := r.caller.Authorize(ctx, adminRight, action, node); err != nil {
		return err
	}
	if !possible {
		return &fsm.Error{Code: cluster.CodeMemberNotFound}
	}
	return nil
}

func (s *Server) removeMember(ctx context.Context, r *request) (any, error) {
	name := r.param("name")
	if err := r.authorizeFor(ctx, "remove_member", name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, operateTime)
	defer cancel()
	return nil, s.node.RemoveMember(ctx, name)
}

// newLeader is the JSON of POST /v1/cluster/leader. The body can also be empty.
type newLeader struct {
	Name string `json:"name"` // empty: the most up-to-date voter
}

// currentLeader is the response to POST /v1/cluster/leader.
type currentLeader struct {
	Leader string `json:"leader"`
}

func (s *Server) transferLeadership(ctx context.Context, r *request) (any, error) {
	var in newLeader
	if err := decode.Optional(r.body, &in); err != nil {
		return nil, err
	}
	if err := r.authorizeFor(ctx, "transfer_leadership", in.Name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, operateTime)
	defer cancel()
	leader, err := s.node.TransferLeadership(ctx, in.Name)
	return currentLeader{leader}, err
}

// resumedCluster is the response to POST /v1/cluster/resume.
type resumedCluster struct {
	WasPaused bool `json:"was_paused"`
}

// resumeCluster ends the pause with which a restored cluster has begun.
func (s *Server) resumeCluster(ctx context.Context, r *request) (any, error) {
	if err := decode.Optional(r.body, &struct{}{}); err != nil {
		return nil, err
	}
	result, err := r.caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PauseCluster{PauseCluster: &fsmpb.PauseCluster{}}})
	return resumedCluster{result.GetWasPaused()}, err
}

// newJoinToken is the JSON of POST /v1/cluster/join-tokens. The body can also be empty.
type newJoinToken struct {
	Seconds decode.Integer `json:"expires_in_seconds"` // 0: never
}

const joinTokenSeconds = 3600 // default of expires_in_seconds

// createdJoinToken is the only response that contains the token itself.
type createdJoinToken struct {
	ID      string          `json:"id"`
	Token   string          `json:"token"`
	Created *wire.Timestamp `json:"created"`
	Expires *wire.Timestamp `json:"expires"` // null: never
}

func (s *Server) createJoinToken(ctx context.Context, r *request) (any, error) {
	var in newJoinToken
	if err := decode.Optional(r.body, &in); err != nil {
		return nil, err
	}
	seconds, err := in.Seconds.Between("expires_in_seconds", 0, fsm.MaxJoinKeySeconds, joinTokenSeconds)
	if err != nil {
		return nil, err
	}
	return putJoinToken(ctx, r, func(key *fsmpb.JoinKey) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: key, ExpiresInS: uint32(seconds)}}}
	})
}

// rotateKeys revokes the tokens of all users and nodes. New nodes need the join token in the response.
func (s *Server) rotateKeys(ctx context.Context, r *request) (any, error) {
	if err := decode.Optional(r.body, &struct{}{}); err != nil {
		return nil, err
	}
	return putJoinToken(ctx, r, func(key *fsmpb.JoinKey) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_RotateKeys{RotateKeys: &fsmpb.RotateKeys{SigningKey: cluster.NewSigningKey(), JoinKey: key}}}
	})
}

// putJoinToken proposes a command with the key of a new join token.
func putJoinToken(ctx context.Context, r *request, command func(*fsmpb.JoinKey) *fsmpb.Command) (any, error) {
	token, key, err := cluster.NewJoinToken()
	if err != nil {
		return nil, fmt.Errorf("join token: %w", err)
	}
	result, err := r.caller.Propose(ctx, command(key))
	if err != nil {
		return nil, err
	}
	k := result.GetJoinKey()
	return createdJoinToken{ID: k.GetId(), Token: token, Created: wire.TimestampOrNull(k.GetCreatedMs()), Expires: wire.TimestampOrNull(k.GetExpiresMs())}, nil
}

// joinTokenList is the response to GET /v1/cluster/join-tokens.
type joinTokenList struct {
	JoinTokens []joinTokenView `json:"join_tokens"`
}

// joinTokenView is the JSON of a join token without its text.
type joinTokenView struct {
	ID      string          `json:"id"`
	Created *wire.Timestamp `json:"created"` // null: created with the cluster
	Expires *wire.Timestamp `json:"expires"` // null: never
}

// listJoinTokens lists the tokens by ID. There are so few that one query returns them all.
func (s *Server) listJoinTokens(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r)
	if err != nil {
		return nil, err
	}
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListJoinKeys{ListJoinKeys: &fsmpb.ListJoinKeys{}}})
	if err != nil {
		return nil, err
	}
	keys := slices.SortedFunc(slices.Values(result.GetJoinKeys().GetJoinKeys()), func(a, b *fsmpb.JoinKey) int { return cmp.Compare(a.GetId(), b.GetId()) })
	out := joinTokenList{JoinTokens: []joinTokenView{}}
	for _, k := range keys {
		if k.GetId() <= at.after {
			continue
		}
		if at.limit > 0 && len(out.JoinTokens) == at.limit {
			return pageOf(r, p, out, out.JoinTokens[at.limit-1].ID), nil
		}
		out.JoinTokens = append(out.JoinTokens, joinTokenView{ID: k.GetId(), Created: wire.TimestampOrNull(k.GetCreatedMs()), Expires: wire.TimestampOrNull(k.GetExpiresMs())})
	}
	return pageOf(r, p, out, ""), nil
}

// maxJoinTokenIDBytes limits IDs in requests. No join token has a longer one.
const maxJoinTokenIDBytes = 64

// revokeJoinToken revokes a join token. Nodes that joined with it stay in the cluster.
func (s *Server) revokeJoinToken(ctx context.Context, r *request) (any, error) {
	id := r.param("id")
	if len(id) > maxJoinTokenIDBytes || !decode.IsWord(id, "") { // it would be in the audit trail
		return nil, &fsm.Error{Code: fsm.CodeJoinTokenNotFound}
	}
	_, err := r.caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_RemoveJoinKey{RemoveJoinKey: &fsmpb.RemoveJoinKey{Id: id}},
	})
	return nil, err
}

// liveness is the response to GET /livez.
type liveness struct {
	Status string `json:"status"`
}

// readiness is the response to GET /readyz.
type readiness struct {
	Status  string   `json:"status"`
	Reasons []string `json:"reasons"`
}

func (r readiness) ready() bool { return len(r.Reasons) == 0 }

// livez only reports that the process responds. A node that waits for others must not be restarted.
func (s *Server) livez(context.Context, *request) (any, error) { return liveness{"alive"}, nil }

// readyz reports whether this node should get requests, and the reasons if not.
func (s *Server) readyz(context.Context, *request) (any, error) {
	r := readiness{Status: "ready", Reasons: s.node.Ready()}
	if !r.ready() {
		r.Status = "not ready"
	}
	return r, nil
}
