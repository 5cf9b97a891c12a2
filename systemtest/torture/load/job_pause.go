package load

import (
	"context"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
)

const (
	jobPauseLength = 20 * time.Second // longer than an election
	pausedGroup    = "limited"
)

// jobOfGroup returns a job whose body names its group.
func jobOfGroup(group string) client.Message { return client.Message{Body: group, Group: group} }

// pauseByJob lets a job pause a new queue or its group, and asks for jobs until the pause ends (I41).
func (w *worker) pauseByJob(ctx context.Context) {
	s := w.newScenario(ctx, "paused-")
	record := &history.JobPause{Queue: s.name, Length: jobPauseLength}
	pause := client.Pause{Scope: client.ScopeQueue, For: jobPauseLength}
	if w.number%2 == 0 {
		record.Group, pause.Scope = pausedGroup, client.ScopeGroup
	}
	s.withQueue(client.QueueSettings{}, func() {
		s.do(s.send(jobOfGroup(pausedGroup)))
		job := s.take(s.name)
		s.expect(job.Body, pausedGroup, history.Order)
		s.do(func(ctx context.Context, _ *client.Client) error { // w.api can use a stream
			record.Start = time.Now()
			_, err := w.api.Return(ctx, s.name, client.ByReceipt(job.ReceiptHandle), client.ReturnOptions{Pause: pause})
			record.End = time.Now()
			return err
		})
		if !s.stopped {
			s.receiveDuring(record)
			w.history.AddJobPause(record)
		}
	})
}

// receiveDuring retries failed receives, so that the pause spans elections and restarts.
func (s *scenario) receiveDuring(p *history.JobPause) {
	for s.ctx.Err() == nil && time.Since(p.Start) < p.Length {
		s.always(s.send(jobOfGroup(pausedGroup), jobOfGroup("other")))
		s.always(func(ctx context.Context, api *client.Client) error {
			start := time.Now()
			jobs, err := api.Receive(ctx, s.name, client.ReceiveOptions{Max: smallBatch})
			if err != nil {
				return err
			}
			got := history.GroupsReceived{Span: history.Span{Start: start, End: time.Now()}}
			for _, job := range jobs {
				got.Groups = append(got.Groups, job.Body)
			}
			p.Receives = append(p.Receives, got)
			return nil
		})
	}
}
