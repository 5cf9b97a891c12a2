package auth

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Authorize returns an error if the caller lacks a right, and records the action in the audit trail.
// Use it for requests that are not commands, such as the removal of a node.
func (c *Caller) Authorize(ctx context.Context, right *fsmpb.Right, action, target string) error {
	_, err := c.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_Authorize{Authorize: &fsmpb.Authorize{Right: right, Action: action, Target: target}}})
	return err
}

// AuthorizeWithoutLeader is Authorize for requests that must also work without a leader. Then the
// state of this node decides, and only the log of this node has the record.
func (c *Caller) AuthorizeWithoutLeader(ctx context.Context, right *fsmpb.Right, action, target string) error {
	found, err := c.ReadStale(ctx, lookup(nil, right))
	if err != nil {
		return err
	}
	short, cancel := context.WithTimeout(ctx, shortLookupTimeout)
	defer cancel()
	err = c.Authorize(short, right, action, target)
	if err == nil || errcode.Has(err, errcode.Forbidden) || errcode.Has(err, errcode.Unauthenticated) {
		return err
	}
	origin := c.origin()
	c.auth.logger.Warn("the audit trail may lack this record, because the cluster did not respond", "by", found.GetCaller().GetName(),
		"action", action, "target", target, "from", origin.Address, "request_id", origin.RequestId, "error", err)
	return nil
}

// origin returns where the request of the caller came from.
func (c *Caller) origin() *fsmpb.Origin {
	if c.Request == nil {
		return &fsmpb.Origin{}
	}
	return &fsmpb.Origin{Address: exactAddress(c.Request, c.auth.trustedProxies).String(), RequestId: c.RequestID}
}

// logAudit logs a new record of the audit trail. nil means that there is none.
func (a *Authenticator) logAudit(r *fsmpb.AuditRecord) {
	if r == nil || r.Count > 1 { // a repeat, which the trail only counts
		return
	}
	args := []any{"id", r.Id, "by", r.By, "action", r.Action, "target", r.Target}
	if r.Messages > 0 {
		args = append(args, "messages", r.Messages)
	}
	if r.Error != "" {
		args = append(args, "error", r.Error)
	}
	a.logger.Info("audit", append(args, "from", r.Address, "request_id", r.RequestId)...)
}
