package api

import (
	"fmt"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
)

// MetricsPath is the path of the metrics for Prometheus.
const MetricsPath = "/metrics"

// Polls limits the requests that can wait or take long on one node.
type Polls struct {
	*quota.Quota // long polls, subscriptions, and reads of users

	// Connections counts streams and the requests in polls together, because one caller's streams
	// and another's long polls could otherwise fill the node.
	Connections *quota.Quota
}

// Begin takes a long poll from the quota. Reads need one, too, because they can take long. After
// a success, the caller must release that poll.
func (p Polls) Begin(r *Request) error {
	// A request can take two polls on its one connection. A caller beside a scrape is still alone.
	if r.Connection.N == 0 && r.HTTP.URL.Path != MetricsPath {
		r.Connection = quota.Holding{Quota: p.Connections, User: r.Caller.ID}
		if !r.Connection.Grow(1) {
			return quota.ConnectionsError(p.Connections)
		}
	}
	if p.TryTake(r.Caller.ID, 1) {
		return nil
	}
	return &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
		"This node has reached its limit of long polls and reads: %d for all users, and %d for one who is alone. Retry later or use another node.", p.Max, p.MaxPerUser())}
}
