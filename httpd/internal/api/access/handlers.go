package access

import (
	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// Handlers answers the requests about users and credentials. All exported fields are required. It
// is safe for concurrent use.
type Handlers struct {
	Clock   wire.Clock
	Auth    *auth.Authenticator
	Logger  hclog.Logger
	Metrics *metrics.Metrics
	Lists   api.Lists

	// IsRegistrationOpen reports whether a request needs no credential to create a user.
	IsRegistrationOpen func(r *api.Request) bool

	wrongPasswords cluster.LogLimit
}
