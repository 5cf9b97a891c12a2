package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// maxScanned is the number of ready jobs, and of leased ones, that Check reads to find its sample.
const maxScanned = 10_000

// CheckOptions are the options of Check.
type CheckOptions struct {
	Sample int // waiting jobs of each type, and as many other open ones; default: 100
}

// Check tells you before a deploy whether the handlers still fit the waiting jobs. It replays a
// sample, and returns its size. The error names each job that does not reach its present wait with
// the OnRollback and Commit that it has saved, and each queue with waiting jobs that the App no
// longer declares. Check logs how many jobs with steps it has left out.
//
// Check also replays other open jobs up to their newest entries, and the error names
// each job that would fail with "code_changed". Of the ready jobs and of the leased ones, it looks
// only at the first 10,000.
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

// selectJobs returns the IDs of the jobs of a queue that Check replays, and logs what it leaves out.
func (a *App) selectJobs(ctx context.Context, c *client.Client, q *queue, size int) ([]string, error) {
	found, err := sample(ctx, c, q.name, size, client.Delayed, client.Ready, client.Leased, client.Dead)
	if found.dead > 0 {
		a.log().Info("fastqueue: dead jobs with steps were not checked", "queue", q.name, "jobs", found.dead)
	}
	return slices.Concat(found.waiting, found.others), err
}

// checkUndeclared returns an error for each queue of the App whose waiting jobs would lose their handler.
func (a *App) checkUndeclared(ctx context.Context, c *client.Client) (failures []error) {
	for q, err := range c.EachQueue(ctx, client.QueueFilter{Tag: appTag + "=" + a.name + "/go"}) {
		var found jobSample
		if err == nil && a.find(q.Name) == nil {
			found, err = sample(ctx, c, q.Name, 1, client.Delayed)
		}
		if err != nil {
			failures = append(failures, advise(err))
		} else if len(found.waiting) > 0 {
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

// jobSample has the IDs of the jobs that Check replays.
type jobSample struct {
	waiting, others []string
	dead            int // the number of dead jobs with steps
}

// sample returns up to size waiting jobs in some states, and as many other open jobs with steps.
func sample(ctx context.Context, c *client.Client, queue string, size int, states ...client.State) (jobSample, error) {
	byWait, byProgress, dead := spread{}, spread{}, 0
	for _, state := range states {
		scanned, isBacklog := 0, state == client.Ready || state == client.Leased
		for m, err := range c.Peek(ctx, queue, client.Filter{State: state}) {
			switch {
			case err != nil:
				return jobSample{}, err
			case m.Waiting != nil:
				byWait.add(fmt.Sprintf("%s %q", m.Waiting.Kind, union(m.Waiting.Names(), nil)), m.MessageID, size)
			case m.StepCount > 0 && state == client.Dead:
				dead++
			case m.StepCount > 0:
				byProgress.add(strconv.Itoa(m.StepCount), m.MessageID, size)
			}
			scanned++
			if isBacklog && scanned == maxScanned {
				break
			}
		}
	}
	return jobSample{byWait.take(size), byProgress.take(size), dead}, nil
}

// spread has the IDs of jobs by the place that they have got to.
type spread map[string][]string

func (s spread) add(place, id string, size int) {
	if len(s) < size && len(s[place]) < size {
		s[place] = append(s[place], id)
	}
}

// take removes one job of each place in turn, so that the result has the rare ones.
func (s spread) take(size int) (ids []string) {
	for len(s) > 0 && len(ids) < size {
		for _, place := range slices.Sorted(maps.Keys(s)) {
			ids, s[place] = append(ids, s[place][0]), s[place][1:]
		}
		maps.DeleteFunc(s, func(_ string, left []string) bool { return len(left) == 0 })
	}
	return ids[:min(len(ids), size)]
}
