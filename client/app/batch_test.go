package app_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

type (
	intJobs    = []app.BatchJob[int]
	intResults = []app.BatchResult[int]
	intOptions = app.Options[int]
	intFunc    = app.BatchFunc[int, int]
)

var errPoison = errors.New("poison")

func doubleAll(_ context.Context, jobs intJobs) (results intResults, err error) {
	for _, job := range jobs {
		results = append(results, app.BatchResult[int]{Value: 2 * job.Payload})
	}
	return results, nil
}

func batchType(f intFunc) *app.Job[int, int] {
	return app.Define[int, int](app.New("dry"), "job").HandleBatch(app.Batch{Size: 10}, f)
}

func TestBatchGivesEachJobItsOutcome(t *testing.T) {
	job := batchType(func(ctx context.Context, jobs intJobs) (intResults, error) {
		jobs[0].Send("next", client.Message{Body: "1"})
		equal(t, jobs[0].SetProgress("half"), nil)
		_ = jobs[3].Do(ctx, "x", func(context.Context) error { t.Error("a step runs"); return nil })
		return intResults{{Value: 7}, {Err: client.GiveUp(errPoison)}, {Err: client.PauseGroup(time.Hour, nil)}, {}}, nil
	})
	values, a := clienttest.RunBatch(t.Context(), job, []int{0, 1, 2, 3})
	equal(t, fmt.Sprint(values, a[0].Progress, len(a[0].FollowUps), a[1].Dead), "[7 0 0 0] [half] 1 true")
	equal(t, a[2].Pause, client.ScopeGroup)
	says(t, a[3].Err, "invalid_step:", "batch handler")
}

func TestBatchFailsAsAWhole(t *testing.T) {
	for text, f := range map[string]intFunc{
		"1 results for 2": func(context.Context, intJobs) (intResults, error) { return intResults{{}}, nil },
		"0 results for 2": func(context.Context, intJobs) (intResults, error) { return nil, nil },
		"panic: poison":   func(context.Context, intJobs) (intResults, error) { panic(errPoison) },
		"reordered": func(ctx context.Context, jobs intJobs) (intResults, error) {
			slices.Reverse(jobs)
			return doubleAll(ctx, jobs)
		},
	} {
		_, attempts := clienttest.RunBatch(t.Context(), batchType(f), []int{1, 2})
		says(t, attempts[0].Err, text)
		says(t, attempts[1].Err, text)
	}
	givesUp := batchType(func(context.Context, intJobs) (intResults, error) {
		return nil, client.GiveUp(client.PauseQueue(time.Hour, errPoison))
	})
	_, two := clienttest.RunBatch(t.Context(), givesUp, []int{1, 2})
	_, alone := clienttest.RunJob(t.Context(), givesUp, 1)
	equal(t, fmt.Sprintln(two[1].Err, two[1].Dead, two[1].Pause, alone.Dead), "poison false queue true\n")
}

func TestBatchWithoutResults(t *testing.T) {
	job := app.Define[int, app.None](app.New("dry"), "job").HandleBatch(app.Batch{Size: 2},
		func(context.Context, intJobs) ([]app.BatchResult[app.None], error) { return nil, nil })
	_, attempts := clienttest.RunBatch(t.Context(), job, []int{1, 2})
	equal(t, errors.Join(attempts[0].Err, attempts[1].Err), nil)
}

func TestBatchDeclarations(t *testing.T) {
	log := captureLog(t)
	app.Define[int, int](app.New("slow"), "rate", intOptions{MaxPerSecond: 8}).HandleBatch(app.Batch{Size: 9}, doubleAll)
	app.Define[int, int](app.New("slow"), "once", intOptions{MaxAttempts: 1}).HandleBatch(app.Batch{Size: 9}, doubleAll)
	says(t, log, "queue=slow.rate max_per_second=8", "queue=slow.once max_attempts=1")
	for text, c := range map[string]struct {
		b app.Batch
		o intOptions
	}{
		"Size is 0":     {},
		"Size is 1001":  {b: app.Batch{Size: 1001}},
		"Wait is 5ns":   {b: app.Batch{Size: 9, Wait: 5}},
		"Wait is 1h":    {b: app.Batch{Size: 9, Wait: time.Hour}},
		"above 100000":  {app.Batch{Size: 1000}, intOptions{Concurrency: 100}},
		"FIFO excludes": {app.Batch{Size: 9}, intOptions{FIFO: true}},
	} {
		func() {
			defer func() { says(t, recover(), text) }()
			app.Define[int, int](app.New("bad"), "job", c.o).HandleBatch(c.b, doubleAll)
		}()
	}
}

// batchScene is an App with one job type on a real node.
type batchScene struct {
	scene
	a     *app.App
	job   *app.Job[int, int]
	calls chan intJobs
}

func TestBatchWithNode(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	node := clienttest.Start(t)
	captureLog(t)
	for name, test := range map[string]func(*batchScene){
		"full": testFullBatches, "poison": testPoisonInBatch, "open": testOpenBatch,
		"limit": testBatchTimeLimit, "cancel": testBatchCancel, "pause": testBatchPause,
		"once": testBatchOfLastAttempts, "middleware": testBatchMiddleware,
		"outage": testBatchAfterOutage, "tokens": testBatchAboveALimit, "groups": testBatchByGroup,
	} {
		for over, p := range map[string]client.Protocol{"-stream": client.OnlyStream, "-http": client.OnlyHTTP} {
			t.Run(name+over, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				c := must(client.New(client.Config{URLs: []string{node.URL}, APIKey: node.APIKey, Protocol: p}))
				t.Cleanup(c.Close)
				s := &batchScene{scene: scene{t, node, ctx}, a: app.New(name + over), calls: make(chan intJobs, 1000)}
				s.a.Use(c)
				test(s)
			})
		}
	}
}

// define also sends the payloads from 0 to n-1.
func (s *batchScene) define(n int, b app.Batch, o intOptions, f intFunc) []app.Ref[int] {
	s.job = app.Define[int, int](s.a, "job", o)
	s.job.HandleBatch(b, func(ctx context.Context, jobs intJobs) (intResults, error) {
		s.calls <- jobs
		return f(ctx, jobs)
	})
	payloads := make([]int, n)
	for i := range payloads {
		payloads[i] = i
	}
	return must(s.job.SendBatch(s.ctx, payloads))
}

func (s *batchScene) work(lease time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	ended := make(chan error, 1)
	go func() { ended <- s.a.Work(ctx, app.WorkOptions{VisibilityTimeout: lease}) }()
	return func() { cancel(); equal(s, <-ended, nil) }
}

func testFullBatches(s *batchScene) {
	refs := s.define(400, app.Batch{Size: 20, Wait: 50 * time.Millisecond}, intOptions{}, doubleAll)
	equal(s, s.drain(s.a), nil)
	if len(s.calls) > 21 {
		s.Errorf("400 jobs have needed %d batches of 20", len(s.calls))
	}
	equal(s, must(refs[399].Result(s.ctx)), 798)
}

func testPoisonInBatch(s *batchScene) {
	var sizes [4]int
	refs := s.define(300, app.Batch{Size: 100, Wait: 50 * time.Millisecond}, intOptions{MaxAttempts: 3},
		func(ctx context.Context, jobs intJobs) (intResults, error) {
			if slices.ContainsFunc(jobs, func(j app.BatchJob[int]) bool { return j.Payload == 7 }) {
				return nil, client.RetryAfter(0, errPoison)
			}
			return doubleAll(ctx, jobs)
		})
	equal(s, s.drain(s.a), nil)
	for len(s.calls) > 0 {
		jobs := <-s.calls
		for _, j := range jobs {
			sizes[j.ReceiveCount()] = max(sizes[j.ReceiveCount()], len(jobs))
		}
	}
	// Four small retry batches that succeed before that of the poison job double its size.
	if sizes[1] != 100 || sizes[2] < 25 || sizes[2] > 50 || sizes[3] != 1 {
		s.Errorf("the largest batches of the attempts have %v jobs", sizes[1:])
	}
	equal(s, s.queue(s.job.Queue()).MessageCount, 1)
	equal(s, must(refs[7].Status(s.ctx)).State, client.Dead)
}

// An open batch keeps its leases, and a shutdown runs it without the cancelled and unreadable jobs.
func testOpenBatch(s *batchScene) {
	refs := s.define(3, app.Batch{Size: 10, Wait: time.Minute}, intOptions{}, doubleAll)
	bad := must(s.Client.Send(s.ctx, s.job.Queue(), client.Message{Body: "text"}))
	stop := s.work(3 * time.Second)
	s.until("a lease is renewed", func() bool { return must(refs[1].Status(s.ctx)).Renewed != nil })
	equal(s, refs[1].Cancel(s.ctx), nil)
	stop()
	equal(s, must(refs[2].Result(s.ctx)), 4)
	equal(s, len(<-s.calls), 2)
	says(s, must(s.job.ByID(bad.MessageID).Status(s.ctx)).Failures, "invalid payload")
}

func testBatchTimeLimit(s *batchScene) {
	o := intOptions{TimeLimit: time.Second, MaxAttempts: 1}
	refs := s.define(2, app.Batch{Size: 2}, o, func(ctx context.Context, _ intJobs) (intResults, error) {
		<-ctx.Done()
		equal(s, context.Cause(ctx), client.ErrTimeLimit)
		runtime.Goexit()
		return nil, nil
	})
	equal(s, s.drain(s.a), nil)
	for _, ref := range refs {
		says(s, errorOf(ref.Result(s.ctx)), "time limit", "Goexit")
	}
}

func testBatchCancel(s *batchScene) {
	contexts := make(chan context.Context, 2)
	refs := s.define(2, app.Batch{Size: 2}, intOptions{}, func(ctx context.Context, _ intJobs) (intResults, error) {
		contexts <- ctx
		<-ctx.Done()
		return nil, ctx.Err()
	})
	defer s.work(3 * time.Second)()
	ctx := <-contexts
	equal(s, refs[0].Cancel(s.ctx), nil)
	s.until("a lease is renewed", func() bool { return must(refs[1].Status(s.ctx)).Renewed != nil })
	equal(s, ctx.Err(), nil)
	equal(s, refs[1].Cancel(s.ctx), nil)
	s.until("the batch is cancelled", func() bool { return context.Cause(ctx) == client.ErrLeaseLost })
}

func testBatchPause(s *batchScene) {
	s.define(30, app.Batch{Size: 5}, intOptions{Concurrency: 1}, func(context.Context, intJobs) (intResults, error) {
		return nil, client.PauseQueue(time.Hour, nil)
	})
	stop := s.work(0)
	s.until("the other jobs are back", func() bool {
		q := s.queue(s.job.Queue())
		return q.Delayed >= 5 && q.Leased == 0
	})
	stop()
	equal(s, len(s.calls), 1)
}

// A last attempt must not count while it waits for a slot, and must not expire there.
func testBatchOfLastAttempts(s *batchScene) {
	release := make(chan struct{})
	o := intOptions{Concurrency: 1, MaxAttempts: 1}
	refs := s.define(3, app.Batch{Size: 2}, o, func(ctx context.Context, jobs intJobs) (intResults, error) {
		<-release
		return doubleAll(ctx, jobs)
	})
	defer s.work(3 * time.Second)()
	<-s.calls
	first := must(refs[2].Status(s.ctx))
	s.until("the third job was in the queue", func() bool {
		job := must(refs[2].Status(s.ctx))
		equal(s, job.Renewed, nil)
		return job.State == client.Ready || job.Since.After(first.Since)
	})
	close(release)
	equal(s, must(refs[2].Result(s.ctx)), 4)
}

func testBatchMiddleware(s *batchScene) {
	refs := s.define(2, app.Batch{Size: 9, Wait: app.Off, SkipMiddleware: true}, intOptions{}, doubleAll)
	o := app.WorkOptions{UntilEmpty: true}
	o.Middleware = func(context.Context, string, client.Delivery, func(context.Context, client.Delivery) error) error {
		return client.GiveUp(errPoison)
	}
	equal(s, s.a.Work(s.ctx, o), nil)
	equal(s, must(refs[1].Result(s.ctx)), 2)
	app.Define[int, int](s.a, "other").HandleBatch(app.Batch{Size: 2}, doubleAll)
	says(s, s.a.Work(s.ctx, o), "other", "SkipMiddleware")
}
