package cluster

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// ViewCluster returns what this node knows about the cluster. It works without a leader. With
// consistency=linearizable, the leader confirms the caller and the node asks all members.
func (h *Handlers) ViewCluster(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("consistency")
	if err != nil {
		return nil, err
	}
	switch p.Get("consistency") {
	case api.Linearizable:
		if err := r.Caller.Verify(ctx, nil); err != nil {
			return nil, err
		}
		return h.Node.ClusterNow(ctx), nil
	case "":
		h.Node.HasLevel(fsm.MaxLevel) // asks the leader, because the level in the view of a follower can be outdated
	case api.Stale:
	default:
		return nil, apierror.Invalid("consistency", "be %s, which asks all nodes anew, or %s (the default)", api.Linearizable, api.Stale)
	}
	return h.Node.Cluster(), nil
}

// operateTime limits requests that change the members or the leader. They may have to wait for an
// election.
const operateTime = 20 * time.Second

// authorizeFor records that an admin acts on a node. Names that no node can have stay out of the trail.
func authorizeFor(ctx context.Context, r *api.Request, action, node string) error {
	possible := node == "" || cluster.IsNodeName(node)
	if !possible {
		node = ""
	}
	if err := r.Caller.Authorize(ctx, api.AdminRight, action, node); err != nil {
		return err
	}
	if !possible {
		return &errcode.Error{Code: cluster.CodeMemberNotFound}
	}
	return nil
}

// RemoveMember answers DELETE /v1/cluster/members/{name}.
func (h *Handlers) RemoveMember(ctx context.Context, r *api.Request) (any, error) {
	name := r.Param("name")
	if err := authorizeFor(ctx, r, "remove_member", name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, operateTime)
	defer cancel()
	return nil, h.Node.RemoveMember(ctx, name)
}

// NewLeader is the JSON of POST /v1/cluster/leader. The body can also be empty.
type NewLeader struct {
	Name string `json:"name"` // empty: the most up-to-date voter
}

// CurrentLeader is the response to POST /v1/cluster/leader.
type CurrentLeader struct {
	Leader string `json:"leader"`
}

// TransferLeadership answers POST /v1/cluster/leader.
func (h *Handlers) TransferLeadership(ctx context.Context, r *api.Request) (any, error) {
	var in NewLeader
	if err := decode.Optional(r.Body, &in); err != nil {
		return nil, err
	}
	if err := authorizeFor(ctx, r, "transfer_leadership", in.Name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Ctx, operateTime)
	defer cancel()
	leader, err := h.Node.TransferLeadership(ctx, in.Name)
	return CurrentLeader{leader}, err
}

// ResumedCluster is the response to POST /v1/cluster/resume.
type ResumedCluster struct {
	WasPaused bool `json:"was_paused"`
}

// ResumeCluster ends the pause with which a restored cluster has begun.
func (h *Handlers) ResumeCluster(ctx context.Context, r *api.Request) (any, error) {
	if err := decode.Optional(r.Body, &struct{}{}); err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PauseCluster{PauseCluster: &fsmpb.PauseCluster{}}})
	return ResumedCluster{result.GetWasPaused()}, err
}
