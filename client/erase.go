package client

import (
	"context"
	"fmt"
	"net/http"
)

// Erased is the result of Erase.
type Erased struct {
	// Jobs counts the open and finished jobs that were deleted.
	Jobs int64 `json:"jobs"`
	// Schedules counts the customer schedules that were deleted.
	Schedules int64 `json:"schedules"`
	// Kept lists what the cluster has not deleted.
	Kept []NotErased `json:"kept"`
}

// NotErased is a job, schedule or queue that an erasure has left as it is.
type NotErased struct {
	Queue string `json:"queue"`
	// ID names the job or schedule. It is empty if the reason applies to the whole queue.
	ID string `json:"id"`
	// Reason says why it was kept, and what you can do.
	Reason string `json:"reason"`
}

// Erase deletes the customer schedules, open jobs and finished jobs of a group in all queues. If the
// cluster must keep something, such as a compensation, Erase deletes the rest and fails with
// CodeErasureIncomplete.
//
// An error does not undo earlier deletions, so the result is also valid after an error. It is safe
// to call Erase again.
func (c *Client) Erase(ctx context.Context, group string, prefix ...Prefix) (sum Erased, err error) {
	in := struct {
		Group  string `json:"group"`
		Prefix string `json:"prefix,omitzero"`
		After  string `json:"after,omitzero"`
	}{Group: group}
	if in.Prefix, err = onlyPrefix(prefix); err != nil {
		return sum, err
	}
	sum.Kept = []NotErased{}
	for {
		var page struct {
			Erased
			Next string `json:"next"`
		}
		err := c.do(ctx, call{
			method: http.MethodPost, path: "/erasures", in: in, out: &page, expect: `"jobs"`, repeatable: true,
		})
		if err != nil {
			return sum, err
		}
		sum.Jobs += page.Jobs
		sum.Schedules += page.Schedules
		sum.Kept = append(sum.Kept, page.Kept...)
		if page.Next == "" {
			return sum, sum.checkComplete()
		}
		in.After = page.Next
	}
}

func (e *Erased) checkComplete() error {
	if len(e.Kept) == 0 {
		return nil
	}
	const detail = "The erasure is incomplete, and Erased.Kept lists what remains (%d in all). " +
		"The first is in the queue %s: %s"
	return entryError(CodeErasureIncomplete, fmt.Sprintf(detail, len(e.Kept), e.Kept[0].Queue, e.Kept[0].Reason))
}
