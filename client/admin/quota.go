package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// Quota limits all queues whose names begin with its prefix. If several quotas match a name, only
// the one with the longest prefix applies.
type Quota struct {
	Prefix     string `json:"prefix"`
	MaxBytes   int64  `json:"max_bytes"`   // 0: no limit
	MaxObjects int64  `json:"max_objects"` // 0: no limit
	Full       bool   `json:"full"`        // sends fail with client.CodeQueueFull, whatever the usage

	Bytes         int64 `json:"bytes"`          // OpenBytes plus FinishedBytes
	OpenBytes     int64 `json:"open_bytes"`     // unfinished jobs; at MaxBytes, sends fail
	FinishedBytes int64 `json:"finished_bytes"` // trimmed while Bytes exceeds MaxBytes
	Objects       int64 `json:"objects"`        // queues, schedules and sets that have not ended

	// Trimming is true if the quota has deleted finished jobs in the last 15 minutes. Only Quotas sets it.
	Trimming bool `json:"trimming,omitzero"`

	// Version is for QuotaUpdate.IfVersion. Only Quotas sets it.
	Version string `json:"version,omitzero"`
}

// QuotaList has quotas in the order of their prefixes.
type QuotaList struct {
	Quotas []Quota `json:"quotas"`

	// Counting is true after an upgrade, until the bytes include the jobs of earlier versions.
	Counting bool `json:"counting"`
}

// NoVersion is the version of a quota or an issuer that does not exist.
const NoVersion = "none"

// QuotaUpdate has the changes of a quota. nil leaves a value unchanged, and 0 removes a limit.
type QuotaUpdate struct {
	MaxBytes   *int64 `json:"max_bytes,omitzero"`   // of all jobs under the prefix
	MaxObjects *int64 `json:"max_objects,omitzero"` // queues, schedules and open sets
	Full       *bool  `json:"full,omitzero"`        // true rejects the sends of producers

	// IfVersion is the Version that you have read. If another request has changed the quota since, nothing changes,
	// and the update fails with client.CodeSettingsChanged. With NoVersion, it must not exist yet.
	// Empty means any version.
	IfVersion string `json:"if_version,omitzero"`
}

// Quotas returns the quotas of the queues that the caller may look at.
func (c *Client) Quotas(ctx context.Context) (list QuotaList, err error) {
	err = c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/quotas", Out: &list, Repeatable: true,
	})
	return list, err
}

// SetQuota creates or changes the quota for a prefix such as "ads." (admins only).
func (c *Client) SetQuota(ctx context.Context, prefix string, u QuotaUpdate) (q Quota, err error) {
	err = c.writeQuota(ctx, prefix, apicall.Request{
		Method: http.MethodPatch, In: u, Out: &q, Repeatable: true,
	})
	return q, err
}

// DeleteQuota deletes a quota, but none of its queues (admins only). It fails with
// client.CodeQuotaNotFound if no quota has exactly this prefix.
func (c *Client) DeleteQuota(ctx context.Context, prefix string) error {
	return c.writeQuota(ctx, prefix, apicall.Request{Method: http.MethodDelete})
}

func (c *Client) writeQuota(ctx context.Context, prefix string, r apicall.Request) error {
	if prefix == "" || prefix == "." || prefix == ".." { // these would give the URL another path
		return &client.Error{
			Status: http.StatusBadRequest, Code: client.CodeInvalid, Outcome: client.NotApplied,
			Detail: fmt.Sprintf(`prefix must be the start of a queue name, such as "ads.", and not %q.`, prefix),
		}
	}
	r.Path = "/quotas/" + url.PathEscape(prefix)
	return c.sender.Do(ctx, r)
}
