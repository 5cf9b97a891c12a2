package schedule

import (
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// Handlers answers the requests about schedules. All fields are required. It is safe for concurrent use.
type Handlers struct {
	Clock   wire.Clock
	Metrics *metrics.Metrics
	Lists   api.Lists
}
