package load

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	pipelinePrefix = "pipeline."
	pipelineQuota  = 16 << 10
	pipelineJobs   = 16 // of one batch, which the first stage grows to four times the quota
)

// pipelineStages are the queues in their order, with the bytes that each adds to a job.
var pipelineStages = []struct {
	queue string
	adds  int
}{{pipelinePrefix + "fetch", 4 << 10}, {pipelinePrefix + "parse", 8}, {pipelinePrefix + "store", 0}}

// pipeline runs batches of growing jobs through the queues of one quota (I39). Each stage runs until
// it is empty or rejected, so the first one fills twice the quota before the second one begins.
type pipeline struct {
	*worker
	created bool
	record  history.Pipeline
}

func (w *worker) newPipeline() *pipeline {
	w.pipeline = &pipeline{worker: w, record: history.Pipeline{Stored: map[string]bool{}}}
	return w.pipeline
}

func (p *pipeline) step(ctx context.Context) {
	p.run(ctx, true)
	nodes.Pause(ctx, time.Second)
}

// finish drains the pipeline, which can be nil. It first fills one that has never met its quota.
func (p *pipeline) finish(ctx context.Context) {
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, drainLimit)
	defer cancel()
	for ctx.Err() == nil && !p.record.Drained {
		p.record.Drained = p.run(ctx, p.record.Rejections == 0)
		nodes.Pause(ctx, pauseAfterFailure)
	}
	p.history.SetPipeline(&p.record)
}

// run gives each stage a turn, and reports whether no work is left. With refill, an empty pipeline
// gets another batch.
func (p *pipeline) run(ctx context.Context, refill bool) bool {
	if !p.created && !p.create(ctx) {
		return false
	}
	if p.isDrained(ctx) {
		if !refill {
			return true
		}
		p.fill(ctx)
	}
	for stage := 0; stage < len(pipelineStages) && ctx.Err() == nil; {
		if !p.finishJob(ctx, stage) {
			stage++
		}
	}
	return false
}

func (p *pipeline) succeeds(ctx context.Context, codes expected, c call) bool {
	return p.confirms(ctx, "pipeline", codes, func(ctx context.Context) error { return c(ctx, p.allNodes) })
}

func (p *pipeline) create(ctx context.Context) bool {
	settings := client.QueueSettings{VisibilityTimeout: int64(Lease.Seconds()), MaxRetryDelay: 1}
	p.created = p.succeeds(ctx, nil, func(ctx context.Context, api *client.Client) error {
		for _, s := range pipelineStages {
			if _, err := api.CreateQueue(ctx, s.queue, settings); err != nil && !hasCode(err, client.CodeQueueExists) {
				return err
			}
		}
		return limitBytes(pipelinePrefix, pipelineQuota)(ctx, api)
	})
	return p.created
}

func (p *pipeline) isDrained(ctx context.Context) bool {
	left := int64(0)
	known := p.succeeds(ctx, nil, func(ctx context.Context, api *client.Client) error {
		for _, s := range pipelineStages {
			q, err := api.Queue(ctx, s.queue)
			if err != nil {
				return err
			}
			left += q.MessageCount
		}
		return nil
	})
	return known && left == 0
}

func (p *pipeline) fill(ctx context.Context) {
	jobs := make([]client.Message, pipelineJobs)
	for i := range jobs {
		jobs[i].Body = fmt.Sprint(p.bodies.Add(1))
	}
	p.succeeds(ctx, nil, func(ctx context.Context, api *client.Client) error {
		results, err := sendBatch(ctx, api, pipelineStages[0].queue, jobs)
		for i, r := range results {
			if err == nil && r.Err == nil {
				p.record.Accepted = append(p.record.Accepted, jobs[i].Body)
			}
		}
		return err
	})
}

// finishJob passes one job on to the next stage, and reports whether that has succeeded.
func (p *pipeline) finishJob(ctx context.Context, stage int) (finished bool) {
	s := pipelineStages[stage]
	p.succeeds(ctx, messageCodes(), func(ctx context.Context, api *client.Client) error {
		jobs, err := api.Receive(ctx, s.queue, client.ReceiveOptions{Max: 1})
		if err != nil || len(jobs) == 0 {
			return err
		}
		var next []client.FollowUp
		if stage+1 < len(pipelineStages) {
			grown := client.Message{Body: jobs[0].Body + strings.Repeat("x", s.adds)}
			next = append(next, client.FollowUp{Queue: pipelineStages[stage+1].queue, Message: grown})
		} else {
			p.record.Stored[strings.Clone(strings.TrimRight(jobs[0].Body, "x"))] = true
		}
		err = api.Delete(withOverflow(ctx), s.queue, jobs[0].ReceiptHandle, next...)
		finished = err == nil
		if hasCode(err, client.CodeQueueFull) {
			p.record.Rejections++
			_, err = api.Return(ctx, s.queue, client.ByReceipt(jobs[0].ReceiptHandle), client.ReturnOptions{})
		}
		return err
	})
	return finished
}
