//go:build system

package compatibility

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// worker is a process of a library that runs jobs during an upgrade, as systemtest/contract describes it. It has a queue of
// its own, with a steady flow of short jobs and one job that lasts until the end.
type worker struct {
	t     *testing.T
	api   *client.Client
	queue string
	dir   string // has its log, and the file that ends the long job

	producer sync.WaitGroup
	stopped  atomic.Bool
	sent     atomic.Int64 // short jobs

	// workflows wait in the queue until the end of the upgrade, and then otherVersion gets them.
	workflows    map[client.StepKind]client.Ref
	otherVersion *worker
}

var shortJobLine = regexp.MustCompile(`begin job-.*\n`)

// workerPair has the workers of one language, with the library of a release and with today's.
type workerPair struct {
	language        string
	released, today *exec.Cmd
}

// buildWorkers comes before the start of a load, which would slow the compilers down.
func buildWorkers(t *testing.T, commit string, languages ...string) (pairs []workerPair) {
	for _, language := range languages {
		released := workerCommand(t, commit, language, release.Source(t, commit))
		today := workerCommand(t, commit, language, todaysSource(t))
		pairs = append(pairs, workerPair{language, released, today})
	}
	return pairs
}

// startWorkers starts each worker with a queue of its own.
func (c *cluster) startWorkers(pairs []workerPair) (workers []*worker) {
	t := c.t
	rights := []string{"receive worker-*"}
	if c.hasLevel3Data() {
		rights = append(rights, "send worker-*") // for the children of workflows
	}
	key := get(c.admin().CreateAPIKey(t.Context(), "workers", rights, 0))(t)
	for _, pair := range pairs {
		released := c.startWorker("worker-released-"+pair.language, c.withKey(pair.released, key))
		today := c.startWorker("worker-today-"+pair.language, c.withKey(pair.today, key))
		released.otherVersion, today.otherVersion = today, released
		workers = append(workers, released, today)
	}
	for _, w := range workers {
		w.waitProgress()
		if c.hasLevel3Data() {
			w.beginWorkflows()
		}
	}
	return workers
}

// workerCommand prepares a worker with the library in source, for the upgrade from a release.
func workerCommand(t *testing.T, commit, language, source string) *exec.Cmd {
	switch language {
	case "python":
		return python(t, source, filepath.Join(source, "sdk/python/tests/contract_worker.py"), "thread")
	case "java":
		// The worker passes values of Gson to the library, and the jar has a relocated Gson.
		dir := t.TempDir()
		paths := append(javaClient.dependencies(t, source), javaClient.built(t, source, "classes"), dir)
		classPath := strings.Join(paths, ":")
		output(t, source, "javac", "-proc:none", "-d", dir, "-cp", classPath,
			"sdk/java/client/src/test/java/com/github/fastqueue/ContractWorker.java")
		return javaCommand(t, "-cp", classPath, "com.github.fastqueue.ContractWorker")
	case "typescript":
		return command(t, "node", filepath.Join(typeScriptPackage(t, source), "test/contract-worker.mjs"))
	}
	code := get(filepath.Abs("testdata/worker.go"))(t)
	if releasedSince(commit, release.Level3) {
		code = "./systemtest/contract/goworker" // also runs workflows
	}
	program := filepath.Join(t.TempDir(), "goworker")
	output(t, source, "go", "run", "-exec", "cp -f", code, program) // unlike "go build", this caches the linked program
	return command(t, program)
}

func (c *cluster) startWorker(queue string, cmd *exec.Cmd) *worker {
	t := c.t
	w := &worker{t: t, api: c.admin(), queue: queue, dir: t.TempDir()}
	get(w.api.CreateQueue(t.Context(), queue, client.QueueSettings{KeepFinished: hour}))(t)
	get(w.api.Send(t.Context(), queue, client.Message{Body: "long wait " + filepath.Join(w.dir, "end")}))(t)
	log := get(os.Create(filepath.Join(w.dir, "log")))(t)
	defer log.Close()
	cmd.Args = append(cmd.Args, queue, "4", "20", "0", "0") // slots, visibility timeout, and two defaults
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	w.producer.Go(func() { w.produce(t.Context()) })
	t.Cleanup(func() { // the end of the test's context stops both
		w.producer.Wait()
		if err := cmd.Wait(); t.Failed() {
			t.Logf("%s ended with %v:\n%s", queue, err, shortJobLine.ReplaceAllString(readFile(t, w.dir, "log"), ""))
		}
	})
	return w
}

func (w *worker) produce(ctx context.Context) {
	for !w.stopped.Load() {
		if _, err := w.api.Send(ctx, w.queue, client.Message{Body: fmt.Sprintf("job-%d ok", w.sent.Load())}); err != nil {
			if ctx.Err() == nil {
				w.t.Errorf("send to %s: %v", w.queue, err)
			}
			return
		}
		w.sent.Add(1)
		nodes.Pause(ctx, 100*time.Millisecond)
	}
}

// waitProgress waits until the worker has a subscription, and has begun the newest job.
func (w *worker) waitProgress() {
	w.t.Helper()
	line := fmt.Sprintf("begin job-%d ", max(0, w.sent.Load()-1))
	must(w.t, nodes.Until(w.t.Context(), nodes.Timeout, w.queue+" gets jobs on the stream", func() error {
		if !strings.Contains(readFile(w.t, w.dir, "log"), line) {
			return fmt.Errorf("it has not printed %q", line)
		}
		list, err := w.api.Workers(w.t.Context(), w.queue)
		if err == nil && len(list.Workers) == 0 {
			err = errors.New("it has no subscription")
		}
		return err
	}))
}

// finish checks that each job was stored once, has begun once, and is done. Workflows still wait.
func (w *worker) finish() {
	t := w.t
	w.stopped.Store(true)
	w.producer.Wait()
	must(t, os.WriteFile(filepath.Join(w.dir, "end"), nil, 0o600))
	jobs := w.sent.Load() + 1
	must(t, nodes.Until(t.Context(), nodes.Timeout, w.queue+" has done all jobs", func() error {
		q, err := w.api.Queue(t.Context(), w.queue)
		if err == nil && (q.MessageCount != int64(len(w.workflows)) || q.Finished != jobs) {
			err = fmt.Errorf("%d of %d are finished, and %d are left", q.Finished, jobs, q.MessageCount)
		}
		return err
	}))
	begun := strings.Count("\n"+readFile(t, w.dir, "log"), "\nbegin ")
	equal(t, "jobs that "+w.queue+" has begun", begun, int(jobs)+len(w.workflows))
}
