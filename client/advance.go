package client

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"time"
)

// AdvanceOptions are the options of Advance.
type AdvanceOptions struct {
	Timeout time.Duration // limits the real time of the call; default: 30 seconds
	Workers []string      // queues whose workers must connect before the clock moves
}

// Advance skips time on a node with --test-clock, and lets the workers finish at each timer and
// schedule on the way. It rounds up to whole seconds, and returns the node's new time.
func (c *Client) Advance(ctx context.Context, d time.Duration, o AdvanceOptions) (time.Time, error) {
	if least := min(d, o.Timeout); least < 0 {
		return time.Time{}, fmt.Errorf("the duration and the timeout must not be negative: %s", least)
	}
	timeout := cmp.Or(o.Timeout, 30*time.Second)
	in := map[string]any{
		"seconds": math.Ceil(d.Seconds()), "timeout_seconds": math.Ceil(timeout.Seconds()), "workers": o.Workers,
	}
	var out struct {
		Time time.Time `json:"time"`
	}
	err := c.do(ctx, call{method: http.MethodPost, path: "/cluster/advance", in: in, out: &out, wait: timeout})
	return out.Time, err
}
