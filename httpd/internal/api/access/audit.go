package access

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm/audit"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// AuditList is the response to GET /v1/audit.
type AuditList struct {
	Records []AuditView `json:"records"`
}

// AuditView is the JSON of a record of the audit trail.
type AuditView struct {
	ID        string         `json:"id"`
	Time      wire.Timestamp `json:"time"`
	By        string         `json:"by"`                   // empty: the cluster itself, or the local secret of a node
	APIKey    string         `json:"api_key_id,omitempty"` // missing: a user
	Action    string         `json:"action"`
	Target    string         `json:"target"`
	TargetKey string         `json:"target_api_key_id,omitempty"`
	Changes   []string       `json:"changes,omitempty"`
	Jobs      []string       `json:"message_ids,omitempty"`
	Messages  uint64         `json:"messages,omitzero"` // that were deleted or returned
	Error     string         `json:"error,omitempty"`   // missing: the request was allowed
	Count     uint32         `json:"count"`             // equal requests within a minute
	From      string         `json:"from,omitempty"`
	RequestID string         `json:"request_id,omitempty"`
}

func viewOfAudit(r *fsmpb.AuditRecord) AuditView {
	v := AuditView{
		ID: api.FormatID(r.GetId()), Time: wire.TimestampOf(r.GetTimeMs()), By: r.GetBy(), Action: r.GetAction(), Target: r.GetTarget(),
		Messages: r.GetMessages(), Error: r.GetError(), Count: r.GetCount(), From: r.GetAddress(), RequestID: r.GetRequestId(),
		Changes: r.GetChanges(),
	}
	for _, number := range r.GetJobs() {
		v.Jobs = append(v.Jobs, jobid.Format(number))
	}
	if r.GetApiKey() != 0 {
		v.APIKey = api.FormatID(r.GetApiKey())
	}
	if r.GetTargetKey() != 0 {
		v.TargetKey = api.FormatID(r.GetTargetKey())
	}
	return v
}

// ListAudit lists the audit trail from oldest to newest.
func (h *Handlers) ListAudit(ctx context.Context, r *api.Request) (any, error) {
	p, at, read, err := h.Lists.Begin(r, "by", "queue", "action", "user", "api_key_id")
	if err != nil {
		return nil, err
	}
	if _, ok := api.ParseID(at.After); !ok && at.After != "" {
		return nil, apierror.Invalid("after", "be the id that ended the page before, a whole number")
	}
	filter := audit.Filter{Action: p.Get("action"), User: p.Get("user")}
	if text := p.Get("api_key_id"); text != "" {
		var ok bool
		if filter.Key, ok = api.ParseID(text); !ok || filter.Key == 0 {
			return nil, apierror.Invalid("api_key_id", "be the id of an API key, a whole number")
		}
	}
	records, next, err := api.Collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.AuditRecord, bool, error) {
		id, _ := api.ParseID(after)
		return readMatching(ctx, read, &fsmpb.ListAudit{After: id, Limit: limit, By: p.Get("by"), Queue: p.Get("queue")}, filter)
	}, func(r *fsmpb.AuditRecord) string { return api.FormatID(r.GetId()) })
	if err != nil {
		return nil, err
	}
	out := AuditList{Records: make([]AuditView, 0, len(records))}
	for _, record := range records {
		out.Records = append(out.Records, viewOfAudit(record))
	}
	return api.PageOf(r, p, out, next), nil
}

// readMatching repeats a query until it has its limit of records that also match a filter. It reports whether more can follow.
func readMatching(ctx context.Context, read api.Reader, list *fsmpb.ListAudit, filter audit.Filter) (found []*fsmpb.AuditRecord, more bool, err error) {
	limit := int(list.Limit)
	if filter != (audit.Filter{}) {
		list.Limit = api.MaxPage
	}
	for {
		result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListAudit{ListAudit: list}})
		if err != nil {
			return nil, false, err
		}
		for _, r := range result.GetAudit().GetRecords() {
			list.After = r.Id
			if !filter.Matches(r) {
				continue
			}
			if len(found) == limit {
				return found, true, nil
			}
			found = append(found, r)
		}
		if more = result.GetAudit().GetMore(); !more || len(found) == limit {
			return found, more, nil
		}
	}
}
