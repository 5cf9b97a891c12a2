package httpd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// maxSkipped keeps the sum of all advances far from the limit of time.Duration.
const maxSkipped = 10 * fsm.MaxDelay

// clockAdvance is the JSON of POST /v1/cluster/advance.
type clockAdvance struct {
	Seconds decode.Integer             `json:"seconds"`
	Timeout decode.Integer             `json:"timeout_seconds"`
	Workers decode.BoundedList[string] `json:"workers"`
}

// advancedClock is the response to POST /v1/cluster/advance.
type advancedClock struct {
	Time wire.Timestamp `json:"time"`
}

func (s *Server) advanceClock(ctx context.Context, r *request) (any, error) {
	var in clockAdvance
	right := &fsmpb.Right{Verb: fsmpb.Verb_MANAGE, Pattern: fsm.AnyQueue}
	if err := cmp.Or(r.caller.Verify(ctx, right), decode.Optional(r.body, &in)); err != nil {
		return nil, err
	}
	longest := min(fsm.MaxDelay, maxSkipped-s.testNode.Skipped())
	in.Seconds.Given = true // a missing value is invalid
	seconds, badSeconds := in.Seconds.Between("seconds", 0, int64(longest.Seconds()), 0)
	timeout, badTimeout := in.Timeout.Between("timeout_seconds", 1, 3600, 30)
	if err := cmp.Or(badSeconds, badTimeout); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(in.Workers, func(name string) bool { return !decode.IsQueueName(name) }) {
		return nil, apierror.Invalid("workers", "be a list of queue names")
	}
	ctx, cancel := context.WithTimeout(r.ctx, time.Duration(timeout)*time.Second)
	defer cancel()
	err := s.testNode.Advance(ctx, time.Duration(seconds)*time.Second, in.Workers)
	return advancedClock{wire.TimestampOf(s.node.Now().UnixMilli())}, err
}

// realTime returns the time of the node without what a test has skipped.
func (s *Server) realTime() time.Time {
	if s.testNode != nil {
		return s.testNode.Now()
	}
	return s.node.Now()
}
