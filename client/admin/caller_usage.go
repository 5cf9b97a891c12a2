package admin

import (
	"context"
	"net/http"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

// CallerUsage is what a user, an API key or the subject of an issuer has asked for in the last minute.
type CallerUsage struct {
	Name          string `json:"name"`                 // "_unknown" for all invalid credentials
	APIKeyID      string `json:"api_key_id,omitempty"` // empty: the caller is no API key
	Requests      int64  `json:"requests"`             // including operations on streams
	ReceivedBytes int64  `json:"received_bytes"`       // that the nodes have received from the caller
	Rejections    int64  `json:"rejections"`
	OpenPolls     int64  `json:"open_polls"` // long polls, subscriptions, waits and reads in progress
}

// CallerList has the busiest callers of a cluster, the busiest first.
type CallerList struct {
	Callers      []CallerUsage `json:"callers"`
	MissingNodes []MissingNode `json:"missing_nodes"`
}

// Callers returns the 100 busiest callers of all nodes. A node that is down causes no error. It
// needs the right admin.
func (c *Client) Callers(ctx context.Context) (CallerList, error) {
	var list CallerList
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: "/cluster/callers", Out: &list, Repeatable: true,
	})
	return list, err
}
