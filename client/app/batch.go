package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
	"github.com/fastqueue/fastqueue/client/internal/batchcall"
)

// Batch has the options of HandleBatch.
type Batch struct {
	Size int           // the most jobs in one call, from 1 to 1,000
	Wait time.Duration // for more jobs after the first, up to a minute, or Off; default: 500 ms

	// ByGroup gives each batch the jobs of only one group, such as a tenant. Jobs without a group
	// form batches of their own. A worker also does so once the function has returned client.PauseGroup.
	ByGroup bool

	SkipMiddleware bool // required with WorkOptions.Middleware, which can wrap only a single job
}

// BatchJob is one job of a batch. It cannot use steps, waits, calls or restarts.
type BatchJob[In any] struct {
	client.Delivery
	Payload In
}

// BatchResult is what the handler of a single job would return.
type BatchResult[Out any] struct {
	Value Out
	Err   error
}

// BatchFunc returns one result for each job, in order, or nil if Out is None. Its own error applies
// to all jobs, but client.GiveUp is an ordinary error unless the job is alone.
type BatchFunc[In, Out any] func(context.Context, []BatchJob[In]) ([]BatchResult[Out], error)

// HandleBatch is Handle for a function that takes many jobs at once. Options.Concurrency then counts
// batches, by default 2. Retries run in ever smaller batches, so that a poison job dies alone.
// They grow again while they succeed, and batches shrink while they are only snoozed.
func (j *Job[In, Out]) HandleBatch(b Batch, f BatchFunc[In, Out]) *Job[In, Out] {
	wait, concurrency := cmp.Or(b.Wait, 500*time.Millisecond), cmp.Or(j.ownConcurrency, 2)
	require(b.Size >= 1 && b.Size <= 1000, j.name, "Size is %d: use 1 to 1000", b.Size)
	require(wait == Off || wait >= time.Millisecond && wait <= time.Minute, j.name,
		"Wait is %s: use time.Millisecond to time.Minute, or app.Off", wait)
	require(concurrency < 100_000/b.Size, j.name, "Size × (Concurrency + 1) is above 100000: lower one")
	require(j.settings["fifo"] != true, j.name, "FIFO excludes batches: use Handle")
	for _, name := range []string{"max_leased", "max_per_second", "max_per_period", "max_attempts"} {
		n, _ := j.settings[name].(int)
		fillsInTime := name == "max_per_second" && float64(n)*wait.Seconds() >= float64(b.Size)
		if !fillsInTime && n > 0 && n < b.Size && (name != "max_attempts" || n == 1) {
			j.app.log().Warn("fastqueue: a setting keeps batches from filling, or from surviving a bad job, so raise it or lower Size",
				"queue", j.name, name, n, "size", b.Size)
		}
	}
	j.Handle(f.join)
	j.batch = apphook.Batch{Size: b.Size, Wait: max(wait, 0), Concurrency: concurrency, ByGroup: b.ByGroup}
	j.handler.Concurrency, j.skipsMiddleware = b.Size*(concurrency+1), b.SkipMiddleware
	return j
}

type batchItem[In, Out any] struct {
	job    BatchJob[In]
	result *BatchResult[Out] // nil: the job was left out
}

// join is the handler of each single job.
func (f BatchFunc[In, Out]) join(ctx context.Context, d client.Delivery, in In) (out Out, err error) {
	apphook.ForbidSteps(d)
	item := &batchItem[In, Out]{job: BatchJob[In]{d, in}}
	batchcall.Join(ctx, item, f.call)
	if item.result == nil {
		return out, context.Cause(ctx)
	}
	return item.result.Value, item.result.Err
}

// call gives each item a result, however the function ends.
func (f BatchFunc[In, Out]) call(ctx context.Context, items []*batchItem[In, Out]) {
	all := &BatchResult[Out]{Err: errors.New("the batch handler has called runtime.Goexit")}
	defer func() {
		if p := recover(); p != nil {
			all.Err = &client.PanicError{Value: p, Stack: debug.Stack()}
		}
	}()
	jobs := make([]BatchJob[In], len(items))
	for i, item := range items {
		jobs[i], item.result = item.job, all
	}
	results, err := f(ctx, jobs)
	isSame := func(j BatchJob[In], item *batchItem[In, Out]) bool { return j.MessageID == item.job.MessageID }
	switch zero := any(all.Value); {
	case err != nil:
		all.Err = apphook.ShareError(err, len(jobs))
		if apphook.PausesGroup(err) { // or one tenant would starve all that share its batches
			batchcall.SplitByGroup(ctx)
		}
	case !slices.EqualFunc(jobs, items, isSame):
		all.Err = errors.New("invalid_result: the batch handler has reordered its jobs: sort or filter a copy")
	case results == nil && (zero == nil || zero == None(nil)):
		all.Err = nil
	case len(results) != len(jobs):
		all.Err = fmt.Errorf("invalid_result: the batch handler has returned %d results for %d jobs: "+
			"return one for each job", len(results), len(jobs))
	default:
		for i, result := range results {
			items[i].result = &result
		}
	}
}
