package queue

import (
	"context"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// These quotas limit what the queues of a prefix store. Package quota is unrelated: it shares the
// memory and the connections of one node.

// QuotaView is the JSON of a quota with its usage.
type QuotaView struct {
	Prefix        string `json:"prefix"`
	MaxBytes      int64  `json:"max_bytes"`
	MaxObjects    int64  `json:"max_objects"`
	Full          bool   `json:"full"`
	Bytes         int64  `json:"bytes"`
	OpenBytes     int64  `json:"open_bytes"`
	FinishedBytes int64  `json:"finished_bytes"`
	Objects       int64  `json:"objects"`
	Trimming      bool   `json:"trimming,omitzero"`
	Version       string `json:"version,omitempty"` // only in a list
}

func viewOfQuota(q *fsmpb.QuotaInfo) QuotaView {
	open, finished := q.GetOpenBytes(), q.GetFinishedBytes()
	return QuotaView{
		Prefix: q.GetPrefix(), MaxBytes: q.GetMaxBytes(), MaxObjects: q.GetMaxObjects(), Full: q.GetFull(),
		Bytes: open + finished, OpenBytes: open, FinishedBytes: finished, Objects: q.GetObjects(),
		Trimming: q.GetTrimming(), Version: q.GetSettingsVersion(),
	}
}

// QuotaList is the response to GET /v1/quotas.
type QuotaList struct {
	Quotas   []QuotaView `json:"quotas"`
	Counting bool        `json:"counting"`
}

// ListQuotas answers GET /v1/quotas.
func (h *Handlers) ListQuotas(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	result, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_ListQuotas{ListQuotas: &fsmpb.ListQuotas{}}})
	out := QuotaList{Counting: result.GetQuotas().GetCounting()}
	for _, q := range result.GetQuotas().GetQuotas() {
		out.Quotas = append(out.Quotas, viewOfQuota(q))
	}
	return out, err
}

// QuotaChange is the JSON of PATCH /v1/quotas/{prefix}. Missing fields stay unchanged.
type QuotaChange struct {
	MaxBytes   decode.Integer `json:"max_bytes"`
	MaxObjects decode.Integer `json:"max_objects"`
	Full       *bool          `json:"full"`
	IfVersion  string         `json:"if_version"`
}

// quotaLimit returns nil for a limit that the request leaves out.
func quotaLimit(field string, in decode.Integer) (*int64, error) {
	if !in.Given {
		return nil, nil
	}
	if in.Quoted { // leaving out the quotes of "5GiB" would not help
		return nil, apierror.Invalid(field, "be a whole number without quotes or a unit")
	}
	n, err := in.Between(field, 0, limits.MaxQuotaValue, 0)
	return &n, err
}

// CheckQuotaPrefix checks the prefix of a quota.
func CheckQuotaPrefix(prefix string) error {
	switch {
	case strings.Contains(prefix, "*"):
		return apierror.Invalid("prefix", `have no *, because a prefix such as "ads." covers all names that begin with it`)
	case !decode.IsQueueName(prefix):
		return apierror.Invalid("prefix", "be the start of a queue name, %s", decode.QueueNameRule)
	}
	return nil
}

// PutQuota answers PATCH /v1/quotas/{prefix}.
func (h *Handlers) PutQuota(ctx context.Context, r *api.Request) (_ any, err error) {
	var in QuotaChange
	if err := decode.Strict(r.Body, &in); err != nil {
		return nil, err
	}
	if err := api.CheckVersion(in.IfVersion); err != nil {
		return nil, err
	}
	put := &fsmpb.PutQuota{Prefix: r.Param("prefix"), Full: in.Full, IfVersion: in.IfVersion}
	if err := CheckQuotaPrefix(put.Prefix); err != nil {
		return nil, err
	}
	if put.MaxBytes, err = quotaLimit("max_bytes", in.MaxBytes); err != nil {
		return nil, err
	}
	if put.MaxObjects, err = quotaLimit("max_objects", in.MaxObjects); err != nil {
		return nil, err
	}
	result, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_PutQuota{PutQuota: put}})
	return viewOfQuota(result.GetQuota()), err
}

// DeleteQuota answers DELETE /v1/quotas/{prefix}.
func (h *Handlers) DeleteQuota(ctx context.Context, r *api.Request) (any, error) {
	c := &fsmpb.DeleteQuota{Prefix: r.Param("prefix")}
	if err := CheckQuotaPrefix(c.Prefix); err != nil {
		return nil, err
	}
	_, err := r.Caller.Propose(ctx, &fsmpb.Command{Op: &fsmpb.Command_DeleteQuota{DeleteQuota: c}})
	return nil, err
}
