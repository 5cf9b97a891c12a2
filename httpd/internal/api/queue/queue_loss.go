package queue

import (
	"cmp"
	"context"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// countLosses asks what a retention would delete, or a purge if retentionS is 0.
func (h *Handlers) countLosses(ctx context.Context, r *api.Request, retentionS uint32) (*fsmpb.Losses, error) {
	count := &fsmpb.CountLosses{Queue: r.Queue, RetentionS: retentionS, NowMs: h.Node.Now().UnixMilli()}
	result, err := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CountLosses{CountLosses: count}})
	if errcode.Has(err, errcode.Forbidden) { // the command fails too, and only a command enters the audit trail
		return &fsmpb.Losses{CheckedMs: 1}, nil
	}
	return result.GetLosses(), err
}

// checkUpdate refuses an update that would delete more waiting messages than its caller allows.
func (h *Handlers) checkUpdate(ctx context.Context, r *api.Request, u *fsmpb.UpdateQueue, allowed int64) error {
	var count uint64
	if u.GetRetentionS() > 0 {
		losses, err := h.countLosses(ctx, r, u.GetRetentionS())
		if err != nil {
			return err
		}
		count = losses.GetCount()
	}
	if u.OnDead != nil && *u.OnDead == "" {
		result, err := r.Caller.Read(ctx, &fsmpb.Query{Op: &fsmpb.Query_GetQueue{GetQueue: &fsmpb.GetQueue{Name: r.Queue}}})
		if err != nil && !errcode.Has(err, errcode.Forbidden) {
			return err
		}
		count += result.GetQueue().GetPendingNotices()
	}
	if count > uint64(allowed) {
		return &errcode.Error{Code: errcode.DeletesMessages, Count: count, Names: []string{r.Queue}}
	}
	return nil
}

// checkPurge refuses to delete compensations and once keys, unless the parameter force is true.
// It returns checked_ms for the command.
func (h *Handlers) checkPurge(ctx context.Context, r *api.Request, forcesByDefault bool) (int64, error) {
	p, err := r.Parameters("force")
	if err = cmp.Or(err, api.CheckQueueInPath(r)); err != nil {
		return 0, err
	}
	switch force := p.Get("force"); {
	case force == "true", force == "" && forcesByDefault:
		return 0, nil
	case force != "false" && force != "":
		return 0, apierror.Invalid("force", "be true or false")
	}
	losses, err := h.countLosses(ctx, r, 0)
	return losses.GetCheckedMs(), err
}
