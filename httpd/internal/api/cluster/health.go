package cluster

import (
	"context"

	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// Liveness is the response to GET /livez.
type Liveness struct {
	Status string `json:"status"`
}

// Readiness is the response to GET /readyz.
type Readiness struct {
	Status  string   `json:"status"`
	Reasons []string `json:"reasons"`
}

// Ready reports whether the node should get requests.
func (r Readiness) Ready() bool { return len(r.Reasons) == 0 }

// Livez only reports that the process responds. A node that waits for others must not be restarted.
func (h *Handlers) Livez(context.Context, *api.Request) (any, error) { return Liveness{"alive"}, nil }

// Readyz reports whether this node should get requests, and the reasons if not.
func (h *Handlers) Readyz(context.Context, *api.Request) (any, error) {
	r := Readiness{Status: "ready", Reasons: h.Node.Ready()}
	if !r.Ready() {
		r.Status = "not ready"
	}
	return r, nil
}
