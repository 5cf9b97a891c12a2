package admin

import (
	"context"
	"iter"
	"net/url"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// AuditRecord says who changed the cluster, or tried to.
type AuditRecord struct {
	ID          string    `json:"id"`
	Time        time.Time `json:"time"`                        // Time is when the first request came.
	By          string    `json:"by"`                          // name of the user or API key; empty: the cluster itself, or the local secret of a node
	APIKeyID    string    `json:"api_key_id,omitempty"`        // empty: a user
	Action      string    `json:"action"`                      // such as purge
	Target      string    `json:"target"`                      // such as the name of a queue
	TargetKeyID string    `json:"target_api_key_id,omitempty"` // TargetKeyID names the API key that was created, changed or revoked.
	Changes     []string  `json:"changes,omitempty"`           // such as "max_length=100" or "revoked=admin"
	MessageIDs  []string  `json:"message_ids,omitempty"`       // the first 100 that were changed by their IDs
	Messages    int64     `json:"messages,omitzero"`           // that were deleted or returned
	Error       string    `json:"error,omitempty"`             // code of the rejection; empty: the request was allowed
	Count       int       `json:"count"`                       // equal requests within a minute
	From        string    `json:"from,omitempty"`              // address of the client
	RequestID   string    `json:"request_id,omitempty"`
}

// AuditFilter selects records of the audit trail. Empty fields are no conditions.
type AuditFilter struct {
	After string // only records after the one with this ID
	By    string // name of a user or API key
	Queue string // only records about this queue

	User     string // only what this user has done, and what has changed this user
	APIKeyID string // the same for an API key
	Action   string // such as set_rights
}

// Audit returns the audit trail from oldest to newest (admins only). It ends after an error.
func (c *Client) Audit(ctx context.Context, f AuditFilter) iter.Seq2[AuditRecord, error] {
	query := url.Values{}
	for name, value := range map[string]string{
		"after": f.After, "by": f.By, "queue": f.Queue, "user": f.User, "api_key_id": f.APIKeyID, "action": f.Action,
	} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return apicall.Pages(ctx, c.sender, "/audit", query, func(p *struct {
		Records []AuditRecord `json:"records"`
	}) []AuditRecord {
		return p.Records
	}, func(r AuditRecord) string { return r.ID })
}
