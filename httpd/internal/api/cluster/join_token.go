package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// NewJoinToken is the JSON of POST /v1/cluster/join-tokens. The body can also be empty.
type NewJoinToken struct {
	Seconds decode.Integer `json:"expires_in_seconds"` // 0: never
}

const joinTokenSeconds = 3600 // default of expires_in_seconds

// CreatedJoinToken is the only response that contains the token itself.
type CreatedJoinToken struct {
	ID      string          `json:"id"`
	Token   string          `json:"token"`
	Created *wire.Timestamp `json:"created"`
	Expires *wire.Timestamp `json:"expires"` // null: never
}

// CreateJoinToken answers POST /v1/cluster/join-tokens.
func (h *Handlers) CreateJoinToken(ctx context.Context, r *api.Request) (any, error) {
	var in NewJoinToken
	if err := decode.Optional(r.Body, &in); err != nil {
		return nil, err
	}
	seconds, err := in.Seconds.Between("expires_in_seconds", 0, limits.MaxJoinKeySeconds, joinTokenSeconds)
	if err != nil {
		return nil, err
	}
	return putJoinToken(ctx, r, func(key *fsmpb.JoinKey) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: key, ExpiresInS: uint32(seconds)}}}
	})
}

// RotateKeys revokes the tokens of all users and nodes. New nodes need the join token in the response.
func (h *Handlers) RotateKeys(ctx context.Context, r *api.Request) (any, error) {
	if err := decode.Optional(r.Body, &struct{}{}); err != nil {
		return nil, err
	}
	return putJoinToken(ctx, r, func(key *fsmpb.JoinKey) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_RotateKeys{RotateKeys: &fsmpb.RotateKeys{SigningKey: cluster.NewSigningKey(), JoinKey: key}}}
	})
}

// putJoinToken proposes a command with the key of a new join token.
func putJoinToken(ctx context.Context, r *api.Request, command func(*fsmpb.JoinKey) *fsmpb.Command) (any, error) {
	token, key, err := cluster.NewJoinToken()
	if err != nil {
		return nil, fmt.Errorf("join token: %w", err)
	}
	result, err := r.Caller.Propose(ctx, command(key))
	if err != nil {
		return nil, err
	}
	k := result.GetJoinKey()
	return CreatedJoinToken{ID: k.GetId(), Token: token, Created: wire.TimestampOrNull(k.GetCreatedMs()), Expires: wire.TimestampOrNull(k.GetExpiresMs())}, nil
}

// JoinTokenList is the response to GET /v1/cluster/join-tokens.
type JoinTokenList struct {
	JoinTokens []JoinTokenView `json:"join_tokens"`
}

// JoinTokenView is the JSON of a join token without its text.
type JoinTokenView struct {
	ID      string          `json:"id"`
	Created *wire.Timestamp `json:"created"` // null: created with the cluster
	Expires *wire.Timestamp `json:"expires"` // null: never
}

// ListJoinTokens lists the tokens by ID. There are so few that one query returns them all.
func (h *Handlers) ListJoinTokens(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r)
	if err != nil {
		return nil, err
	}
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListJoinKeys{ListJoinKeys: &fsmpb.ListJoinKeys{}}})
	if err != nil {
		return nil, err
	}
	keys := slices.SortedFunc(slices.Values(result.GetJoinKeys().GetJoinKeys()), func(a, b *fsmpb.JoinKey) int { return cmp.Compare(a.GetId(), b.GetId()) })
	out := JoinTokenList{JoinTokens: []JoinTokenView{}}
	for _, k := range keys {
		if k.GetId() <= at.After {
			continue
		}
		if at.Limit > 0 && len(out.JoinTokens) == at.Limit {
			return api.PageOf(r, p, out, out.JoinTokens[at.Limit-1].ID), nil
		}
		out.JoinTokens = append(out.JoinTokens, JoinTokenView{ID: k.GetId(), Created: wire.TimestampOrNull(k.GetCreatedMs()), Expires: wire.TimestampOrNull(k.GetExpiresMs())})
	}
	return api.PageOf(r, p, out, ""), nil
}

// maxJoinTokenIDBytes limits IDs in requests. No join token has a longer one.
const maxJoinTokenIDBytes = 64

// RevokeJoinToken revokes a join token. Nodes that joined with it stay in the cluster.
func (h *Handlers) RevokeJoinToken(ctx context.Context, r *api.Request) (any, error) {
	id := r.Param("id")
	if len(id) > maxJoinTokenIDBytes || !decode.IsWord(id, "") { // it would be in the audit trail
		return nil, &errcode.Error{Code: errcode.JoinTokenNotFound}
	}
	_, err := r.Caller.Propose(ctx, &fsmpb.Command{
		Op: &fsmpb.Command_RemoveJoinKey{RemoveJoinKey: &fsmpb.RemoveJoinKey{Id: id}},
	})
	return nil, err
}
