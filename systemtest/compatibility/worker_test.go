//go:build system

package compatibility

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// libraryPrograms are the programs of one language in an upgrade. The workers are those that
// systemtest/contract describes, and the sender is in testdata.
type libraryPrograms struct {
	language                             string
	sender, releasedWorker, todaysWorker *exec.Cmd
}

func buildLibraryPrograms(t *testing.T) (all []libraryPrograms) {
	released, today := releasedSource(t), todaysSource(t)
	for _, language := range []string{"go", "python", "typescript", "java"} {
		all = append(all, libraryPrograms{
			language, testProgram(t, language, released, "sender"),
			workerCommand(t, language, released), workerCommand(t, language, today),
		})
	}
	return all
}

// testProgram prepares a program in testdata with the library in source.
func testProgram(t *testing.T, language, source, name string) *exec.Cmd {
	path := get(filepath.Abs("testdata/" + name))(t)
	switch language {
	case "python":
		return python(t, source, path+".py")
	case "java":
		return javaWithClient(t, source, path+".java")
	case "typescript":
		return command(t, "node", path+".mjs", filepath.Join(typeScriptPackage(t, source), "dist/index.js"))
	}
	program := filepath.Join(t.TempDir(), name)
	buildGo(t, source, program, path+".go")
	return command(t, program)
}

func workerCommand(t *testing.T, language, source string) *exec.Cmd {
	switch language {
	case "python":
		return python(t, source, filepath.Join(source, "sdk/python/tests/contract_worker.py"), "thread")
	case "java":
		return javaWithClient(t, source, "com.github.fastqueue.ContractWorker")
	case "typescript":
		return command(t, "node", filepath.Join(typeScriptPackage(t, source), "test/contract-worker.mjs"))
	}
	program := filepath.Join(t.TempDir(), "goworker")
	buildGo(t, source, program, "./systemtest/contract/goworker")
	return command(t, program)
}

// process is a program of a library that runs in the background.
type process struct {
	t   *testing.T
	cmd *exec.Cmd
	log string
}

var shortJobLine = regexp.MustCompile(`(?m)^\w+ job-.*\n`)

// startProcess starts a program, which the end of the test's context stops.
func startProcess(t *testing.T, cmd *exec.Cmd, args ...string) *process {
	p := &process{t, cmd, filepath.Join(t.TempDir(), "log")}
	log := get(os.Create(p.log))(t)
	defer log.Close()
	cmd.Args, cmd.Stdout, cmd.Stderr = append(cmd.Args, args...), log, log
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); t.Failed() {
			t.Logf("%s ended with %v:\n%s", cmd, err, shortJobLine.ReplaceAllString(readFile(t, p.log), ""))
		}
	})
	return p
}

// count returns how many lines of the output begin with a text.
func (p *process) count(start string) int {
	return strings.Count("\n"+readFile(p.t, p.log), "\n"+start)
}

// worker is a worker of the release with a queue of its own. A sender of the release gives it a
// steady flow of short jobs, and one job lasts until the end.
type worker struct {
	*process
	c        *cluster
	api      *client.Client
	key      admin.APIKey
	programs libraryPrograms
	queue    string
	sender   *process
	endFile  string // ends the sender and the long job

	// workflows wait in the queue until the end of the upgrade.
	workflows []workflow
}

func (c *cluster) startWorkers(all []libraryPrograms) (workers []*worker) {
	t, api := c.t, c.admin()
	key := get(admin.New(api).CreateAPIKey(t.Context(), "workers", []string{"receive worker-*", "send worker-*"}, 0))(t)
	for _, programs := range all {
		w := &worker{c: c, api: api, key: key, programs: programs, queue: "worker-" + programs.language}
		w.endFile = filepath.Join(t.TempDir(), "end")
		w.process = w.work(w.queue, programs.releasedWorker)
		get(api.Send(t.Context(), w.queue, client.Message{Body: "long wait " + w.endFile}))(t)
		w.sender = startProcess(t, c.withKey(programs.sender, key), w.queue, w.endFile)
		workers = append(workers, w)
	}
	for _, w := range workers {
		w.waitProgress()
		w.beginWorkflows()
	}
	return workers
}

// work creates a queue, and starts a worker for it.
func (w *worker) work(queue string, cmd *exec.Cmd) *process {
	t := w.c.t
	get(w.api.CreateQueue(t.Context(), queue, client.QueueSettings{KeepFinished: hour}))(t)
	return startProcess(t, w.c.withKey(cmd, w.key), queue, "4", "20", "0", "0") // slots, visibility timeout, and two defaults
}

// waitProgress waits until the sender has sent another job, and the worker has got it on the stream.
func (w *worker) waitProgress() {
	w.t.Helper()
	line := fmt.Sprintf("begin job-%d ", w.sender.count("sent "))
	must(w.t, nodes.Until(w.t.Context(), nodes.Timeout, w.queue+" gets jobs on the stream", func() error {
		if w.count(line) == 0 {
			return fmt.Errorf("it has not printed %q", line)
		}
		list, err := admin.New(w.api).Workers(w.t.Context(), w.queue)
		if err == nil && len(list.Workers) == 0 {
			err = errors.New("it has no subscription")
		}
		return err
	}))
}

// finish checks that each job was stored once, has begun once, and is done. Then it finishes the workflows.
func (w *worker) finish() {
	t := w.t
	w.waitProgress()
	must(t, os.WriteFile(w.endFile, nil, 0o600))
	must(t, nodes.Until(t.Context(), nodes.Timeout, w.queue+" has done all jobs", func() error {
		if w.sender.count("end") == 0 {
			return errors.New("its sender has not reached its end")
		}
		jobs := int64(w.sender.count("sent ") + 1)
		q, err := w.api.Queue(t.Context(), w.queue)
		if err == nil && (q.MessageCount != int64(len(w.workflows)) || q.Finished != jobs) {
			err = fmt.Errorf("%d of %d are finished, and %d are left", q.Finished, jobs, q.MessageCount)
		}
		return err
	}))
	equal(t, "jobs that "+w.queue+" has begun", w.count("begin "), w.sender.count("sent ")+1+len(w.workflows))
	w.finishWorkflows()
}
