package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// maxSkipped keeps the sum of all advances far from the limit of time.Duration.
const maxSkipped = 10 * limits.MaxDelay

// ClockAdvance is the JSON of POST /v1/cluster/advance.
type ClockAdvance struct {
	Seconds decode.Integer             `json:"seconds"`
	Timeout decode.Integer             `json:"timeout_seconds"`
	Workers decode.BoundedList[string] `json:"workers"`
}

// AdvancedClock is the response to POST /v1/cluster/advance.
type AdvancedClock struct {
	Time wire.Timestamp `json:"time"`
}

// AdvanceClock answers POST /v1/cluster/advance.
func (h *Handlers) AdvanceClock(ctx context.Context, r *api.Request) (any, error) {
	var in ClockAdvance
	right := &fsmpb.Right{Verb: fsmpb.Verb_MANAGE, Pattern: rights.AnyQueue}
	if err := cmp.Or(r.Caller.Verify(ctx, right), decode.Optional(r.Body, &in)); err != nil {
		return nil, err
	}
	longest := min(limits.MaxDelay, maxSkipped-h.TestNode.Skipped())
	in.Seconds.Given = true // a missing value is invalid
	seconds, badSeconds := in.Seconds.Between("seconds", 0, int64(longest.Seconds()), 0)
	timeout, badTimeout := in.Timeout.Between("timeout_seconds", 1, 3600, 30)
	if err := cmp.Or(badSeconds, badTimeout); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(in.Workers, func(name string) bool { return !decode.IsQueueName(name) }) {
		return nil, apierror.Invalid("workers", "be a list of queue names")
	}
	ctx, cancel := context.WithTimeout(r.Ctx, time.Duration(timeout)*time.Second)
	defer cancel()
	err := h.TestNode.Advance(ctx, time.Duration(seconds)*time.Second, in.Workers)
	return AdvancedClock{wire.TimestampOf(h.Node.Now().UnixMilli())}, err
}
