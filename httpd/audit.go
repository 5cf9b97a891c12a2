package httpd

import (
	"context"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// auditList is the response to GET /v1/audit.
type auditList struct {
	Records []auditView `json:"records"`
}

// auditView is the JSON of a record of the audit trail.
type auditView struct {
	ID        string         `json:"id"`
	Time      wire.Timestamp `json:"time"`
	By        string         `json:"by"`                   // empty: the cluster itself, or the local secret of a node
	APIKey    string         `json:"api_key_id,omitempty"` // missing: a user
	Action    string         `json:"action"`
	Target    string         `json:"target"`
	Changes   []string       `json:"changes,omitempty"`
	Jobs      []string       `json:"message_ids,omitempty"`
	Messages  uint64         `json:"messages,omitzero"` // that were deleted or returned
	Error     string         `json:"error,omitempty"`   // missing: the request was allowed
	Count     uint32         `json:"count"`             // equal requests within a minute
	From      string         `json:"from,omitempty"`
	RequestID string         `json:"request_id,omitempty"`
}

func viewOfAudit(r *fsmpb.AuditRecord) auditView {
	v := auditView{
		ID: idOf(r.GetId()), Time: wire.TimestampOf(r.GetTimeMs()), By: r.GetBy(), Action: r.GetAction(), Target: r.GetTarget(),
		Messages: r.GetMessages(), Error: r.GetError(), Count: r.GetCount(), From: r.GetAddress(), RequestID: r.GetRequestId(),
		Changes: r.GetChanges(),
	}
	for _, number := range r.GetJobs() {
		v.Jobs = append(v.Jobs, fsm.MessageID(number))
	}
	if r.GetApiKey() != 0 {
		v.APIKey = idOf(r.GetApiKey())
	}
	return v
}

// listAudit lists the audit trail from oldest to newest.
func (s *Server) listAudit(ctx context.Context, r *request) (any, error) {
	p, at, read, err := s.list(r, "by", "queue")
	if err != nil {
		return nil, err
	}
	if _, ok := parseID(at.after); !ok && at.after != "" {
		return nil, apierror.Invalid("after", "be the id that ended the page before, a whole number")
	}
	records, next, err := collect(ctx, at, func(ctx context.Context, after string, limit uint32) ([]*fsmpb.AuditRecord, bool, error) {
		id, _ := parseID(after)
		result, err := read(ctx, &fsmpb.Query{
			Op: &fsmpb.Query_ListAudit{ListAudit: &fsmpb.ListAudit{After: id, Limit: limit, By: p.Get("by"), Queue: p.Get("queue")}},
		})
		return result.GetAudit().GetRecords(), result.GetAudit().GetMore(), err
	}, func(r *fsmpb.AuditRecord) string { return idOf(r.GetId()) })
	if err != nil {
		return nil, err
	}
	out := auditList{Records: make([]auditView, 0, len(records))}
	for _, record := range records {
		out.Records = append(out.Records, viewOfAudit(record))
	}
	return pageOf(r, p, out, next), nil
}
