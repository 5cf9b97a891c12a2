package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Builds write numbered lines, which their owners follow, and replace each other in an interruptible queue.

const (
	buildsQueue = "builds"

	linePause    = 20 * time.Millisecond
	shortBuild   = 400 * time.Millisecond
	longBuild    = 6 * time.Second // its replacement comes earlier
	buildLinger  = 300 * time.Millisecond
	floodLines   = 4_000 // more than a worker buffers
	provenLease  = handledLease / 2
	renewalPause = provenLease / 2
)

// The plans of builds.
const (
	runsLong      = "long"
	runsLongSaved = "long-after-a-step"
	runsShort     = "short"
	failsOnce     = "fails"
	floods        = "floods"
)

// buildRoles returns the workers that send builds, each with its own key, and those that run them.
func (l *Load) buildRoles() []role {
	n, created := min(l.o.Steps, 1), new(atomic.Bool)
	handlers := func(s *stepWorker) []client.Handler { return []client.Handler{{Queue: buildsQueue, Job: s.runBuild}} }
	return []role{
		{2 * n, func(w *worker) func(context.Context) {
			return (&buildOwner{worker: w, created: created, pushes: w.number}).step
		}},
		{2 * n, func(w *worker) func(context.Context) {
			return whenSet(created, func(ctx context.Context) { w.runSteps(ctx, true, handlers) })
		}},
	}
}

type buildOwner struct {
	*worker
	created *atomic.Bool // the queue exists
	pushes  int
}

// step sends a long build, replaces it once or twice, and follows all of them to their ends.
func (o *buildOwner) step(ctx context.Context) {
	settings := client.QueueSettings{Interruptible: true, MaxAttempts: 1_000, MaxRetryDelay: 1, KeepFinished: 120}
	create := func(ctx context.Context) error { return o.ensureQueue(ctx, buildsQueue, settings) }
	if !o.created.Load() && !o.confirms(ctx, "create "+buildsQueue, nil, create) {
		return
	}
	o.created.Store(true)
	o.pushes++
	var readers sync.WaitGroup
	defer readers.Wait()
	o.push(ctx, &readers, []string{runsLong, runsLongSaved}[o.random.IntN(2)])
	nodes.Pause(ctx, o.upTo(time.Second))
	if o.random.IntN(2) == 0 {
		o.push(ctx, &readers, runsLong)
	}
	o.push(ctx, &readers, []string{runsShort, floods, failsOnce}[o.pushes%3])
}

func (o *buildOwner) push(ctx context.Context, readers *sync.WaitGroup, plan string) {
	m := client.Message{Body: o.secret + " " + plan, Key: fmt.Sprint("branch-", o.number), IfExists: client.IfExistsReplace}
	var id string
	if o.confirms(ctx, "send a build", nil, func(ctx context.Context) error {
		sent, err := o.api.Send(ctx, buildsQueue, m)
		id = sent.MessageID
		return err
	}) {
		readers.Go(func() { o.follow(ctx, id) })
	}
}

func (l *Load) linePrefix(job string) string { return l.secret + " " + job + " " }

// follow reads the output of a job until that has ended, and goes on after errors.
func (o *buildOwner) follow(ctx context.Context, id string) {
	read := &history.BuildOutput{Job: id, Prefix: o.linePrefix(id)}
	defer o.history.AddBuildOutput(read)
	for position, failure := int64(0), errPlanned; failure != nil; {
		failure = nil
		for chunk, err := range o.api.Output(ctx, buildsQueue, client.ByID(id), position) {
			if failure = err; err == nil {
				read.Chunks, position = append(read.Chunks, chunk), chunk.End
			}
		}
		if ctx.Err() != nil || hasCode(failure, client.CodeMessageNotFound) { // a long fault can outlast a kept job
			return
		} else if failure != nil {
			nodes.Pause(ctx, pauseAfterFailure)
		}
	}
	if job, err := o.api.PeekOne(ctx, buildsQueue, client.ByID(id)); err == nil && job.State == client.Done {
		if _, err := fmt.Sscan(job.Result, &read.DoneBy, &read.Lines); err != nil {
			o.history.AddFinding(history.Unexpected, fmt.Sprintf("the build %s has the result %q", id, job.Result))
		}
	}
}

// buildRun is one call of the handler.
type buildRun struct {
	*stepWorker
	history.Build
	job           client.Delivery
	number, lines int64
	renewed       time.Time // the start of its latest successful renewal
}

func (s *stepWorker) runBuild(ctx context.Context, d client.Delivery) error {
	s.endIfKilled()
	r := &buildRun{stepWorker: s, Build: history.Build{Key: d.Key(), Job: d.MessageID}, job: d, number: s.bodies.Add(1)}
	defer s.history.AddBuild(&r.Build)
	_, plan, _ := strings.Cut(d.Body, " ")
	length := shortBuild
	switch plan {
	case runsLongSaved:
		if _, err := client.Step(ctx, d, "checkout", func(context.Context) (bool, error) { return true, nil }); err != nil {
			return err
		}
		length = longBuild
	case runsLong:
		length = longBuild
	case floods:
		r.write(floodLines)
	}
	r.work(ctx, length, func() bool { return ctx.Err() == nil })
	if r.Interrupted = errors.Is(context.Cause(ctx), client.ErrInterrupted); r.Interrupted {
		r.work(ctx, buildLinger, func() bool { return true })
	}
	s.mayDie()
	if ctx.Err() != nil && (!r.Interrupted || rand.IntN(4) > 0) { // some succeed despite their interruption
		return ctx.Err()
	}
	if plan == failsOnce && d.ReceiveCount() == 1 {
		return client.RetryAfter(0, errPlanned)
	}
	d.SetResult(fmt.Sprint(r.number, " ", r.lines))
	return nil
}

func (r *buildRun) write(lines int) {
	for range lines {
		_, _ = io.WriteString(r.job.Output(), history.BuildLine(r.linePrefix(r.Job), r.number, r.lines)) // it never fails
		r.lines++
	}
}

// work writes lines for some time, and records when it has certainly held its lease.
func (r *buildRun) work(ctx context.Context, length time.Duration, goesOn func() bool) {
	for begin := time.Now(); time.Since(begin) < length && goesOn(); time.Sleep(linePause) {
		r.endIfKilled()
		r.write(1)
		if time.Since(r.renewed) > renewalPause {
			r.renew(ctx)
		}
		// A worker can give up a job after any other cause, and at the end of its shift.
		now, cause := time.Now(), context.Cause(ctx)
		isKept := (cause == nil || errors.Is(cause, client.ErrInterrupted)) && r.shift.Err() == nil
		if isKept && now.Sub(r.renewed) < provenLease {
			r.Held[len(r.Held)-1].End = now
		}
	}
}

// renew proves the lease of the run, because Work does not report its own renewals.
func (r *buildRun) renew(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), provenLease)
	defer cancel()
	if start := time.Now(); r.api.ChangeVisibility(ctx, buildsQueue, r.job.ReceiptHandle, handledLease) == nil {
		r.renewed, r.Held = start, append(r.Held, history.Span{Start: time.Now()})
	}
}
