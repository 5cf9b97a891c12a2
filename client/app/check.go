package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// CheckOptions are the options of Check.
type CheckOptions struct {
	Sample int // waiting jobs of each type and as many other open ones, but at least one for each wait; default: 100
}

// Check tells you before a deploy whether the handlers still fit the waiting jobs. It replays a
// sample, and returns its size. The error names each job that does not reach its present wait with
// the OnRollback and Commit that it has saved, and each queue with waiting jobs that the App no
// longer declares. Check logs how many jobs with steps it has left out.
//
// Check also replays other open jobs up to their newest entries, and the error names
// each job that would fail with "code_changed".
//
// No step runs, but the code outside steps does. The sends of job types and topics are skipped, and
// other writes with the handler's context fail. Run Check in a process of its own, because the App
// cannot write until Check returns.
func (a *App) Check(ctx context.Context, options ...CheckOptions) (checked int, err error) {
	size := cmp.Or(optional(options).Sample, 100)
	if size < 0 {
		return 0, fmt.Errorf("the Sample is %d: use 1 or more", size)
	}
	c, err := a.Client()
	if err != nil {
		return 0, err
	}
	planned, err := a.deploy(ctx, a.link.Load(), deployment{Mode: "plan"})
	if err != nil {
		return 0, advise(err)
	}
	defer a.Use(apphook.ReadOnly(c).(*client.Client))()
	var failures []error
	for _, q := range planned.Undeclared {
		failures = append(failures, checkUndeclared(ctx, c, q.Name))
	}
	for _, q := range a.queues {
		if !q.hasWorker() {
			continue
		}
		ids, err := a.selectJobs(ctx, c, q, size)
		if err != nil && !hasCode(err, client.CodeQueueNotFound) {
			failures = append(failures, fmt.Errorf("%s: %w", q.name, advise(err)))
		}
		for _, id := range ids {
			m, err := c.PeekOne(ctx, q.name, client.ByID(id))
			if err != nil && !hasCode(err, client.CodeMessageNotFound) {
				return checked, errors.Join(append(failures, advise(err))...)
			}
			m.Queue = q.name
			if err != nil || !apphook.NeedsReplay(m) { // it may have gone on since
				continue
			}
			checked++
			err = q.replay(ctx, m)
			failures = append(failures, err)
			if errors.Is(err, apphook.ErrHangs) {
				break // each other job of the queue may take as long
			}
		}
	}
	return checked, errors.Join(failures...)
}

// selectJobs asks the node which jobs of a queue to replay, and logs how many dead ones that leaves out.
func (a *App) selectJobs(ctx context.Context, c *client.Client, q *queue, size int) (ids []string, err error) {
	request := map[string]any{"Action": "SampleMessages", "Size": size}
	for {
		var page struct {
			IDs  []string `json:"MessageIds"`
			Dead int      `json:"Dead"`
			Next string   `json:"Next"`
		}
		if err := apphook.Post(ctx, c, "/queue/"+q.name, request, &page, `"MessageIds"`); err != nil {
			return nil, err
		}
		ids, request["After"] = append(ids, page.IDs...), page.Next
		if page.Next != "" {
			continue
		}
		if page.Dead > 0 {
			a.log().Info("fastqueue: dead jobs with steps were not checked", "queue", q.name, "jobs", page.Dead)
		}
		return ids, nil
	}
}

// checkUndeclared fails if waiting jobs would lose their handler.
func checkUndeclared(ctx context.Context, c *client.Client, name string) error {
	q, err := c.Queue(ctx, name)
	if err != nil || q.Waiting == 0 {
		return advise(err)
	}
	return fmt.Errorf("%s: jobs wait in this queue, but the new code does not declare it. "+
		"Keep its job type until they have finished", name)
}

func (q *queue) replay(ctx context.Context, m client.Peeked) error {
	if q.handler.Job == nil {
		return fmt.Errorf("%s: job %s has no handler: call Handle before Check", q.name, m.MessageID)
	}
	ctx, cancel := context.WithCancel(context.WithValue(ctx, apphook.Replaying{}, true))
	defer cancel()
	switch err := apphook.Replay(ctx, m, q.handler.Job); {
	case err == nil:
		return nil
	case m.Waiting == nil:
		return fmt.Errorf("%s: job %s has steps, but the new code %w", q.name, m.MessageID, err)
	default:
		return fmt.Errorf("%s: job %s waits for %s %q, but the new code %w. "+
			"Keep the old path for such jobs with d.Has, or declare the new code under another name",
			q.name, m.MessageID, m.Waiting.Kind, m.Waiting.Names(), err)
	}
}
