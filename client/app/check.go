package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// CheckOptions are the options of Check.
type CheckOptions struct {
	Sample int // jobs of each type, spread over their waits; default: 100
}

// Check tells you before a deploy whether the handlers still fit the waiting jobs. It replays a
// sample, and returns its size. The error names each job that does not reach its present wait with
// the OnRollback and Commit that it has saved, and each queue with waiting jobs that the App no
// longer declares. Check logs how many retrying and dead jobs with steps it has left out.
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
	defer a.Use(apphook.ReadOnly(c).(*client.Client))()
	failures := a.checkUndeclared(ctx, c)
	for _, q := range a.queues {
		if q.isTopic || q.isRemote {
			continue
		}
		ids, unchecked, err := sample(ctx, c, q.name, size)
		if unchecked > 0 {
			slog.Info("fastqueue: retrying and dead jobs with steps were not checked", "queue", q.name, "jobs", unchecked)
		}
		if err != nil && !hasCode(err, client.CodeQueueNotFound) {
			failures = append(failures, fmt.Errorf("%s: %w", q.name, advise(err)))
		}
		for _, id := range ids {
			m, err := c.PeekOne(ctx, q.name, client.ByID(id))
			if err == nil && m.Waiting != nil { // it may have gone on since
				checked++
				err = q.replay(ctx, m)
				failures = append(failures, err)
				if errors.Is(err, apphook.ErrHangs) {
					break // each other job of the queue may take as long
				}
			} else if err != nil && !hasCode(err, client.CodeMessageNotFound) {
				return checked, errors.Join(append(failures, advise(err))...)
			}
		}
	}
	return checked, errors.Join(failures...)
}

// checkUndeclared returns an error for each queue of the App whose waiting jobs would lose their handler.
func (a *App) checkUndeclared(ctx context.Context, c *client.Client) (failures []error) {
	for q, err := range c.EachQueue(ctx, client.QueueFilter{Tag: appTag + "=" + a.name + "/go"}) {
		var ids []string
		if err == nil && a.find(q.Name) == nil {
			ids, _, err = sample(ctx, c, q.Name, 1)
		}
		if err != nil {
			failures = append(failures, advise(err))
		} else if len(ids) > 0 {
			failures = append(failures, fmt.Errorf("%s: jobs wait in this queue, but the new code does not declare it. "+
				"Keep its job type until they have finished", q.Name))
		}
	}
	return failures
}

func (q *queue) replay(ctx context.Context, m client.Peeked) error {
	if q.handler.Job == nil {
		return fmt.Errorf("%s: job %s has no handler: call Handle before Check", q.name, m.MessageID)
	}
	ctx, cancel := context.WithCancel(context.WithValue(ctx, apphook.Replaying{}, true))
	defer cancel()
	if err := apphook.Replay(ctx, m, q.handler.Job); err != nil {
		return fmt.Errorf("%s: job %s waits for %s %q, but the new code %w. "+
			"Keep the old path for such jobs with d.Has, or declare the new code under another name",
			q.name, m.MessageID, m.Waiting.Kind, m.Waiting.Names(), err)
	}
	return nil
}

// sample returns the IDs of waiting jobs. It takes one of each wait in turn, so that it has the rare ones.
// It also counts the retrying and dead jobs with steps, which have no wait that a replay could reach.
func sample(ctx context.Context, c *client.Client, queue string, size int) (ids []string, unchecked int, err error) {
	byWait := map[string][]string{}
	for _, state := range []client.State{client.Delayed, client.Dead} {
		for m, err := range c.Peek(ctx, queue, client.Filter{State: state}) {
			switch {
			case err != nil:
				return nil, 0, err
			case m.Waiting == nil && m.StepCount > 0:
				unchecked++
			case m.Waiting != nil && len(byWait) < size:
				if wait := fmt.Sprintf("%s %q", m.Waiting.Kind, union(m.Waiting.Names(), nil)); len(byWait[wait]) < size {
					byWait[wait] = append(byWait[wait], m.MessageID)
				}
			}
		}
	}
	for len(byWait) > 0 && len(ids) < size {
		for _, wait := range slices.Sorted(maps.Keys(byWait)) {
			ids, byWait[wait] = append(ids, byWait[wait][0]), byWait[wait][1:]
		}
		maps.DeleteFunc(byWait, func(_ string, left []string) bool { return len(left) == 0 })
	}
	return ids[:min(len(ids), size)], unchecked, nil
}
