//go:build system

package contract

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var (
	firstSeed    = flag.Uint64("seed", 1, "seed of the first program of TestSystemRandomPrograms")
	programCount = flag.Int("programs", 1000, "number of its programs for each kind of worker")
)

func TestSystemQuickRandomPrograms(t *testing.T) {
	t.Parallel()
	runPrograms(t, 1, killPeriod)
}

func TestSystemRandomPrograms(t *testing.T) {
	t.Parallel()
	runPrograms(t, *firstSeed, *programCount)
}

// situation is the op of an instruction that has run, "stopped" and such an op, or one of the constants.
type situation string

const (
	workerKilled       situation = "killed worker"
	exactJob           situation = "job with exact counts"
	excusedJob         situation = "job that may have lost a lease"
	lastTryCutOff      situation = "step that lost its last try"
	stepRetried        situation = "step that an operator retried"
	redone             situation = "retry with redo"
	childRevived       situation = "retry of a child with records"
	childReplaced      situation = "retry of a child without records"
	itemsReordered     situation = "items in another order"
	compensated        situation = "compensation"
	failureBesideSteps situation = "last failure in a parallel branch"
	waitBesideSteps    situation = "wait in a parallel branch"
	lateSignal         situation = "signal for a waiting job"

	sentInStep        situation = "send in a saved step"
	sendDropped       situation = "send in a failed step"
	onceWhileOpen     situation = "once with the key of an open job"
	onceAfterDone     situation = "once with the key of a done job"
	messageRead       situation = "message that a wait takes"
	messageCarried    situation = "message that outlasts a restart"
	messageUnread     situation = "message that starts a successor"
	choice            situation = "one of several signals"
	lateStop          situation = "stop for a waiting job"
	stopCaught        situation = "caught stop"
	stopUncaught      situation = "uncaught stop"
	stopPassedOver    situation = "stop at an unstoppable wait"
	childStopped      situation = "stop that reaches a child"
	stepTimedOut      situation = "timeout of a step"
	valueAfterTimeout situation = "value after the timeout of a step"
	callTimedOut      situation = "timeout of a call"

	// This one is not required, because on a slow machine no child may begin in time.
	timeoutCaughtByChild situation = "child that succeeds after the timeout"
)

// requiredSituations lists what must have occurred after a number of programs.
var requiredSituations = map[int][]situation{
	killPeriod: {
		"step", "wait", "signal", "send", "if", "loop", "try", "parallel", "call", workerKilled,
		exactJob, excusedJob, stepRetried, childRevived, childReplaced, itemsReordered, compensated,
		failureBesideSteps, waitBesideSteps, lateSignal,
		"restart", "stopped wait", "stopped signal", "stopped call", sentInStep, sendDropped,
		onceWhileOpen, onceAfterDone, messageRead, messageCarried, messageUnread, choice, lateStop,
		stopCaught, stopUncaught, stopPassedOver, childStopped, stepTimedOut, valueAfterTimeout,
		callTimedOut,
	},
	1000: {lastTryCutOff, redone, "stopped restart"},
}

// programBatch is the programs of one kind of worker.
type programBatch struct {
	*scene
	service service
	queues  programQueues

	mu        sync.Mutex
	seen      map[situation]int
	followUps map[*program][]string // what the oracle expects of the programs that have passed
	failures  int
}

func runPrograms(t *testing.T, seed uint64, count int) {
	// A worker with child processes would need a process for each of the many slots.
	applies := func(v variant) bool { return v.isLibrary && !v.hasChildren }
	runChecks(t, check{name: "programs", applies: applies, run: func(s *scene) {
		b := &programBatch{scene: s, seen: map[situation]int{}, followUps: map[*program][]string{}}
		b.run(seed, count)
		b.checkFollowUps()
		s.Logf("%d of %d programs have failed. Situations: %s", b.failures, count, asJSON(b.seen))
		for from, situations := range requiredSituations {
			for _, one := range situations {
				if count >= from && b.seen[one] == 0 {
					s.Errorf("no program had the situation %q", one)
				}
			}
		}
	}})
}

func (b *programBatch) run(seed uint64, count int) {
	settings := client.QueueSettings{RetryDelay: -1, KeepFinished: 3600, MaxLength: 10_000_000}
	b.create(settings)
	outbox := b.another(settings)
	outbox.addDoneJob(finishedKey)
	second := b.another(settings)
	b.allow("send", b.scene, second, outbox)
	b.allow("receive", second)
	b.queues = programQueues{first: b.queue, second: second.queue, outbox: outbox.queue}

	b.service.socket, b.service.kills = built(b.queue+".sock"), make(chan chan struct{})
	l, err := net.Listen("unix", b.service.socket)
	must(b.T, err)
	defer l.Close()
	go b.service.serve(l)

	seeds := make(chan uint64, count)
	for i := range uint64(count) {
		seeds <- seed + i
	}
	close(seeds)
	ctx, cancel := context.WithCancelCause(b.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(errors.New("the test has ended"))
	for range min(1+count/3, 100) { // not all at once, so that a kill misses most of them
		running.Go(func() {
			for seed := range seeds {
				if ctx.Err() == nil {
					b.execute(ctx, generate(seed, b.queues))
				}
			}
		})
	}
	go func() { running.Wait(); cancel(nil) }()
	b.keepWorker(ctx, options{slots: 32, visibility: 4, more: []*scene{second}})
}

// addDoneJob leaves a kept job whose key makes only a send with IfExistsOnce a duplicate.
func (s *scene) addDoneJob(key string) {
	m := client.Message{Body: "done ok", Key: key, IfExists: client.IfExistsIgnore}
	_, err := s.admin.Send(s.Context(), s.queue, m)
	must(s.T, err)
	succeed := func(context.Context, client.Delivery) error { return nil }
	must(s.T, s.admin.Work(s.Context(), s.queue, client.WorkerOptions{UntilEmpty: true}, succeed))
}

// keepWorker runs a worker until ctx ends, and kills and replaces it when the service asks for
// that. The programs can take any time, as long as one of them makes progress.
func (b *programBatch) keepWorker(ctx context.Context, o options) {
	const patience = 2 * nodes.Timeout
	w, progress := b.start(o), int64(0)
	for {
		select {
		case <-ctx.Done():
			return
		case killed := <-b.service.kills:
			err := w.Kill()
			close(killed)
			must(b.T, err)
			b.saw(workerKilled)
			w = b.start(o)
		case <-time.After(patience):
			if progress == b.service.progress.Load() {
				b.Fatalf("no job has run for %s. The worker has exited: %t", patience, w.Exited())
			}
		}
		progress = b.service.progress.Load()
	}
}

func (b *programBatch) execute(ctx context.Context, p *program) {
	e := &execution{program: p, admin: b.admin, saw: b.saw, requests: map[requestKey][]request{}}
	ctx = client.WithWarnings(ctx, func(w client.Warning) { b.saw(situation("warning " + w.Code)) })
	e.ctx, e.abort = context.WithCancelCause(ctx)
	defer e.abort(nil)
	b.service.executions.Store(fmt.Sprint(p.seed), e)
	var followUps []string
	err := e.operate(b.service.socket)
	if err == nil {
		followUps, err = e.verify()
	}
	if err = errors.Join(err, context.Cause(e.ctx)); err != nil {
		b.report(p, err)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.followUps[p] = followUps
}

func (b *programBatch) checkFollowUps() {
	bySeed := map[string][]string{}
	for m, err := range b.admin.Peek(b.Context(), b.queues.outbox, client.Filter{}) {
		must(b.T, err)
		seed, _, _ := strings.Cut(m.Body, "/")
		bySeed[seed] = append(bySeed[seed], m.Body)
	}
	for p, want := range b.followUps {
		got := bySeed[fmt.Sprint(p.seed)]
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			b.report(p, fmt.Errorf("the follow-up jobs are %q, want %q", got, want))
		}
	}
}

func (b *programBatch) saw(one situation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seen[one]++
}

// report prints the first failures with their programs, and one line for each later one.
func (b *programBatch) report(p *program, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failures++
	if b.failures > 5 {
		summary, _, _ := strings.Cut(err.Error(), "\n")
		b.Errorf("seed %d: %s", p.seed, summary)
		return
	}
	b.Errorf("seed %d: %v\nprogram: %s\nqueues: %+v\n"+
		"repeat it with: -run TestSystemRandomPrograms -kinds %s -seed %d -programs 1",
		p.seed, err, asJSON(p.root), b.queues, b.kind.name, p.seed)
}
